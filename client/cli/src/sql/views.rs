//! Gives each topic its views: its table, and the records after that table's offsets.

use highwater_archive::archiver::{check_registry, stored_format, tombstone_retention, warn_about_tombstones};
use highwater_archive::files::Writer;
use highwater_archive::limits::COLUMNS;
use highwater_archive::reader::{Decisions, Gap, IfUnreadable, Reader, Source};
use highwater_archive::rows::Format;
use highwater_archive::sql::{Bucket, CURRENT, Folder, FolderError, Script, caveats, guess_format};
use highwater_archive::{Error, RetryPolicy};
use highwater_bucket::s3::Keys;
use highwater_common::position::{Position, check_not_deleted, resolve};
use highwater_common::units::human_size;
use highwater_common::wording::count;
use highwater_iceberg::{Offsets, Table};

use super::SqlArguments;
use super::duckdb::DuckDb;
use super::tables::{QueriedTopic, inputs};
use crate::archive::codec;
use crate::failure::Failure;
use crate::output::escaped;
use crate::progress::Progress;

/// The prefix of the environment variables that pass a table's S3 credentials to DuckDB. With the prefix `AWS`, DuckDB
/// would use them for all other buckets too.
const KEY_VARIABLES: &str = "HIGHWATER_TABLE";

/// The input for DuckDB: the script that creates the views, their names, and the S3 credentials.
#[derive(Default)]
pub(super) struct Views {
    pub(super) script: String,
    pub(super) names: Vec<String>,
    /// For each table in S3, the prefix of its environment variables, and its credentials.
    pub(super) keys: Vec<(String, Keys)>,
}

/// Writes the data files of all queried topics and tables into the folder at `path`, and returns the views over them.
pub(super) async fn prepare(arguments: &SqlArguments, path: &str, duckdb: Option<&DuckDb>) -> Result<Views, Failure> {
    let mut views = Views::default();
    for (index, input) in inputs(arguments).await?.iter().enumerate() {
        let path = if index == 0 { path.to_owned() } else { format!("{path}/{index}") };
        std::fs::create_dir_all(&path)?;
        views.add(arguments, input, &path, duckdb).await?;
    }
    Ok(views)
}

impl Views {
    async fn add(
        &mut self,
        arguments: &SqlArguments,
        QueriedTopic { topic, table }: &QueriedTopic,
        path: &str,
        duckdb: Option<&DuckDb>,
    ) -> Result<(), Failure> {
        let mut folder = Folder::new(path, topic);
        if let Some(table) = table.as_ref().filter(|table| table.snapshot_id().is_some()) {
            let bucket = self.add_bucket(table, arguments).await?;
            if let Some(duckdb) = duckdb {
                duckdb.require(Script::extensions(bucket.is_some())).await?;
            }
            folder.add_table(table, bucket).await.map_err(|error| explained(error, arguments))?;
            for caveat in caveats(table).await? {
                eprintln!("highwater: {topic}: {}", escaped(&caveat));
            }
        }

        let (writer, missing) = match table {
            Some(table) if arguments.archive_only => {
                let format = stored_format(table)?;
                watch_for_changes(arguments, &format, Some(table), &mut folder).await?;
                (writer(&format, Some(table))?, Missing::Nothing)
            }
            table => read_topic(arguments, topic, table.as_ref(), &mut folder).await?,
        };
        let (script, misfits) = folder.finish(writer).map_err(|error| explained(error, arguments))?;
        if misfits > 0 {
            let records = count(misfits, "record");
            eprintln!(
                "highwater: {topic}: {records} did not fit, so a query that needs their values fails: \
                 see the column kafka_error"
            );
        }
        warn_about_current_rows(arguments, topic, &script, missing);
        self.script += &script.text();
        self.names.extend(script.views());
        Ok(())
    }

    async fn add_bucket(&mut self, table: &Table, arguments: &SqlArguments) -> Result<Option<Bucket>, Failure> {
        let Some(s3) = table.files().s3().await? else { return Ok(None) };
        let index = self.keys.len();
        let variables = if arguments.print { "AWS".to_owned() } else { format!("{KEY_VARIABLES}_{index}") };
        self.keys.push((variables.clone(), s3.keys().await.map_err(|failure| Failure::error(failure.text))?));

        let mut parts = table.location().splitn(4, '/').skip(2);
        Ok(Some(Bucket {
            variables,
            index,
            name: parts.next().unwrap_or_default().to_owned(),
            prefix: parts.next().map_or(String::new(), |prefix| format!("{prefix}/")),
            region: s3.region().to_owned(),
            endpoint: s3.endpoint().map(str::to_owned),
            authorities: std::env::var("AWS_CA_BUNDLE").ok().filter(|file| !file.trim().is_empty()),
        }))
    }
}

