//! A table, and the one loop by which it changes: plan, commit, and after anything but a success load it and plan again.
//!
//! A plan first looks whether the table has the change already. So a commit whose answer was lost is never made twice.

mod expiry;
mod merge;
mod orphans;
mod progress;
mod snapshot;
mod survey;
mod widening;

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use uuid::Uuid;

pub use self::expiry::Expired;
use self::expiry::Expiry;
use self::merge::Contents;
pub use self::merge::Merge;
use self::progress::Progress;
pub use self::survey::Survey;
use crate::catalog::{Catalog, Directory, Version};
use crate::files::stamp::Stamp;
use crate::format::metadata::{DaySpec, Metadata, Properties};
use crate::format::update::Update;
use crate::limits::{COMMIT_PAUSE, COMMIT_TRIES};
use crate::{DAY_COLUMN, DataFile, Error, Files, Offsets, Result, Schema, TableAddress};

/// A table as it was when it was last loaded. Every change may load it again.
pub struct Table {
    address: TableAddress,
    catalog: Catalog,
    files: Files,
    state: TableState,
    /// The metadata file that this process last named in the version hint.
    hinted: String,
    /// By manifest of the current snapshot, what merges need to know of it.
    contents: HashMap<String, Contents>,
    /// The snapshots whose files are still to be deleted.
    expiry: Option<Expiry>,
    /// When this process last searched for orphans.
    searched_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Outcome {
    /// The table has the change.
    Committed,
    /// Another writer has changed what the change rested on, or its files have waited for too long.
    Overtaken,
}

struct TableState {
    version: Version,
    schema: Schema,
    progress: Progress,
}

enum Change<'a> {
    Append { files: &'a [DataFile], from: Option<&'a Offsets>, to: &'a Offsets },
    Replace { old: &'a [Merge], new: &'a [DataFile] },
    Schema(&'a Schema, &'a Properties),
    Expire { ids: &'a [i64], now_ms: i64 },
}

enum Plan {
    Done(Outcome),
    Commit(Vec<Update>),
}

impl Table {
    /// Returns `None` if there is no table. It writes nothing.
    pub async fn load(address: &TableAddress) -> Result<Option<Self>> {
        let Some(catalog) = Catalog::open(address).await? else { return Ok(None) };
        Self::load_from(address, catalog).await
    }

    /// Creates a table, partitioned by the day of [`DAY_COLUMN`], or loads the one that is there. A catalog gives the
    /// fields ids of its own.
    pub async fn create(
        address: &TableAddress,
        schema: &Schema,
        mut properties: BTreeMap<String, String>,
    ) -> Result<Self> {
        let spec = DaySpec::first(schema);
        let spec = spec.ok_or_else(|| Error::Invalid(format!("the schema has no column {DAY_COLUMN}")))?;
        properties.entry("write.metadata.delete-after-commit.enabled".to_owned()).or_insert("true".to_owned());
        if let TableAddress::Folder(path) = address {
            Directory::create_folder(path)?;
        }

        let missing =
            || Error::Invalid(format!("cannot create the table {address}: check whether a view has its name"));
        let catalog = Catalog::open(address).await?.ok_or_else(missing)?;
        catalog.create(schema, &spec, &properties).await?;
        let mut table = Self::load_from(address, catalog).await?.ok_or_else(missing)?;
        table.write_hint().await?;
        Ok(table)
    }

    /// Checks at a writer's start what would otherwise fail later, or silently. It also repairs the version hint, which a
    /// writer that was killed leaves behind.
    pub async fn check_writable(&mut self) -> Result<()> {
        self.day_spec()?;
        self.state.version.check_settings()?;
        if let Catalog::Directory(directory) = &self.catalog {
            directory.check_no_catalog().await?;
            directory.check_store().await?;
        }
        self.write_hint().await
    }

    /// Loads the table again.
    pub async fn refresh(&mut self) -> Result<()> {
        let Some(version) = self.catalog.load().await? else {
            return Err(Error::Missing(format!("the table {} is gone", self.address)));
        };
        self.adopt(version)
    }

    /// Adds the files with the records between two offsets. `from` is what [`Self::offsets`] was when the reading began.
    ///
    /// After [`Outcome::Overtaken`], read again from [`Self::offsets`]. Never delete the files: they may be in the table.
    pub async fn append(&mut self, files: &[DataFile], from: Option<&Offsets>, to: &Offsets) -> Result<Outcome> {
        if !files.is_empty() && from == Some(to) {
            return Err(Error::Invalid("cannot add files without new offsets".to_owned()));
        }
        self.commit(&Change::Append { files, from, to }).await
    }

    /// Widens the schema, and sets properties with it. The table chooses the schema's id. New fields need ids above
    /// [`Self::last_field_id`]. A schema that is no widening of the table's is [`Outcome::Overtaken`].
    pub async fn set_schema(&mut self, schema: &Schema, properties: &BTreeMap<String, String>) -> Result<Outcome> {
        self.commit(&Change::Schema(schema, properties)).await
    }

    pub async fn set_property(&mut self, name: &str, value: &str) -> Result<Outcome> {
        let schema = self.schema().clone();
        self.set_schema(&schema, &BTreeMap::from([(name.to_owned(), value.to_owned())])).await
    }

    /// Fails if a catalog has committed in the location of a table that is used without one.
    pub async fn check_no_catalog(&self) -> Result<()> {
        match &self.catalog {
            Catalog::Directory(directory) => directory.check_no_catalog().await,
            Catalog::Rest(_) => Ok(()),
        }
    }

    pub fn files(&self) -> Files {
        self.files.clone()
    }

    pub fn uuid(&self) -> &str {
        &self.metadata().table_uuid
    }

    pub fn location(&self) -> &str {
        self.files.location()
    }

    pub fn metadata_location(&self) -> &str {
        &self.state.version.location
    }

    /// Returns the metadata as it was loaded. A copy of it stays readable after its file was deleted.
    pub fn metadata_json(&self) -> Vec<u8> {
        self.metadata().to_json()
    }

    pub fn snapshot_id(&self) -> Option<i64> {
        self.metadata().current_snapshot_id
    }

    /// Returns the time of the current snapshot, in milliseconds since 1970.
    pub fn snapshot_ms(&self) -> Option<i64> {
        self.metadata().current_snapshot().map(|snapshot| snapshot.timestamp_ms)
    }

    pub fn schema(&self) -> &Schema {
        &self.state.schema
    }

    pub fn schema_by_id(&self, id: i32) -> Option<Schema> {
        Schema::from_json(self.metadata().schema_json(id)?)
    }

    pub fn last_field_id(&self) -> i32 {
        self.metadata().last_column_id
    }

    pub fn properties(&self) -> &BTreeMap<String, String> {
        &self.metadata().properties
    }

    /// Returns the offsets that the current snapshot covers, or `None` if nothing was archived.
    pub fn offsets(&self) -> Option<&Offsets> {
        self.state.progress.offsets.as_ref()
    }

    /// Whether the catalog wants to choose the rows and columns that a reader sees.
    pub fn is_restricted(&self) -> bool {
        self.state.version.is_restricted
    }

    /// Whether somebody has gone back to a snapshot before our last commit.
    pub fn was_rolled_back(&self) -> bool {
        self.state.progress.was_rolled_back
    }

    async fn load_from(address: &TableAddress, catalog: Catalog) -> Result<Option<Self>> {
        let Some(version) = catalog.load().await? else { return Ok(None) };
        let mut files = catalog.files(&version)?;
        files.stamp = Stamp::of_table(&version.metadata.table_uuid);
        let state = TableState::new(address, version)?;
        Ok(Some(Self {
            address: address.clone(),
            catalog,
            files,
            state,
            hinted: String::new(),
            contents: HashMap::new(),
            expiry: None,
            searched_ms: None,
        }))
    }

    fn adopt(&mut self, version: Version) -> Result<()> {
        if version.metadata.table_uuid != self.uuid() || version.metadata.location != self.metadata().location {
            return Err(Error::Invalid(format!(
                "the table {} was replaced or moved: start again to use the one that is there now",
                self.address
            )));
        }
        self.state = TableState::new(&self.address, version)?;
        Ok(())
    }

    async fn commit(&mut self, change: &Change<'_>) -> Result<Outcome> {
        let mut tries = 1;
        loop {
            let base = self.metadata_location().to_owned();
            let error = match self.try_commit(change).await {
                Ok(Some(outcome)) => {
                    self.write_hint().await?;
                    return Ok(outcome);
                }
                Ok(None) => Error::Unavailable(format!("other writers keep changing the table {}", self.address)),
                Err(error) => error,
            };
            if tries == COMMIT_TRIES {
                return Err(error);
            }
            tokio::time::sleep(commit_pause(tries)).await;
            tries += 1;

            // Rule 2: the commit may have succeeded, which the next plan sees in the loaded table. And any error may come
            // from an old version: its files may be gone, or its sequence number taken.
            self.refresh().await?;
            if self.metadata_location() == base {
                return Err(error);
            }
        }
    }

    /// Makes one attempt to commit a change. Returns `None` if the table was changed concurrently.
    async fn try_commit(&mut self, change: &Change<'_>) -> Result<Option<Outcome>> {
        let updates = match self.plan(change).await? {
            Plan::Done(outcome) => return Ok(Some(outcome)),
            Plan::Commit(updates) => updates,
        };
        for update in &updates {
            if let Update::Snapshot(snapshot) = update {
                debug_assert!(progress::is_ours(snapshot), "a snapshot lacks its offsets (archive rule 1)");
                debug_assert_eq!(
                    snapshot.parent_snapshot_id,
                    self.snapshot_id(),
                    "a snapshot does not follow the one that its commit requires (archive rule 1)"
                );
            }
        }

        let Some(version) = self.catalog.commit(&self.state.version, &updates).await? else { return Ok(None) };
        self.adopt(version)?;
        Ok(Some(Outcome::Committed))
    }

    async fn plan(&mut self, change: &Change<'_>) -> Result<Plan> {
        match *change {
            // It does not matter whose commit this was: the same offsets mean the same records.
            Change::Append { to, .. } if self.offsets() == Some(to) => Ok(Plan::Done(Outcome::Committed)),
            Change::Append { from, .. } if self.offsets() != from => Ok(Plan::Done(Outcome::Overtaken)),
            Change::Append { files, to, .. } => self.plan_snapshot(self.manifests().await?, files, None, to).await,
            Change::Replace { old, new } => self.plan_replace(old, new).await,
            Change::Schema(schema, properties) => Ok(self.plan_schema(schema, properties)),
            Change::Expire { ids, now_ms } => Ok(self.plan_expiry(ids, now_ms)),
        }
    }

    fn plan_schema(&self, schema: &Schema, properties: &Properties) -> Plan {
        if !widening::is_widening(self.schema(), self.last_field_id(), schema) {
            return Plan::Done(Outcome::Overtaken);
        }
        let mut updates = Vec::new();
        if schema.fields != self.schema().fields {
            updates.push(Update::Schema(schema.clone()));
        }
        if properties.iter().any(|(name, value)| self.properties().get(name) != Some(value)) {
            updates.push(Update::Properties(properties.clone()));
        }
        if updates.is_empty() { Plan::Done(Outcome::Committed) } else { Plan::Commit(updates) }
    }

    async fn write_hint(&mut self) -> Result<()> {
        if let Catalog::Directory(directory) = &self.catalog
            && self.hinted != self.metadata_location()
        {
            directory.write_hint(&self.state.version).await?;
            self.hinted = self.metadata_location().to_owned();
        }
        Ok(())
    }

    fn metadata(&self) -> &Metadata {
        &self.state.version.metadata
    }

    fn day_spec(&self) -> Result<DaySpec> {
        self.metadata().day_spec(self.schema()).ok_or_else(|| {
            Error::Invalid(format!(
                "the table {} is not partitioned by day({DAY_COLUMN}) alone: set that partitioning, or choose a new table",
                self.address
            ))
        })
    }
}

impl TableState {
    fn new(address: &TableAddress, version: Version) -> Result<Self> {
        let unusable = |why: String| Error::Invalid(format!("cannot use the table {address}: {why}"));
        let metadata = &version.metadata;
        let schema = metadata.schema_json(metadata.current_schema_id).and_then(Schema::from_json);
        let schema = schema.ok_or_else(|| unusable("its schema is not one of format version 2".to_owned()))?;
        let progress = Progress::of(metadata).map_err(unusable)?;
        Ok(Self { version, schema, progress })
    }
}

/// Returns the pause before retrying a commit: exponential backoff with jitter, so that two writers do not conflict
/// again.
fn commit_pause(tries: u32) -> Duration {
    let longest = COMMIT_PAUSE * (1 << (tries - 1));
    let share = u32::from(Uuid::new_v4().as_bytes()[0]);
    longest * share / 255
}
