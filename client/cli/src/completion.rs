//! Completion in a shell. `highwater completion` prints a script that calls this program for the candidates, so it can also
//! complete the names of topics, groups and settings from the cluster.

use std::ffi::OsStr;
use std::time::Duration;

use clap::{Arg, Command, FromArgMatches};
use clap_complete::env::Shells;
use clap_complete::{ArgValueCompleter, CompleteEnv, CompletionCandidate};
use highwater_client::admin::{Admin, ConfigResource};

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{block_on, output};

/// The script sets this variable to the name of its shell.
const VARIABLE: &str = "HIGHWATER_COMPLETE";
/// How long a key press may wait for the cluster.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Arguments of `completion`.
#[derive(clap::Args, Clone, Copy, Debug)]
pub struct CompletionArguments {
    /// Print the script for this shell.
    shell: clap_complete::Shell,
}

/// The kind of names that shell completion fetches from the cluster.
#[derive(Clone, Copy)]
enum Names {
    Topics,
    Groups,
    TopicSettings,
    NodeSettings,
}

/// Runs `completion`.
pub(crate) fn run(arguments: CompletionArguments) -> Result<(), Failure> {
    let shells = Shells::builtins();
    let shell = shells.completer(&arguments.shell.to_string());
    let shell = shell.ok_or_else(|| Failure::Usage(format!("there is no completion for {}", arguments.shell)))?;
    let mut script = Vec::new();
    shell.write_registration(VARIABLE, "highwater", "highwater", "highwater", &mut script)?;
    output::write(&script)
}

/// Prints the candidates and ends the process, if the script has started it. Call it before any thread starts.
pub fn complete_if_asked(program: fn() -> Command) {
    CompleteEnv::with_factory(|| with_completers(program(), "", program)).var(VARIABLE).complete();
}

/// Adds completers that fetch names from the cluster to the arguments of a command and its subcommands. `verb` is the
/// first word of the command, or empty for the program itself.
fn with_completers(command: Command, verb: &str, program: fn() -> Command) -> Command {
    let command = command.mut_args(|argument| {
        let Some(names) = Names::of(verb, &argument) else { return argument };
        let suffix = if value_name(&argument) == "KEY=VALUE" { "=" } else { "" };
        argument.add(ArgValueCompleter::new(move |typed: &OsStr| candidates(program(), names, typed, suffix)))
    });
    command.mut_subcommands(|inner| {
        let verb = if verb.is_empty() { inner.get_name() } else { verb }.to_owned();
        with_completers(inner, &verb, program)
    })
}

fn value_name(argument: &Arg) -> &str {
    argument.get_value_names().and_then(<[_]>::first).map_or("", |name| name.as_str())
}

/// Fetches the names that begin with `typed` from the cluster. If the cluster does not answer, returns no candidates
/// and prints nothing.
fn candidates(program: Command, names: Names, typed: &OsStr, suffix: &str) -> Vec<CompletionCandidate> {
    let Some(connect) = typed_connection(program).filter(|connect| !connect.needs_prompt()) else { return Vec::new() };
    let ask = async { names.list(&connect.client().await?.admin()).await };
    let known = block_on(async { tokio::time::timeout(TIMEOUT, ask).await.unwrap_or(Ok(Vec::new())) });

    let typed = typed.to_string_lossy();
    let mut known = known.unwrap_or_default();
    known.retain(|name| name.starts_with(&*typed) && is_plain_word(name));
    known.sort_unstable();
    known.into_iter().map(|name| CompletionCandidate::new(name + suffix)).collect()
}

/// Reads the connection flags from the command line that is being typed.
fn typed_connection(program: Command) -> Option<Connect> {
    let words = std::env::args_os().skip_while(|word| word != "--").skip(1);
    // The line is not complete yet.
    let matches = program.ignore_errors(true).try_get_matches_from(words).ok()?;
    let mut matches = &matches;
    while let Some((_, inner)) = matches.subcommand() {
        matches = inner;
    }
    matches.try_contains_id("bootstrap").ok()?;
    Connect::from_arg_matches(matches).ok()
}

/// Whether a name is safe to insert into a command line unquoted. Bash inserts completions without quotes, and any
/// client can choose the id of a group.
fn is_plain_word(name: &str) -> bool {
    !name.starts_with('-') && name.chars().all(|letter| letter.is_alphanumeric() || "._-+/@".contains(letter))
}

impl Names {
    fn of(verb: &str, argument: &Arg) -> Option<Self> {
        let is_setting =
            ["set", "unset", "config", "append", "subtract"].contains(&argument.get_long().unwrap_or_default());
        match (verb, value_name(argument)) {
            (_, "TOPIC") => Some(Self::Topics),
            ("group" | "consume" | "dead-letter" | "doctor", "GROUP") => Some(Self::Groups),
            ("topic", "KEY" | "KEY=VALUE") if is_setting => Some(Self::TopicSettings),
            ("cluster", "KEY" | "KEY=VALUE") if is_setting => Some(Self::NodeSettings),
            _ => None,
        }
    }

    async fn list(self, admin: &Admin) -> Result<Vec<String>, Failure> {
        let settings = match self {
            Self::Topics => {
                let topics = admin.list_topics().await?.into_iter().filter(|topic| !topic.is_internal);
                return Ok(topics.map(|topic| topic.name).collect());
            }
            Self::Groups => return Ok(admin.list_groups().await?.into_iter().map(|listing| listing.group).collect()),
            // This only validates a request, and creates nothing.
            Self::TopicSettings => admin.settings_of_new_topic("highwater-completion").await?,
            Self::NodeSettings => {
                let Some(broker) = admin.describe_cluster().await?.brokers.pop() else { return Ok(Vec::new()) };
                admin.describe_configs(&ConfigResource::Broker(broker.id), None, false).await?
            }
        };
        Ok(settings.into_iter().filter(|setting| !setting.is_read_only).map(|setting| setting.name).collect())
    }
}