/// The records of a topic that its views may lack.
#[derive(Clone, Copy)]
enum Missing {
    Nothing,
    Oldest,
    /// The records that compaction has removed after older records with the same keys were archived.
    Compacted,
}

fn warn_about_current_rows(arguments: &SqlArguments, topic: &str, script: &Script, missing: Missing) {
    let view = format!("{topic}{CURRENT}");
    if script.has_changes() && arguments.may_read_current_rows() {
        match missing {
            Missing::Nothing => {}
            Missing::Oldest => eprintln!(
                "highwater: {view}: retention or --from has left out the oldest events, so it may lack rows that have not \
                 changed since: name the topic's archive, or take a new snapshot"
            ),
            Missing::Compacted => eprintln!(
                "highwater: {view}: compaction may have removed events before they were archived, so a long value of PostgreSQL \
                 may be outdated, unless the table has REPLICA IDENTITY FULL"
            ),
        }
        for caveat in script.caveats() {
            eprintln!("highwater: {view}: {}", escaped(caveat));
        }
    } else if arguments.command.iter().any(|text| text.contains(&view)) {
        eprintln!(
            "highwater: the view {view} needs Debezium's events of a relational table, in the format json or schema, with \
             at most {COLUMNS} columns; in a schema, before and after both count"
        );
    }
}

async fn watch_for_changes(
    arguments: &SqlArguments,
    format: &Format,
    table: Option<&Table>,
    folder: &mut Folder,
) -> Result<(), Failure> {
    if matches!(format, Format::Json(_)) && arguments.may_read_current_rows() {
        folder.watch_for_changes(table).await?;
    }
    Ok(())
}

/// Reads the records of a topic into files in `folder`. Returns the writer, which may still buffer the last records,
/// and which records may be missing.
async fn read_topic(
    arguments: &SqlArguments,
    name: &str,
    table: Option<&Table>,
    folder: &mut Folder,
) -> Result<(Writer, Missing), Failure> {
    let client = arguments.connect.client().await?;
    let topic = client.admin().describe_topic(name).await?;
    let retry = RetryPolicy::new(Some(arguments.max_wait), |message| eprintln!("highwater: {message}"));
    let mut source = Source { client, topic: topic.name.clone(), codec: None, retry };
    let format = choose_format(arguments, table, &mut source, folder).await?;
    let mut writer = writer(&format, table)?;
    if table.is_none() {
        name_renamed_fields(name, &format);
    }
    watch_for_changes(arguments, &format, table, folder).await?;

    let from = match (table, arguments.from) {
        (Some(table), _) => table.offsets().cloned(),
        (None, Some(from)) => Some(offsets_at(&source, topic.partitions.len(), from).await?),
        (None, None) => None,
    };
    let skips_records = from.iter().flat_map(|from| from.next.values()).any(|position| position.offset > 0);
    let missing = match table {
        None if skips_records || source.is_trimmed().await? => Missing::Oldest,
        Some(_) if tombstone_retention(&source).await.is_some() => Missing::Compacted,
        _ => Missing::Nothing,
    };

    // Without a table, nothing is missing when retention overtakes the reader.
    let accepts_loss = table.is_none_or(|table| table.offsets().is_none());
    let (if_unreadable, if_unreadable_again) = if arguments.skip_unreadable {
        (IfUnreadable::Skip, IfUnreadable::SkipSilently)
    } else {
        (IfUnreadable::Fail, IfUnreadable::Fail)
    };
    let decisions = Decisions { accepts_loss, if_replaced: None, if_unreadable };

    let (progress, line) = Progress::start("records", None);
    let read = async {
        // The ends are asked for after the table was loaded, so they are not below its offsets.
        let ends = source.ends().await?;
        if let Some(table) = table {
            warn_about_tombstones(&source, table, &ends).await;
        }
        let reader = Reader::open(&source, from.clone(), Some(ends.clone()), decisions).await?;
        folder.add_records(&source, reader, &mut writer, arguments.max_size, &|count| progress.add(count)).await?;
        if folder.retype(&mut writer, &format, table)? {
            let decisions = Decisions { if_unreadable: if_unreadable_again, ..decisions };
            let reader = Reader::open(&source, from, Some(ends), decisions).await?;
            folder.add_records(&source, reader, &mut writer, arguments.max_size, &|_| {}).await?;
        }
        Ok(())
    };
    let result = read.await;
    line.end();
    result.map_err(|error| explained(error, arguments))?;

    folder.sample_changes(&source).await?;
    // After the records, so that the versions include all that they were written with.
    match source.renames().await? {
        Some(renames) => folder.follow_renames(renames),
        None => eprintln!(
            "highwater: {name}: you may not read the subject {name}-value, so renamed fields lack their older values"
        ),
    }
    // A range without values still has the columns that a query names.
    if format == Format::Schema && writer.schema().fields.iter().all(|field| field.name.starts_with("kafka_")) {
        let columns =
            Writer::without_table(&format, Some(source.preview(&format).await?.schema)).map_err(Failure::Error)?;
        folder.add_columns(&columns).map_err(|error| explained(error, arguments))?;
    }
    Ok((writer, missing))
}

