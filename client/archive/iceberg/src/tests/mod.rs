//! Tables in a folder, in a bucket and in a catalog. A data file here is a text with the offsets of its records.

mod catalogs;
mod commits;
mod maintenance;
mod others;
mod server;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};
use tempfile::TempDir;

use self::server::Server;
use crate::format::manifest::{self, Manifest};
use crate::format::metadata::{Metadata, Snapshot};
use crate::{
    CatalogAddress, ColumnMetrics, DAY_COLUMN, DataFile, Field, Login, Merge, Offsets, Outcome, Result, S3Options,
    Schema, Table, TableAddress, Type,
};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Home {
    Folder,
    Bucket,
    Catalog,
}

const HOMES: [Home; 3] = [Home::Folder, Home::Bucket, Home::Catalog];
const DAY: Option<i32> = Some(20_000);

struct World {
    address: TableAddress,
    server: Server,
    folder: TempDir,
}

impl World {
    async fn new(home: Home) -> Self {
        let (server, folder) = (Server::start().await, TempDir::new().unwrap());
        let options = S3Options { endpoint: Some(server.url.clone()), ..S3Options::default() };
        let address = match home {
            Home::Folder => TableAddress::Folder(folder.path().join("lake/my table")),
            Home::Bucket => TableAddress::parse("s3://lake/table/", options).unwrap(),
            Home::Catalog => catalog(&server, Login::None),
        };
        Self { address, server, folder }
    }

    /// Returns a table with a commit for each of the first offsets.
    async fn with_table(home: Home, commits: i64) -> (Self, Table) {
        let world = Self::new(home).await;
        let mut table = world.create().await.unwrap();
        for offset in 0..commits {
            archive(&mut table, offset..offset + 1).await;
        }
        (world, table)
    }

    async fn create(&self) -> Result<Table> {
        Table::create(&self.address, &schema(&[]), BTreeMap::new()).await
    }

    async fn load(&self) -> Table {
        Table::load(&self.address).await.unwrap().unwrap()
    }

    async fn load_error(&self) -> String {
        Table::load(&self.address).await.err().unwrap().to_string()
    }

    /// Commits as another program.
    async fn edit(&self, edit: impl FnOnce(&mut Value)) {
        let table = self.load().await;
        let mut json = json_of(&table);
        edit(&mut json);
        if let Some((folder, name)) = table.metadata_location().rsplit_once("/v") {
            let number: u32 = name.split('.').next().unwrap().parse().unwrap();
            let location = format!("{folder}/v{}.metadata.json", number + 1);
            return table.files().write(&location, json.to_string().into()).await.unwrap();
        }
        let mut state = self.server.state();
        state.data.table = Some(json);
        state.data.version += 1;
    }

    async fn set_property(&self, name: &str, value: &str) {
        self.edit(|json| json["properties"][name] = value.into()).await;
    }

    /// Checks that the table has each record below `end` once, and that all snapshots have all their files.
    async fn check(&self, end: i64) {
        let table = self.load().await;
        assert_eq!(table.offsets(), offsets(end).as_ref(), "{}", self.address);
        for snapshot in &metadata_of(&table).snapshots {
            let records = records_of(&table, snapshot).await;
            if Some(snapshot.snapshot_id) == table.snapshot_id() {
                assert_eq!(records, Vec::from_iter(0..end), "{}", self.address);
                assert_eq!(snapshot.summary["total-records"], end.to_string());
            }
        }
    }
}

