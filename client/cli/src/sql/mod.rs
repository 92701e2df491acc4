//! `highwater sql`: runs DuckDB over topics and their archives.

mod duckdb;
mod tables;
mod views;

use std::fs::File;
use std::io::IsTerminal;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use highwater_archive::sql::CURRENT;
use highwater_common::position::Position;
use highwater_common::units;

use self::duckdb::DuckDb;
use self::views::Views;
use crate::archive::{AddressFlags, FormatFlags};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::TopicNames;
use crate::registry::RegistryFlags;
use crate::signals::StopSignals;
use crate::{now_ms, output};

const INTERRUPT: u8 = 2;

const EXAMPLES: &str = "\
Examples:
  # Open a prompt
  highwater sql orders
  highwater sql orders -c 'select city, count(*) from orders group by city'
  # Read the table, and the records after it
  highwater sql orders --archive lake/orders -c 'from orders_latest'
  highwater sql shop.events --from @-1h --json -c 'from \"shop.events\"'
  highwater sql orders --output csv < report.sql
  highwater sql orders customers -c 'from orders join customers using (customer_id)'

The view TOPIC has every committed record, as of the start of the command. TOPIC_latest has the newest record of each key,
unless that is a tombstone. For Debezium's events, TOPIC_current has the rows of the database's table.
Without a table, the newest records choose the format, and the columns get types that hold all records.
A query fails if it needs a value that did not fit its column.";

/// Arguments of `sql`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct SqlArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topics: TopicNames,
    /// Run these statements and exit; repeat for several [default: open a prompt, or read standard input].
    #[arg(short, long, value_name = "SQL", allow_hyphen_values = true)]
    command: Vec<String>,
    /// Read older records from the table in this folder, or in s3://BUCKET/PREFIX; repeat for several topics.
    #[arg(long, value_name = "PLACE", conflicts_with = "catalog")]
    archive: Vec<String>,
    /// Read only the table, and do not connect to the cluster.
    #[arg(long)]
    archive_only: bool,
    /// Without a table, begin at this offset or time of each partition: 42, -1000, @-1h, … [default: start]
    #[arg(long, value_name = "POSITION", allow_hyphen_values = true, value_parser = position)]
    #[arg(conflicts_with_all = ["archive", "catalog"])]
    from: Option<Position>,
    /// Leave out stored batches whose records cannot be decoded, with a warning for each.
    #[arg(long)]
    skip_unreadable: bool,
    #[command(flatten)]
    format: FormatFlags,
    /// Print results in this form.
    #[arg(long, value_enum, default_value_t, ignore_case = true)]
    output: ResultFormat,
    /// Print JSON, one object per row (short for --output json).
    #[arg(long, conflicts_with = "output")]
    json: bool,
    /// Fail if the records to read from the topic are larger than this.
    #[arg(long, value_name = "SIZE", default_value = "1g", value_parser = units::size)]
    max_size: usize,
    /// Fail if the cluster or the registry is unavailable for this long.
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = units::duration)]
    max_wait: Duration,
    /// Print the script that creates the views, and keep its files, instead of running DuckDB.
    #[arg(long, conflicts_with_all = ["command", "output", "json"])]
    print: bool,
    /// Run this program as DuckDB.
    #[arg(long, value_name = "PROGRAM", env = "HIGHWATER_DUCKDB", default_value = "duckdb")]
    duckdb: PathBuf,
    #[command(flatten)]
    registry: RegistryFlags,
    #[command(flatten)]
    address: AddressFlags,
}

#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
enum ResultFormat {
    /// A table for people.
    #[default]
    Table,
    /// CSV with a header; null is an empty field.
    Csv,
    /// One JSON object per row.
    Json,
}

impl SqlArguments {
    fn has_prompt(&self) -> bool {
        self.command.is_empty() && std::io::stdin().is_terminal()
    }

    /// Whether the SQL statements might use the view of current rows. Finding that view's columns requires scanning
    /// every record, which is skipped if no statement names it.
    fn may_read_current_rows(&self) -> bool {
        self.command.is_empty()
            || self.command.iter().any(|text| text.starts_with('.') || text.to_lowercase().contains(CURRENT))
    }
}

fn position(text: &str) -> Result<Position, String> {
    Position::parse_argument(text, now_ms())
}

