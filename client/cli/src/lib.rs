//! The client commands of `highwater`. Commands that need a data directory, such as `serve`, are in the binary.

#![forbid(unsafe_code)]

/// Replaces the standard macro in this crate, so that no message has a control character other than the line feed.
macro_rules! eprintln {
    ($($part:tt)*) => {
        std::eprintln!("{}", $crate::output::escaped_lines(&format!($($part)*)))
    };
}

mod acl;
#[cfg(test)]
mod any_record;
mod apply;
#[cfg(feature = "archive")]
mod archive;
mod backup;
mod bench;
mod change;
mod client_properties;
mod cluster;
mod completion;
mod confirm;
mod connect;
mod consume;
mod dead_letter;
mod decoding;
mod doctor;
mod failure;
mod format;
mod generate;
mod get;
mod group;
mod help;
mod input;
mod kinds;
mod kubernetes;
mod limit;
mod login;
mod mirror;
mod misspelling;
mod names;
mod output;
mod partition;
mod password;
mod platform;
mod produce;
mod progress;
mod quota;
mod racks;
mod registry;
mod restore;
mod saved_login;
mod schema;
mod settings;
mod signals;
#[cfg(feature = "archive")]
mod sql;
mod subscription;
mod top;
mod topic;
mod topic_codecs;
mod txn;
#[cfg(not(feature = "archive"))]
mod unbuilt;
mod user;
mod user_group;
mod version;
mod whoami;

use std::future::Future;
use std::process::ExitCode;

pub use completion::complete_if_asked;
use failure::Failure;
pub use help::with_help;

/// Threads for the client's tasks. The main thread reads and writes files.
const WORKERS: usize = 2;

/// A command.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Verb {
    /// List, show, create, change, copy and delete topics.
    #[command(subcommand)]
    Topic(topic::Topic),
    /// List topics (short for `topic list`).
    Topics(topic::ListArguments),
    /// Send records from lines, JSON objects, whole files or any text format.
    Produce(Box<produce::ProduceArguments>),
    /// Print records.
    Consume(Box<consume::ConsumeArguments>),
    /// Print the newest record of a key or its history, or say why there is none.
    Get(Box<get::GetArguments>),
    /// List consumer groups and share groups, show their lag, change, reset and delete them.
    #[command(subcommand)]
    Group(group::Group),
    /// Create, show, pause, replay and delete subscriptions, which push records to HTTP endpoints.
    #[command(subcommand, alias = "subscriptions")]
    Subscription(Box<subscription::Subscription>),
    /// List the records that a share group or subscription has failed on, and send them again.
    #[command(subcommand, aliases = ["dead-letters", "dlq"])]
    DeadLetter(dead_letter::DeadLetter),
    /// List, show, register, check and delete schemas, and move them between registries.
    #[command(subcommand, alias = "schemas")]
    Schema(Box<schema::SchemaVerb>),
    /// Write a topic to an Iceberg table of Parquet files, each record exactly once.
    #[cfg(feature = "archive")]
    Archive(Box<archive::ArchiveArguments>),
    /// Write a topic to an Iceberg table (not in this build).
    #[cfg(not(feature = "archive"))]
    Archive(unbuilt::Arguments),
    /// Query a topic and its archive with SQL, in DuckDB.
    #[cfg(feature = "archive")]
    Sql(Box<sql::SqlArguments>),
    /// Query a topic with SQL (not in this build).
    #[cfg(not(feature = "archive"))]
    Sql(unbuilt::Arguments),
    /// List, show and abort transactions.
    #[command(subcommand, aliases = ["transaction", "transactions"])]
    Txn(txn::Txn),
    /// List, create, import and delete users, and change their passwords.
    #[command(subcommand)]
    User(user::User),
    /// List groups of users, and add and remove their members.
    #[command(subcommand, alias = "user-groups")]
    UserGroup(user_group::UserGroupVerb),
    /// Log in by single sign-on, for all later commands to this cluster.
    Login(login::LoginArguments),
    /// End the login of `highwater login`.
    Logout(login::LogoutArguments),
    /// Show who you are at the cluster, your groups and your permissions.
    Whoami(whoami::WhoamiArguments),
    /// List, add, remove and check ACLs.
    #[command(subcommand)]
    Acl(acl::AclVerb),
    /// Show the nodes, settings and health of a cluster.
    #[command(subcommand)]
    Cluster(cluster::Cluster),
    /// Show the busiest clients, topics and partitions, and which clients are rejected or throttled.
    Top(top::TopArguments),
    /// List partitions, move them, and change their leaders.
    #[command(subcommand)]
    Partition(partition::Partition),
    /// List, set and remove quotas.
    #[command(subcommand)]
    Quota(quota::QuotaCommand),
    /// List, set and remove the limits for a prefix of names: disk, partitions, schemas and topic settings.
    #[command(subcommand)]
    Limit(limit::LimitCommand),
    /// Apply topics, settings, users, ACLs, quotas, limits, subscriptions and schemas from TOML files, and show the difference first.
    Apply(apply::ApplyArguments),
    /// Print the topics, settings, users, ACLs, quotas, limits, subscriptions and schemas of a cluster, as a file for `apply`.
    Export(apply::ExportArguments),
    /// Make, list, verify and delete the backups in the cluster's bucket.
    #[command(subcommand)]
    Backup(backup::Backup),
    /// Restore a whole cluster or one topic from its backup.
    Restore(restore::RestoreArguments),
    /// Copy a running Kafka or Highwater cluster into this one with the same offsets, to move in or to keep a standby.
    #[command(subcommand, alias = "mirrors")]
    Mirror(Box<mirror::Mirror>),
    /// Find out why a client on this host cannot connect or consume; the exit status is 4 if there are problems.
    Doctor(doctor::DoctorArguments),
    /// Print files for Kubernetes, systemd, Docker Compose, Prometheus and Grafana.
    #[command(subcommand)]
    Generate(generate::Generate),
    /// Run a step of the Helm chart, inside a pod.
    #[command(subcommand, hide = true)]
    Kubernetes(kubernetes::ChartStep),
    /// Measure the performance of a cluster.
    #[command(subcommand)]
    Bench(bench::Bench),
    /// Print a completion script for a shell.
    Completion(completion::CompletionArguments),
    /// Print the version.
    Version(version::VersionArguments),
}