fn catalog(server: &Server, login: Login) -> TableAddress {
    let (url, table) = (format!("{}/", server.url), r#"lake.raw."shop.events""#.to_owned());
    TableAddress::Catalog(CatalogAddress {
        url,
        table,
        warehouse: Some("s3://lake".into()),
        login,
        options: S3Options::default(),
    })
}

fn schema(more: &[Field]) -> Schema {
    let first = [Field::required(1, "number", Type::Int), Field::optional(2, DAY_COLUMN, Type::Timestamptz)];
    Schema { id: 0, fields: [&first, more].concat() }
}

fn offsets(next: i64) -> Option<Offsets> {
    (next > 0).then(|| Offsets { topic_id: "t".to_owned(), next: [(0, (next, 3).into())].into(), ..Offsets::default() })
}

fn in_a_week() -> SystemTime {
    SystemTime::now() + Duration::from_secs(7 * 24 * 3_600)
}

fn json_of(table: &Table) -> Value {
    serde_json::from_slice(&table.metadata_json()).unwrap()
}

fn metadata_of(table: &Table) -> Metadata {
    Metadata::parse(&table.metadata_json()).unwrap()
}

/// Makes an earlier snapshot the current one.
fn roll_back(json: &mut Value, index: usize) {
    json["current-snapshot-id"] = json["snapshots"][index]["snapshot-id"].clone();
    json["refs"]["main"] = json!({"type": "branch", "snapshot-id": json["current-snapshot-id"]});
}

async fn data_file(table: &Table, day: Option<i32>, records: &[i64]) -> Result<DataFile> {
    let text: String = records.iter().map(|offset| format!("{offset:8}")).collect();
    let (records, bytes) = (records.len() as u64, text.len() as u64);
    let columns =
        vec![ColumnMetrics { field_id: 1, values: records, nulls: 0, bytes, bounds: Some((vec![0; 4], vec![127; 4])) }];
    let location = table.files().write_data(day, table.schema().id, text.into()).await?;
    Ok(DataFile { location, day, records, bytes, columns })
}

/// Appends a file for each record.
async fn try_archive(table: &mut Table, day: Option<i32>, records: Range<i64>) -> Result<Outcome> {
    let mut files = Vec::new();
    for offset in records.clone() {
        files.push(data_file(table, day, &[offset]).await?);
    }
    table.append(&files, offsets(records.start).as_ref(), &offsets(records.end).unwrap()).await
}

async fn archive(table: &mut Table, records: Range<i64>) {
    assert_eq!(try_archive(table, DAY, records).await, Ok(Outcome::Committed));
}

async fn merged_file(table: &Table, merge: &Merge) -> Result<DataFile> {
    let mut records = Vec::new();
    for file in &merge.files {
        records.extend(records_in(table, &file.location).await?);
    }
    data_file(table, merge.day, &records).await
}

/// Does the merges that are due, and returns how many it has committed.
async fn merge(table: &mut Table) -> Result<usize> {
    let mut count = 0;
    for merge in table.small_files().await? {
        let new = merged_file(table, &merge).await?;
        count += usize::from(table.replace(&[merge], &[new]).await? == Outcome::Committed);
    }
    Ok(count)
}

async fn records_in(table: &Table, location: &str) -> Result<Vec<i64>> {
    let bytes = table.files().read(location).await?;
    Ok(str::from_utf8(&bytes).unwrap().split_whitespace().map(|offset| offset.parse().unwrap()).collect())
}

async fn manifests_of(table: &Table, snapshot: &Snapshot) -> Vec<Manifest> {
    manifest::read_list(&table.files().read(&snapshot.manifest_list).await.unwrap()).unwrap()
}

async fn entries_of(table: &Table, snapshot: &Snapshot) -> Vec<manifest::Entry> {
    let mut entries = Vec::new();
    for manifest in manifests_of(table, snapshot).await {
        entries
            .extend(manifest.read_live_entries(&table.files().read(&manifest.manifest_path).await.unwrap()).unwrap());
    }
    entries
}

async fn records_of(table: &Table, snapshot: &Snapshot) -> Vec<i64> {
    let mut records = Vec::new();
    for entry in entries_of(table, snapshot).await {
        records.extend(records_in(table, &entry.data_file.file_path).await.unwrap());
    }
    records.sort_unstable();
    records
}