pub(crate) async fn run(arguments: SqlArguments) -> Result<(), Failure> {
    // Before the folder exists, so that no signal leaves it behind.
    let mut signals = StopSignals::new()?;
    let private = std::fs::Permissions::from_mode(0o700);
    let folder = tempfile::Builder::new().prefix("highwater-sql-").permissions(private).tempdir();
    let mut folder =
        folder.map_err(|error| Failure::error(format!("cannot create a temporary folder: {error}; set TMPDIR")))?;

    let is_at_prompt = AtomicBool::new(false);
    let stopped = async {
        loop {
            match signals.arrival().await {
                // There, Ctrl-C ends only the query.
                INTERRUPT if is_at_prompt.load(Ordering::Relaxed) => {}
                number => return Failure::Interrupted(number),
            }
        }
    };
    tokio::select! {
        biased;
        failure = stopped => return Err(failure),
        result = work(&arguments, folder.path(), &is_at_prompt) => result?,
    }
    folder.disable_cleanup(arguments.print);
    Ok(())
}

async fn work(arguments: &SqlArguments, folder: &Path, is_at_prompt: &AtomicBool) -> Result<(), Failure> {
    let Some(folder) = folder.to_str().filter(|path| !path.contains(char::is_control)) else {
        return Err(Failure::error(format!("the name of {} is not plain UTF-8: set TMPDIR", folder.display())));
    };
    if arguments.print {
        output::write(views::prepare(arguments, folder, None).await?.script.as_bytes())?;
        eprintln!("highwater: the script reads the files in {folder}; delete that folder when you are done");
        return Ok(());
    }

    let duckdb = DuckDb::find(&arguments.duckdb).await?;
    let views = views::prepare(arguments, folder, Some(&duckdb)).await?;
    if arguments.has_prompt() {
        eprintln!("The views are {}. To see their columns: describe {};", views.names.join(" and "), views.names[0]);
        is_at_prompt.store(true, Ordering::Relaxed);
    }
    // Linux limits an argument to 128 KiB, which the script of a wide table exceeds.
    let script = format!("{folder}/views.sql");
    std::fs::write(&script, &views.script)?;
    let mut command = with_arguments(duckdb.with_script(&script), arguments, &views);
    if arguments.command.is_empty() && !arguments.has_prompt() {
        command.stdin(decoded_input(folder).await?);
    }
    duckdb::run(command).await
}

/// Returns a copy of standard input in UTF-8. DuckDB misreads other encodings, some of them silently.
async fn decoded_input(folder: &str) -> Result<File, Failure> {
    let text = in_thread(highwater_text::file::read_standard_input).await;
    let text =
        text.map_err(|error| Failure::error(format!("cannot read the statements on standard input: {error}")))?;
    let path = Path::new(folder).join("input.sql");
    std::fs::write(&path, text)?;
    Ok(File::open(path)?)
}

/// Runs work that may block indefinitely on a separate thread. Unlike a blocking task, the thread does not delay the
/// exit of the process.
fn in_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> impl Future<Output = T> {
    let (sender, receiver) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || sender.send(work()).is_ok());
    async { receiver.await.expect("the work does not panic") }
}

fn with_arguments(mut command: Command, arguments: &SqlArguments, views: &Views) -> Command {
    for (variables, keys) in &views.keys {
        let token = keys.token.as_deref().unwrap_or_default();
        let values = [("ACCESS_KEY_ID", &*keys.id), ("SECRET_ACCESS_KEY", &keys.secret), ("SESSION_TOKEN", token)];
        command.envs(values.map(|(name, value)| (format!("{variables}_{name}"), value)));
    }

    match if arguments.json { ResultFormat::Json } else { arguments.output } {
        ResultFormat::Table if arguments.has_prompt() => &mut command,
        // Otherwise it leaves out all but 40 rows.
        ResultFormat::Table => command.args(["-cmd", ".maxrows -1"]),
        ResultFormat::Csv => command.args(["-csv", "-header", "-nullvalue", ""]),
        ResultFormat::Json => command.args(["-cmd", ".mode jsonlines"]),
    };
    if arguments.has_prompt() {
        command.args(["-cmd", ".bail off"]);
    }
    command.args(arguments.command.iter().flat_map(|statements| ["-c", statements]));
    command
}
