//! Copies the source's schema registry: all versions with their ids and GUIDs, soft deletions, and configs.

mod configs;
mod lookup;
mod versions;

use std::collections::{BTreeSet, HashSet};

use highwater_client::Topic;
use highwater_client::internal::RegistryExt;
use highwater_client::registry::{Registry, RegistryError, RegistryErrorKind, SoftDeleted};
use highwater_core::config::schema::DEFAULT_CONTEXT;
use highwater_core::controller::registry::{Code, Deletion, SubjectName, VersionName};
use highwater_protocol::mirror::Severity;
use tokio::time::{Instant, timeout_at};

pub use self::lookup::fetch_from_source;
use super::pass::{Pass, concurrently};
use crate::mirror::findings::FindingKind;
use crate::mirror::limits::MIRROR_REGISTRY_CHECK_TIME;
use crate::mirror::service::Compared;
use crate::registry::copy::writer;

/// One sync pass that copies the schema registry of a mirror's source.
struct SchemaPass<'a> {
    pass: &'a Pass<'a>,
    registry: Registry,
    /// The registry context of subjects whose names have none. It comes from the registry's URL.
    context: String,
    compared: &'a Compared,
    is_dry_run: bool,
}

/// A subject in the schema registry of a mirror's source, with its version numbers.
struct Subject {
    name: SubjectName,
    versions: BTreeSet<i32>,
    live: BTreeSet<i32>,
}

impl Pass<'_> {
    pub(super) async fn copy_schemas(&self, compared: &Compared) -> Result<(), String> {
        let Some(pass) = SchemaPass::new(self, compared, false) else { return Ok(()) };
        pass.copy_all().await.map_err(explained)?;
        Ok(())
    }

    /// Copies the schemas at a reduced request rate, so that the source registry's other clients are not throttled. A
    /// Highwater source is read at full speed: it has no rate limit, and a standby needs its schemas soon.
    pub(super) async fn copy_schemas_in_background(&self, compared: &Compared) -> Result<(), String> {
        let Some(mut pass) = SchemaPass::new(self, compared, false) else { return Ok(()) };
        if !pass.is_highwater().await {
            pass.registry = pass.registry.in_background();
        }
        pass.copy_all().await.map_err(explained)?;
        Ok(())
    }

    /// Records a finding if the mirror copies no schemas although the source seems to have some. `sign` describes the
    /// evidence for that.
    pub(super) fn check_registry_is_copied(&self, severity: Severity, sign: &str) {
        if self.source.registry().is_none() {
            let message = format!(
                "{sign}, and this mirror copies no schemas, so records that name one cannot be decoded here: add \
                 --source-registry, unless the clients keep their registry"
            );
            self.note(severity, FindingKind::Schema, "", &message);
        }
    }

    /// Checks in a dry run which schemas could not be copied, and records findings about them. Returns the number of
    /// schema versions on the source, if it is known.
    pub(super) async fn check_schemas(&self, topics: &[Topic]) -> Result<Option<usize>, String> {
        let compared = Compared::default();
        let Some(pass) = SchemaPass::new(self, &compared, true) else { return Ok(None) };
        if self.mirrors.cluster.image().registry.schema_count() > 0 {
            let message = "this cluster has schemas of its own, and takes no new ones until the mirror is promoted: to keep a context that the \
                           source does not have writable, set its mode to READWRITE";
            self.note(Severity::Warning, FindingKind::Schema, "", message);
        }

        let deadline = Instant::now() + MIRROR_REGISTRY_CHECK_TIME;
        let Ok(result) = timeout_at(deadline, pass.copy_all()).await else {
            let checked = compared.0.lock().len();
            let late =
                format!("only {checked} versions of the registry were checked within {MIRROR_REGISTRY_CHECK_TIME:?}");
            if checked == 0 {
                return Err(format!("{late}: check that it answers"));
            }
            if self.mirrors.cluster.image().registry.schema_count() > 0 {
                return Err(format!(
                    "{late}, and the others may have the ids of schemas here: use a cluster without schemas"
                ));
            }
            let message =
                format!("{late}: the mirror checks the others as it copies them, so see `highwater mirror status`");
            self.note(Severity::Warning, FindingKind::Schema, "", &message);
            return Ok(None);
        };
        let versions = result.map_err(explained)?;

        if !matches!(timeout_at(deadline, pass.check_aliases(topics)).await, Ok(Ok(()))) {
            let message = "not all topics were checked for subjects that are aliases, which no mirror copies";
            self.note(Severity::Info, FindingKind::Schema, "", message);
        }
        Ok(Some(versions))
    }
}