impl Verb {
    /// Runs the command and returns its exit status.
    pub fn run(self) -> ExitCode {
        let named = misspelling::Named::of(&self);
        match self.execute() {
            Ok(()) => ExitCode::SUCCESS,
            Err(mut failed) => {
                if let Some(named) = named {
                    failed = named.explain(failed);
                }
                if !matches!(failed, Failure::OutputClosed) {
                    eprintln!("highwater: {failed}");
                }
                failed.code()
            }
        }
    }

    fn execute(self) -> Result<(), Failure> {
        match self {
            Self::Topic(topic) => block_on(topic::run(topic)),
            Self::Topics(arguments) => block_on(topic::list(arguments)),
            Self::Produce(arguments) => block_on(produce::run(*arguments)),
            Self::Consume(arguments) => block_on(consume::run(*arguments)),
            Self::Get(arguments) => block_on(get::run(*arguments)),
            Self::Group(group) => block_on(group::run(group)),
            Self::Subscription(command) => block_on(subscription::run(*command)),
            Self::DeadLetter(command) => block_on(dead_letter::run(command)),
            Self::Schema(command) => block_on(schema::run(*command)),
            #[cfg(feature = "archive")]
            Self::Archive(arguments) => block_on(archive::run(*arguments)),
            #[cfg(feature = "archive")]
            Self::Sql(arguments) => block_on(sql::run(*arguments)),
            #[cfg(not(feature = "archive"))]
            Self::Archive(_) | Self::Sql(_) => Err(unbuilt::failure()),
            Self::Txn(txn) => block_on(txn::run(txn)),
            Self::User(user) => block_on(user::run(user)),
            Self::UserGroup(command) => block_on(user_group::run(command)),
            Self::Login(arguments) => block_on(login::log_in(arguments)),
            Self::Logout(arguments) => block_on(login::log_out(arguments)),
            Self::Whoami(arguments) => block_on(whoami::run(arguments)),
            Self::Acl(acl) => block_on(acl::run(acl)),
            Self::Cluster(cluster) => block_on(cluster::run(cluster)),
            Self::Top(arguments) => block_on(top::run(arguments)),
            Self::Partition(partition) => block_on(partition::run(partition)),
            Self::Quota(quota) => block_on(quota::run(quota)),
            Self::Limit(limit) => block_on(limit::run(limit)),
            Self::Apply(arguments) => block_on(apply::run(arguments)),
            Self::Export(arguments) => block_on(apply::export(arguments)),
            Self::Backup(command) => block_on(backup::run(command)),
            Self::Restore(arguments) => block_on(restore::run(arguments)),
            Self::Mirror(command) => block_on(mirror::run(*command)),
            Self::Doctor(arguments) => block_on(doctor::run(arguments)),
            Self::Generate(generate) => generate::run(generate),
            Self::Kubernetes(step) => block_on(kubernetes::run(step)),
            Self::Bench(bench) => bench::run(&bench),
            Self::Completion(arguments) => completion::run(arguments),
            Self::Version(arguments) => version::run(arguments),
        }
    }
}

/// Runs a command that talks to a cluster.
pub(crate) fn block_on<T>(command: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(WORKERS).enable_all().build()?;
    let result = runtime.block_on(command);
    // Does not wait for threads that still look up a host name.
    runtime.shutdown_background();
    result
}

/// Milliseconds since the epoch.
pub(crate) fn now_ms() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use clap::{Arg, Command, Subcommand};

    use super::Verb;

    /// Checks what each argument of a command says about the value `x`, and then those of its subcommands.
    fn check_errors(root: &Command, path: &[String], command: &Command) {
        let name = |argument: &Arg| argument.get_long().map(|long| format!("--{long}"));
        for argument in command.get_arguments().filter(|argument| argument.get_action().takes_values()) {
            let given = path.iter().cloned().chain(name(argument)).chain(["x".to_owned()]);
            let Err(error) = root.clone().try_get_matches_from(given) else { continue };
            let error = error.to_string();
            for rust in ["digit found", " is not in "] {
                assert!(!error.contains(rust), "{path:?} {argument}: {error}");
            }
        }
        for verb in command.get_subcommands() {
            check_errors(root, &[path, &[verb.get_name().to_owned()]].concat(), verb);
        }
    }

    /// Wrong numbers were answered with "invalid digit found in string" and "0 is not in 1..=2147483647".
    #[test]
    fn errors_do_not_use_words_of_rust() {
        let root = Verb::augment_subcommands(Command::new("highwater"));
        check_errors(&root, &["highwater".to_owned()], &root);
    }
}
