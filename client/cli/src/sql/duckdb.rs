//! Finds DuckDB, checks it, and runs it.

use std::io::{BufRead, BufReader, ErrorKind, Write};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};

use rustix::process::Signal;
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};
use tokio::signal::unix::{SignalKind, signal};

use super::in_thread;
use crate::failure::Failure;
use crate::output;

/// The oldest release that the script is known to work with.
const OLDEST: (u32, u32) = (1, 5);
const INSTALL: &str = "install it with `pipx install duckdb-cli`, or as https://duckdb.org/install says; --duckdb names one \
                       that is not on the PATH";
/// The marker printed before DuckDB's version and settings, to find them in its output. The user's `~/.duckdbrc` may
/// print something too, and so may a warning, whose colour code ends on the same line.
const MARK: &str = "highwater:";
const FACTS: &str = "version(), current_setting('autoinstall_known_extensions'), \
                     (SELECT string_agg(extension_name, ' ') FROM duckdb_extensions() WHERE installed OR loaded)";
/// The environment variables with credentials that are hidden from DuckDB, which does not need them and where a query
/// could read them.
const SECRET_VARIABLES: [&str; 3] = ["HIGHWATER_PASSWORD", "HIGHWATER_CATALOG_TOKEN", "HIGHWATER_CATALOG_SECRET"];

/// A DuckDB executable whose version is new enough.
pub(super) struct DuckDb {
    program: PathBuf,
    version: String,
    /// Whether its settings allow downloads of extensions.
    may_install: bool,
    extensions: Vec<String>,
}

impl DuckDb {
    pub(super) async fn find(program: &Path) -> Result<Self, Failure> {
        let name = program.display();
        let printed = query(program, &format!("SELECT concat_ws(' ', '{MARK}', {FACTS})")).await?;
        let printed =
            printed.map_err(|why| Failure::error(format!("{name} does not work: {why}\nIf it is old, {INSTALL}")))?;
        let (_, facts) = printed.rsplit_once(MARK).unwrap_or_default();
        let mut facts = facts.split_whitespace().map(str::to_owned);
        let version = facts.next().unwrap_or_default();
        let mut numbers = version.trim_start_matches('v').split('.').map(|number| number.parse().ok());
        match numbers.next().flatten().zip(numbers.next().flatten()) {
            Some(release) if release >= OLDEST => {}
            Some(_) => {
                let (major, minor) = OLDEST;
                let problem = format!("{name} is DuckDB {version}, and this command needs {major}.{minor} or newer");
                return Err(Failure::error(format!("{problem}: {INSTALL}")));
            }
            None => return Err(Failure::error(format!("{name} is not DuckDB's command line: {INSTALL}"))),
        }
        let may_install = facts.next().is_some_and(|setting| setting == "true");
        Ok(Self { program: program.to_owned(), version, may_install, extensions: facts.collect() })
    }

    /// Lets DuckDB install the extensions that it lacks, if its settings allow that.
    pub(super) async fn require(&self, extensions: &[&str]) -> Result<(), Failure> {
        let missing = extensions.iter().copied().filter(|name| !self.extensions.iter().any(|own| own == name));
        let missing: Vec<&str> = missing.collect();
        if missing.is_empty() {
            return Ok(());
        }
        let names = missing.join(", ");
        let statements = missing.iter().map(|name| format!("INSTALL {name}")).collect::<Vec<_>>().join("; ");
        if self.may_install {
            eprintln!("highwater: DuckDB is installing its extensions {names}");
            match query(&self.program, &statements).await? {
                Ok(_) => return Ok(()),
                Err(why) => eprintln!("{why}"),
            }
        }

        let version = &self.version;
        let program = self.program.to_string_lossy();
        let command = format!("{} -c '{statements}'", shlex::try_quote(&program).unwrap_or_default());
        Err(Failure::error(format!(
            "DuckDB needs the extensions {names} to read the table: run `{command}`. If this host has no internet, run that \
             with DuckDB {version} on a host of the same platform, and copy ~/.duckdb/extensions from there"
        )))
    }

