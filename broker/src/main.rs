//! The `highwater` binary: `serve`, `dev`, and the commands of the command line.

#[cfg(target_os = "linux")]
mod allocator;

use std::backtrace::{Backtrace, BacktraceStatus};
use std::ffi::OsString;
use std::io::IsTerminal;
use std::panic::PanicHookInfo;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Args, CommandFactory, Parser, Subcommand};
use futures_util::future::try_join_all;
use highwater::commands::certificates::{self, CertificatesArguments, CertificatesError};
use highwater::commands::health::{self, HealthError, Probe};
use highwater::commands::inspect::{self, InspectArguments};
use highwater::commands::recover_cluster::{self, RecoverArguments};
use highwater::config::{Config, ConfigError, RawConfig, ReservedPort};
use highwater::events::log_fields::EscapedFields;
use highwater::events::output::{LogWriter, STDERR, STDOUT};
use highwater::events::{self, NodeRuntime, log_levels};
use highwater::{Running, StartError, start_with_peer_port};
use highwater_text::encoding;
use highwater_text::terminal::escaped;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tracing_subscriber::Layer;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

const VERSION: &str = if cfg!(unoptimized) {
    concat!(env!("CARGO_PKG_VERSION"), " (commit ", env!("VERSION_COMMIT"), ", unoptimized)")
} else {
    concat!(env!("CARGO_PKG_VERSION"), " (commit ", env!("VERSION_COMMIT"), ")")
};
/// Exit status for an unhealthy node.
const UNHEALTHY: u8 = 4;

/// A distributed commit log that speaks the Kafka protocol.
#[derive(Parser)]
#[command(name = "highwater", version = VERSION)]
struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Run a node.
    Serve(ServeArguments),
    /// Run a node, or a cluster of them, in a temporary directory, and print example commands.
    Dev {
        /// Start this many nodes, on consecutive ports.
        #[arg(
            short = 'n',
            value_name = "NODES",
            default_value_t = 1,
            value_parser = node_count,
            conflicts_with_all = ["id", "nodes", "peer", "advertise", "external"]
        )]
        count: u16,
        #[command(flatten)]
        node: ServeArguments,
    },
    /// Check the node on this host, and exit with status 4 if it is unhealthy. Takes the flags and variables of
    /// `serve`.
    Health {
        /// Check that the node is ready for clients, not only that it is running.
        #[arg(long)]
        ready: bool,
        /// Wait up to this long until stopping the node costs no majority, as in 5m.
        #[arg(long, value_name = "DURATION", conflicts_with = "ready", value_parser = highwater_common::units::duration)]
        may_stop: Option<Duration>,
        #[command(flatten)]
        node: ServeArguments,
    },
    /// Show and check the contents of a data directory. Report the first damaged byte, and change nothing.
    Inspect(InspectArguments),
    /// Make one surviving node the only voter of the controller, after most nodes were permanently lost. Without --yes,
    /// only explain what that means.
    RecoverCluster(RecoverArguments),
    /// Create a CA, and certificates for nodes and clients. Existing ones are kept.
    Certificates(CertificatesArguments),
    #[command(flatten)]
    Client(highwater_cli::Verb),
}

fn node_id(text: &str) -> Result<i32, String> {
    text.parse().ok().filter(|id| *id >= 0).ok_or_else(|| "must be an integer of at least 0".to_owned())
}

fn node_count(text: &str) -> Result<u16, String> {
    text.parse().ok().filter(|count| (1..=9).contains(count)).ok_or_else(|| "write a number from 1 to 9".to_owned())
}