/// Returns the error's text, with advice that fits a mirror. For an unknown CA, the client names the flags of the
/// command line (`explain_certificate` in `client/src/tls.rs`), and its error has no kind for that case.
fn explained(error: RegistryError) -> String {
    error.to_string().replace("--tls DIR or ssl.ca.location", "schema.registry.ssl.ca.location in --source-config")
}

impl<'a> SchemaPass<'a> {
    fn new(pass: &'a Pass<'a>, compared: &'a Compared, is_dry_run: bool) -> Option<Self> {
        if pass.mirror.is_promoted {
            return None;
        }
        let registry = pass.source.registry()?.clone();
        let context = registry.context().unwrap_or_else(|| DEFAULT_CONTEXT.to_owned());
        Some(Self { pass, registry, context, compared, is_dry_run })
    }

    async fn is_highwater(&self) -> bool {
        let cluster_id = self.registry.cluster_id().await.ok().flatten();
        cluster_id.as_ref() == Some(&self.pass.mirror.source_cluster_id)
            && matches!(self.registry.is_confluent().await, Ok(false))
    }

    /// Copies all schema versions, configs and soft deletions. Returns the number of versions on the source.
    async fn copy_all(&self) -> Result<usize, RegistryError> {
        if self.registry.formats().await.is_err_and(|error| error.kind() == RegistryErrorKind::Unsupported) {
            let message = "the registry is older than Confluent's 5.5, and does not list soft-deleted versions: records that name one \
                           cannot be decoded here. Upgrade the registry first";
            self.pass.note(Severity::Warning, FindingKind::Schema, "", message);
        }
        let mut contexts = BTreeSet::from([self.context.clone()]);
        if self.registry.context().is_none() {
            contexts.extend(self.registry.contexts().await?);
        }

        let mut subjects = Vec::new();
        for context in &contexts {
            let list = self.registry.subject_list(Some(context), SoftDeleted::Include).await?;
            if let Some(warning) = &list.warning {
                self.pass.note(Severity::Warning, FindingKind::Schema, "", warning);
            }
            let copied = self.copy_subjects(&list.names).await;
            self.copy_configs(context, &copied).await?;
            subjects.extend(copied);
        }

        // A version that the source has removed may come back with another schema.
        let listed: HashSet<VersionName> = subjects.iter().flat_map(Subject::version_names).collect();
        self.compared.0.lock().retain(|version| listed.contains(version));
        self.copy_deletions(&subjects).await;
        Ok(listed.len())
    }

    /// Copies the versions of these subjects. Returns the subjects whose versions could be listed.
    async fn copy_subjects(&self, names: &[String]) -> Vec<Subject> {
        let mut subjects = Vec::new();
        for result in concurrently(names.iter().map(|name| self.copy_subject(name)).collect()).await {
            match result {
                Ok(subject) => subjects.extend(subject),
                Err(error) => self.pass.fail(error),
            }
        }
        subjects
    }

    async fn copy_subject(&self, text: &str) -> Result<Option<Subject>, RegistryError> {
        let name = match SubjectName::parse(text, &self.context) {
            Ok(name) => name,
            Err(why) => {
                self.pass.note(
                    Severity::Warning,
                    FindingKind::Schema,
                    text,
                    &format!("a subject is not copied: {why}"),
                );
                return Ok(None);
            }
        };
        // In this order, a version that is registered in between does not seem deleted.
        let versions = self.numbers(text, true).await?;
        let live = self.numbers(text, false).await?;
        let subject = Subject { name, versions, live };

        if Registry::may_be_cut(subject.live.len()) {
            self.check_latest(text, &subject).await?;
        }
        self.forget_if_replaced(text, &subject).await?;
        for version in subject.version_names() {
            self.copy_or_note(&version).await;
        }
        Ok(Some(subject))
    }