    /// Returns the command that runs the script in a file without printing its results, and ends if that fails.
    pub(super) fn with_script(&self, path: &str) -> Command {
        let read = format!(".read \"{}\"", path.replace('\\', "\\\\").replace('"', "\\\""));
        let mut command = command(&self.program);
        for step in [".bail on", ".timer off", ".echo off", ".output /dev/null", &read, ".output"] {
            command.args(["-cmd", step]);
        }
        command
    }
}

/// Runs DuckDB on the terminal and the files of this process.
pub(super) async fn run(mut command: Command) -> Result<(), Failure> {
    // DuckDB ignores errors of writes, so a full disk would cut a report silently.
    if !output::is_terminal() {
        command.stdout(Stdio::piped());
    }
    let mut running = Running::start(&mut command)?;
    let copied = running.child.stdout.take().map(|printed| in_thread(|| pass_on(printed)));
    let status = running.wait().await?;
    if let Some(copied) = copied {
        copied.await?;
    }
    match status.signal() {
        _ if status.success() => Ok(()),
        Some(number) if number == Signal::PIPE.as_raw() => Err(Failure::OutputClosed),
        Some(number) if number == Signal::INT.as_raw() => Err(Failure::Interrupted(number as u8)),
        Some(number) => Err(Failure::error(format!("DuckDB was ended by signal {number}"))),
        None => Err(Failure::error("a statement has failed")),
    }
}

/// Copies DuckDB's output to standard output.
///
/// `std::io::copy` would call `splice`, which takes the position in a file before it waits for data. After `>file 2>&1`,
/// it would overwrite the errors that DuckDB has written in the meantime.
fn pass_on(printed: ChildStdout) -> std::io::Result<()> {
    let mut printed = BufReader::new(printed);
    let mut out = std::io::stdout().lock();
    loop {
        let bytes = printed.fill_buf()?;
        if bytes.is_empty() {
            return out.flush();
        }
        out.write_all(bytes)?;

        let length = bytes.len();
        printed.consume(length);
    }
}

fn command(program: &Path) -> Command {
    let mut command = Command::new(program);
    SECRET_VARIABLES.iter().fold(&mut command, Command::env_remove);
    command
}

/// Returns what short statements print, or DuckDB's error.
async fn query(program: &Path, statements: &str) -> Result<Result<String, String>, Failure> {
    let mut command = command(program);
    command.args(["-batch", "-bail", "-list", "-noheader", "-c", statements]);
    let mut running = Running::start(command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()))?;
    let (stdout, stderr) = running.child.stdout.take().zip(running.child.stderr.take()).expect("they are piped");
    let printed = tokio::task::spawn_blocking(|| std::io::read_to_string(stdout));
    let errors = tokio::task::spawn_blocking(|| std::io::read_to_string(stderr));

    let is_success = running.wait().await?.success();
    let text = if is_success { printed } else { errors }.await.expect("reading does not panic")?;
    Ok(if is_success { Ok(text) } else { Err(text.trim().to_owned()) })
}

fn unstartable(program: &Path, error: &std::io::Error) -> Failure {
    let name = program.display();
    Failure::error(match error.kind() {
        ErrorKind::NotFound => format!("this command needs DuckDB, and there is no program {name}: {INSTALL}"),
        _ => format!("cannot start {name}: {error}"),
    })
}

/// A running DuckDB process. Dropping it, for example after a signal, ends the process before its files are deleted,
/// and restores the terminal's settings.
struct Running {
    child: Child,
    terminal: Option<Termios>,
}

impl Running {
    fn start(command: &mut Command) -> Result<Self, Failure> {
        let terminal = tcgetattr(std::io::stdin()).ok();
        let child = command.spawn().map_err(|error| unstartable(Path::new(command.get_program()), &error))?;
        Ok(Self { child, terminal })
    }

    async fn wait(mut self) -> Result<ExitStatus, Failure> {
        let mut changes = signal(SignalKind::child())?;
        loop {
            if let Some(status) = self.child.try_wait()? {
                // A process that ends by itself has left the terminal in order.
                self.terminal.take_if(|_| status.signal().is_none());
                return Ok(status);
            }
            changes.recv().await;
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // These fail only if the process or the terminal is gone.
        let _ended = self.child.kill().and_then(|()| self.child.wait());
        let _repaired = self.terminal.as_ref().map(|before| tcsetattr(std::io::stdin(), OptionalActions::Now, before));
    }
}