#[derive(Args)]
struct ServeArguments {
    /// Read this configuration file: TOML, or Kafka's server.properties. Later files override earlier ones.
    #[arg(long, value_name = "FILE", env = "HIGHWATER_CONFIG", value_delimiter = ',')]
    config: Vec<PathBuf>,
    /// Store all data in this directory (default: ./highwater-data).
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Listen for Kafka clients on this address (default: 127.0.0.1:9092). Port 0 picks a free port.
    #[arg(long, value_name = "HOST:PORT")]
    kafka: Option<String>,
    /// Serve the console, the HTTP API, metrics and health checks on this address (default: 127.0.0.1:8080).
    /// Port 0 picks a free port.
    #[arg(long, value_name = "HOST:PORT")]
    http: Option<String>,
    /// Serve the schema registry on this address, too, as in 0.0.0.0:8081. The HTTP port always has it.
    #[arg(long, value_name = "HOST:PORT")]
    registry: Option<String>,
    /// Tell clients to connect to this address, if it differs from the one listened on.
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Option<String>,
    /// Also listen on this port for clients outside the nodes' network, and tell them this address.
    #[arg(long, value_name = "HOST:PORT")]
    external: Option<String>,
    /// Name all nodes of the cluster, in the same order on each node: ID=HOST:PORT,ID=HOST:PORT, or host names alone.
    #[arg(long, value_name = "LIST")]
    nodes: Option<String>,
    /// Listen for other nodes on this address, instead of the one in the list of nodes.
    #[arg(long, value_name = "HOST:PORT")]
    peer: Option<String>,
    /// Secure the node with the certificates in this directory, as `highwater certificates` makes it: TLS for clients and between
    /// nodes, logins and ACLs.
    #[arg(long, value_name = "DIR")]
    tls: Option<String>,
    /// Let subscriptions send records to these destinations, as in billing.example:443,10.20.0.0/16:8443,public:443.
    #[arg(long, value_name = "LIST")]
    push_allow: Option<String>,
    /// Let mirrors copy from these brokers and registries, as in *.kafka.example:9092,10.20.0.0/16:*.
    #[arg(long, value_name = "LIST")]
    mirror_allow: Option<String>,
    /// Keep tiered records and backups in this bucket: s3://NAME/PREFIX, az://CONTAINER/PREFIX or file:///PATH. `dev` has a folder by default.
    #[arg(long, value_name = "URL")]
    bucket: Option<String>,
    /// Set the node's id, Kafka's node.id.
    #[arg(long, value_name = "NUMBER", value_parser = node_id)]
    id: Option<i32>,
    /// Set one of Kafka's broker settings, or a key of the configuration file.
    #[arg(short = 'D', value_name = "KEY=VALUE")]
    define: Vec<String>,
    /// Print one line of JSON on standard output once the node is ready, and log as JSON.
    #[arg(long)]
    json: bool,
}