/// Prints the column name of each JSON field that was renamed because another column has its name. A query for the
/// field's name would get that other column.
fn name_renamed_fields(topic: &str, format: &Format) {
    let Format::Json(columns) = format else { return };
    for column in columns {
        if let Some(key) = column.renamed_key() {
            eprintln!("highwater: {topic}: the field {} is in the column {}", escaped(key), escaped(column.name()));
        }
    }
}

/// Gives the source the codec that the format needs.
async fn choose_format(
    arguments: &SqlArguments,
    table: Option<&Table>,
    source: &mut Source,
    folder: &mut Folder,
) -> Result<Format, Failure> {
    let named = table.map(stored_format).transpose()?.or(arguments.format.chosen()?);
    let format = match named.clone() {
        Some(Format::Json(columns)) if columns.is_empty() && table.is_none() => {
            folder.propose_columns(&source.sample().await?.values())
        }
        Some(format) => format,
        None => guess(source, folder).await?,
    };
    if format != Format::Schema {
        return Ok(format);
    }
    if let Some(table) = table {
        check_registry(table, arguments.registry.named_hosts(&arguments.connect)?.is_some())?;
    }
    match codec(&arguments.connect, &arguments.registry, &source.client, &source.topic).await {
        Ok(codec) => source.codec = Some(codec),
        Err(failure) if named.is_none() => {
            return Err(failure.about("the values seem to name schemas (if they do not, add --format raw)"));
        }
        Err(failure) => return Err(failure),
    }
    Ok(format)
}

async fn guess(source: &Source, folder: &mut Folder) -> Result<Format, Failure> {
    let sample = source.sample().await?;
    let values = sample.values();
    Ok(match guess_format(&values) {
        Format::Json(_) => folder.propose_columns(&values),
        format => format,
    })
}

fn writer(format: &Format, table: Option<&Table>) -> Result<Writer, Failure> {
    let writer = match table {
        Some(table) => Writer::new(format, table.schema(), table.last_field_id()),
        None => Writer::without_table(format, None),
    };
    // DuckDB keeps the footer of each file in memory.
    writer.map(Writer::without_days).map_err(Failure::Error)
}

async fn offsets_at(source: &Source, partitions: usize, from: Position) -> Result<Offsets, Failure> {
    let partitions: Vec<i32> = (0..).take(partitions).collect();
    let resolved = resolve(&source.client.admin(), &source.topic, &partitions, [from, Position::Latest]).await?;
    let mut offsets = Offsets::default();
    for (partition, resolved) in partitions.into_iter().zip(resolved) {
        let [offset, end] = resolved?;
        check_not_deleted(from, offset, &source.topic, partition, "--from").map_err(Failure::Error)?;
        offsets.next.insert(partition, (offset.min(end), -1).into());
    }
    Ok(offsets)
}

fn explained(error: FolderError, arguments: &SqlArguments) -> Failure {
    match error {
        FolderError::Read(Error::Gap(gap @ Gap::Unreadable { .. })) => {
            Failure::Unhealthy(format!("{gap}. To query the other records, add --skip-unreadable"))
        }
        FolderError::Read(Error::Gap(gap)) => Failure::Unhealthy(format!(
            "{gap}. If this is the topic's table, `highwater archive` says how to continue it; --archive-only reads the table alone"
        )),
        FolderError::Read(error) => error.into(),
        FolderError::TooLarge { topic } => Failure::error(format!(
            "the records to read from {topic} have more than {}: raise --max-size, archive them first, or without a table read fewer with --from",
            human_size(arguments.max_size as i64),
        )),
        FolderError::Write { .. } => Failure::error(format!("{error}; free some space, or set TMPDIR")),
    }
}