    /// Makes the pass compare a subject's versions again if the source has replaced them. After a permanent deletion,
    /// the source reuses version numbers, and only the schema ids show that.
    async fn forget_if_replaced(&self, text: &str, subject: &Subject) -> Result<(), RegistryError> {
        let names = subject.version_names();
        let Some(last) = names.iter().rfind(|name| self.compared.0.lock().contains(name)) else { return Ok(()) };
        let Some(own_id) = self.pass.mirrors.cluster.image().registry.version(last).map(|own| own.id) else {
            return Ok(());
        };
        if self.registry.version(text, Some(last.number), SoftDeleted::Include).await?.id != own_id {
            self.compared.0.lock().retain(|name| name.subject != subject.name);
        }
        Ok(())
    }

    /// Warns if the source's list of a subject's versions is truncated, so that it lacks the latest version.
    async fn check_latest(&self, text: &str, subject: &Subject) -> Result<(), RegistryError> {
        let latest = self.registry.version(text, None, SoftDeleted::Exclude).await?.version;
        if !subject.live.contains(&latest) {
            let message = format!(
                "the registry lists only {} versions of {text}, and its latest is {latest}: the others are not copied, so \
                 their records cannot be decoded here. Raise the registry's limit, or upgrade it",
                subject.live.len()
            );
            self.pass.note(Severity::Warning, FindingKind::Schema, text, &message);
        }
        Ok(())
    }

    async fn numbers(&self, subject: &str, with_deleted: bool) -> Result<BTreeSet<i32>, RegistryError> {
        match self.registry.versions(subject, SoftDeleted::include_if(with_deleted)).await {
            Err(error) if error.kind() == RegistryErrorKind::NotFound => Ok(BTreeSet::new()),
            numbers => numbers.map(BTreeSet::from_iter),
        }
    }

    /// Soft-deletes the copies of what the source has soft-deleted.
    async fn copy_deletions(&self, subjects: &[Subject]) {
        let image = self.pass.mirrors.cluster.image();
        let mut deleted = Vec::new();
        for Subject { name, versions, live } in subjects {
            for version in image.registry.live_versions(name).filter(|version| !live.contains(&version.number)) {
                let version = name.version(version.number);
                if self.compared.0.lock().contains(&version) {
                    deleted.push(version);
                } else if !versions.contains(&version.number) {
                    let message = format!(
                        "{version} is live here, and the source does not have it: see `highwater schema delete`"
                    );
                    self.pass.note(Severity::Info, FindingKind::Schema, &name.to_string(), &message);
                }
            }
        }

        if !self.is_dry_run {
            self.soft_delete(deleted).await;
        }
    }

    /// Soft-deletes these schema versions. A version can be deleted only after those that reference it, so this repeats
    /// until a round makes no progress.
    async fn soft_delete(&self, mut left: Vec<VersionName>) {
        let mut writer = writer(&self.pass.mirrors.schemas);
        loop {
            let count_before = left.len();
            for version in std::mem::take(&mut left) {
                let deletion = Deletion { numbers: vec![version.number], is_permanent: false };
                match writer.delete(&version.subject, move |_, _| Ok(deletion.clone())).await {
                    Ok(_) => {}
                    Err(error) if error.code == Code::Referenced => left.push(version),
                    Err(error) => self.pass.fail(error),
                }
            }
            if left.len() == count_before {
                return;
            }
        }
    }

    /// Returns a subject's name as requests to the source registry need it: relative to the context in the registry's
    /// URL.
    fn source_name(&self, subject: &SubjectName) -> String {
        subject.within(&self.context)
    }
}

impl Subject {
    fn version_names(&self) -> Vec<VersionName> {
        self.versions.iter().map(|number| self.name.version(*number)).collect()
    }
}