#[derive(Debug, thiserror::Error)]
enum CommandError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Certificates(#[from] CertificatesError),
    #[error(transparent)]
    Start(#[from] StartError),
    #[error(transparent)]
    Stop(#[from] highwater_node::Fatal),
    #[error(transparent)]
    Unwell(#[from] HealthError),
    #[error("-D {0}")]
    Define(String),
    #[error("{0}")]
    Io(#[from] std::io::Error),
    #[error("see the log")]
    Logged,
}

fn main() -> ExitCode {
    highwater_cli::complete_if_asked(Arguments::command);
    let arguments = Arguments::try_parse().unwrap_or_else(|error| explained(error).exit());
    if !matches!(arguments.verb, Verb::Serve(_) | Verb::Dev { .. }) {
        encoding::report_to(|file, name| eprint!("{}", encoding_warning(file, name)));
    }
    let done = match arguments.verb {
        Verb::Serve(arguments) => serve(&arguments, None),
        Verb::Dev { count, node } => serve(&node, Some(count)),
        Verb::Health { may_stop: Some(within), node, .. } => wait_until_may_stop(&node, within),
        Verb::Health { ready, node, .. } => health(&node, if ready { Probe::Ready } else { Probe::Alive }),
        Verb::Inspect(arguments) => return inspect::run(&arguments),
        Verb::RecoverCluster(arguments) => recover_cluster::run(&arguments).map_err(CommandError::from),
        Verb::Certificates(arguments) => certificates::run(&arguments).map_err(CommandError::from),
        Verb::Client(verb) => return run_client(verb),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(CommandError::Logged) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("highwater: {error}");
            if matches!(error, CommandError::Unwell(_)) { UNHEALTHY.into() } else { ExitCode::FAILURE }
        }
    }
}

fn run_client(verb: highwater_cli::Verb) -> ExitCode {
    if cfg!(unoptimized) && matches!(verb, highwater_cli::Verb::Bench(_)) {
        eprintln!(
            "highwater: warning: this command is an unoptimized build, which limits the load; measure with a release build"
        );
    }
    verb.run()
}

/// Improves an error from parsing the command line. If help was requested, builds the full help text, which is too slow
/// to build on every run. If an option precedes the command, adds a tip about where options go.
fn explained(mut error: clap::Error) -> clap::Error {
    if matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand) {
        return highwater_cli::with_help(Arguments::command()).try_get_matches().err().unwrap_or(error);
    }
    let starts_with_option = std::env::args_os().nth(1).is_some_and(|first| first.as_encoded_bytes().starts_with(b"-"));
    if error.kind() == ErrorKind::UnknownArgument && starts_with_option {
        let tip = "options go after the command, as in `highwater topic list -b HOST`";
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

fn health(arguments: &ServeArguments, probe: Probe) -> Result<(), CommandError> {
    let config = Config::resolve(raw_config(arguments)?)?;
    print!("{}", health::check(&config.http, probe)?);
    Ok(())
}

fn wait_until_may_stop(arguments: &ServeArguments, within: Duration) -> Result<(), CommandError> {
    let config = Config::resolve(raw_config(arguments)?)?;
    print!("{}", health::wait_until_may_stop(&config.http, within)?);
    Ok(())
}

/// Runs one node, or several for `dev`. With JSON logs, an error that ends the process is logged as JSON, too.
fn serve(arguments: &ServeArguments, trial: Option<u16>) -> Result<(), CommandError> {
    let mut is_json = arguments.json;
    let done = run(arguments, trial, &mut is_json);
    match &done {
        Ok(()) => {}
        Err(error) if is_json => {
            // If the configuration is invalid, logging has not started yet.
            log_to_stderr("info", true);
            tracing::error!(%error, "exiting because of an error");
        }
        Err(error) => {
            encoding::report_to(|file, name| STDERR.print(encoding_warning(file, name)));
            STDERR.print(format!("highwater: {error}\n"));
        }
    }

    STDOUT.drain();
    STDERR.drain();
    done.map_err(|_| CommandError::Logged)
}

fn run(arguments: &ServeArguments, trial: Option<u16>, is_json: &mut bool) -> Result<(), CommandError> {
    #[cfg(target_os = "linux")]
    highwater_services::base::memory::set_allocator(allocator::set_free_pages);

    highwater_services::base::permissions::restrict_new_files();

    let count = trial.unwrap_or(1);
    let runtimes = (0..count).map(|_| NodeRuntime::new(count)).collect::<Result<Vec<_>, _>>()?;
    runtimes[0].block_on(async {
        // Install the handlers first, so that a signal also stops a long recovery.
        let mut terminate = signal(SignalKind::terminate())?;
        let mut interrupt = signal(SignalKind::interrupt())?;
        let throw_away = if trial.is_some() && arguments.dir.is_none() { Some(tempfile::tempdir()?) } else { None };
        let mut given = raw_config(arguments)?;
        if let Some(dir) = &throw_away {
            given.own.insert("node.dir".to_owned(), dir.path().display().to_string());
            given.own.remove("node.volumes");
        }
        if trial.is_some() {
            given.allow_push_to_loopback();
            given.allow_mirrors_of_loopback();
        }
        let peer_ports = if count > 1 { ReservedPort::for_nodes(count)? } else { Vec::new() };
        let nodes = if count > 1 { given.dev_nodes(&peer_ports)? } else { vec![given] };
        let mut configs = nodes.into_iter().map(Config::resolve).collect::<Result<Vec<_>, _>>()?;
        if let Some(first) = configs.first() {
            *is_json = first.json_logs;
            log_to_stderr(&first.log_level, first.json_logs);
            first.log_warnings();
        }
        configs.iter().try_for_each(Config::check_new_node)?;
        if trial.is_some() {
            configs.iter_mut().for_each(|config| config.use_own_bucket(count > 1));
        }
        let is_for_kafka = configs.iter().any(|config| config.foreign.is_present);
        // Start all nodes at once, because each of them waits for the others.
        let mut peer_ports = peer_ports.into_iter();
        let starts = runtimes
            .iter()
            .zip(configs)
            .map(|(runtime, config)| runtime.run(start_with_peer_port(config, peer_ports.next())));
        let running = tokio::select! {
            running = try_join_all(starts) => running?,
            _ = terminate.recv() => return Ok(()),
            _ = interrupt.recv() => return Ok(()),
        };
        print_banners(&running, arguments.json, *is_json, trial.is_some());
        if is_for_kafka {
            running.iter().for_each(|node| node.banner().print_kafka_started_lines(*is_json));
        }
        let (signalled, stopping) = watch::channel(false);
        let stops = runtimes.iter().zip(running).map(async |(runtime, node)| {
            let mut stopping = stopping.clone();
            tokio::select! {
                _ = stopping.changed() => {}
                () = node.removed() => {}
            }
            runtime.run(node.stop()).await
        });
        // The second signal ends the process at once.
        let signals = async {
            for _ in 0..2 {
                tokio::select! {
                    _ = terminate.recv() => {}
                    _ = interrupt.recv() => {}
                }
                signalled.send_replace(true);
            }
        };
        tokio::select! {
            stopped = try_join_all(stops) => Ok(stopped.map(drop)?),
            () = signals => Ok(()),
        }
    })
}

fn raw_config(arguments: &ServeArguments) -> Result<RawConfig, CommandError> {
    let mut given = RawConfig::default();
    for file in &arguments.config {
        given = given.overridden_by(RawConfig::from_file(file)?);
    }
    let environment = RawConfig::from_environment(variables(), &flag_variables(&Arguments::command()))?;
    let mut flags = RawConfig::default();
    let own = [
        ("node.dir", arguments.dir.as_ref().map(|dir| dir.display().to_string())),
        ("node.kafka", arguments.kafka.clone()),
        ("node.http", arguments.http.clone()),
        ("node.registry", arguments.registry.clone()),
        ("node.advertise", arguments.advertise.clone()),
        ("node.external", arguments.external.clone()),
        ("cluster.nodes", arguments.nodes.clone()),
        ("node.peer", arguments.peer.clone()),
        ("tls.dir", arguments.tls.clone()),
        ("push.allow", arguments.push_allow.clone()),
        ("mirror.allow", arguments.mirror_allow.clone()),
        ("node.id", arguments.id.map(|id| id.to_string())),
        ("log.format", arguments.json.then(|| "json".to_owned())),
    ];
    flags.own.extend(own.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))));
    flags.kafka.extend(arguments.bucket.clone().map(|url| ("remote.bucket".to_owned(), url)));
    for define in &arguments.define {
        let (key, value) = highwater_text::properties::split_argument(define).map_err(CommandError::Define)?;
        flags.define(key, value);
    }
    Ok(given.overridden_by(environment).overridden_by(flags))
}

/// Returns the environment. `std::env::vars` would panic on a variable that is not UTF-8, and print its value.
fn variables() -> impl Iterator<Item = (String, String)> {
    let text = |text: OsString| {
        text.into_string()
            .unwrap_or_else(|text| highwater_text::file::decode(text.as_encoded_bytes()).unwrap_or_default())
    };
    std::env::vars_os().map(move |(name, value)| (text(name), text(value)))
}

/// Returns the environment variables that can replace flags of a command and of its subcommands.
fn flag_variables(command: &clap::Command) -> Vec<String> {
    let own = command.get_arguments().filter_map(|argument| argument.get_env()?.to_str().map(str::to_owned));
    own.chain(command.get_subcommands().flat_map(flag_variables)).collect()
}

/// Prints the nodes' addresses: as JSON to standard output, and as text to standard error unless logs are JSON.
fn print_banners(running: &[Running], json: bool, has_json_logs: bool, is_trial: bool) {
    for banner in running.iter().map(Running::banner) {
        if !has_json_logs {
            STDERR.print(banner.text());
        }
        if json {
            // A script that has read this line finds the log of the start complete.
            STDERR.drain();
            STDOUT.print(format!("{}\n", banner.json()));
        }
    }
    if is_trial
        && !has_json_logs
        && let Some(first) = running.first()
    {
        STDERR.print(first.banner().example_commands());
    }
}

/// Starts logging to standard error and to the events of the nodes, unless logging has started already.
fn log_to_stderr(level: &str, is_json: bool) {
    let filter = log_levels::filter(level);
    let lines = tracing_subscriber::fmt::layer().with_writer(LogWriter);
    let lines = if is_json {
        lines.json().boxed()
    } else {
        let lines = lines.fmt_fields(EscapedFields);
        lines.with_ansi(std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none()).boxed()
    };
    let is_first =
        tracing_subscriber::registry().with(lines.with_filter(filter)).with(events::layer()).try_init().is_ok();
    if is_first {
        std::panic::set_hook(Box::new(move |panic| log_panic(panic, is_json)));
        encoding::report_to(|file, encoding| {
            tracing::warn!(
                file = %file.display(), %encoding,
                "guessed the encoding of a file that is not UTF-8; if the guess is wrong, save the file as UTF-8"
            );
        });
    }
}

/// Returns the line that tells the user of a command which legacy encoding a file was read in.
fn encoding_warning(file: &Path, encoding: &str) -> String {
    let file = escaped(&file.display().to_string());
    format!("highwater: {file} is not UTF-8, and was read as {encoding}: if that is wrong, save it as UTF-8\n")
}

/// Logs a panic. It replaces the default panic hook, which could block forever if nothing reads standard error.
fn log_panic(panic: &PanicHookInfo<'_>, is_json: bool) {
    let backtrace = Backtrace::capture();
    let thread = std::thread::current();
    if is_json {
        tracing::error!(%backtrace, thread = thread.name(), "{panic}");
    } else {
        STDERR.print(format!("thread '{}' {panic}\n", thread.name().unwrap_or_default()));
        if backtrace.status() == BacktraceStatus::Captured {
            STDERR.print(format!("{backtrace}\n"));
        }
    }
    // The process may end next.
    STDERR.drain();
}
