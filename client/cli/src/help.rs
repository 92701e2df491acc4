//! The layout of `--help`: commands are grouped by purpose, and everyday commands have examples.

use std::fmt::Write;

use clap::Command;
use clap::builder::StyledStr;

use crate::connect;

/// The headings of `highwater --help`, each with its commands.
const GROUPS: &[(&str, &[&str])] = &[
    ("Topics and records", &["topic", "topics", "produce", "consume", "get", "group", "schema", "txn"]),
    ("Pipelines", &["subscription", "dead-letter", "archive", "sql"]),
    ("Run a node", &["dev", "serve", "health", "generate"]),
    ("Operate a cluster", &["cluster", "top", "partition", "apply", "export", "doctor", "bench"]),
    ("Security", &["certificates", "user", "user-group", "acl", "quota", "limit", "login", "logout", "whoami"]),
    ("Backup, migration and recovery", &["backup", "restore", "mirror", "inspect", "recover-cluster"]),
    ("Other", &["completion", "version"]),
];

/// Commands with the arguments of their examples. Commands with longer explanations have them beside their arguments.
const EXAMPLES: &[(&str, &[&str])] = &[
    ("dev", &["", "-n 3"]),
    ("serve", &["--dir data", "--id 1 --nodes 1=hw-1:9093,2=hw-2:9093,3=hw-3:9093 --kafka 0.0.0.0:9092"]),
    ("certificates", &["tls --nodes hw-1,hw-2,hw-3", "tls --renew"]),
    ("topic list", &["", "-b hw-1:9092 --json"]),
    ("topic describe", &["orders", "orders --configs"]),
    ("topic create", &["orders -p 12 -r 3 -c retention.ms=7d", "customers -c cleanup.policy=compact"]),
    ("topic alter", &["orders --set retention.ms=30d", "orders --unset retention.ms", "orders --partitions 24"]),
    ("topic add-partitions", &["orders --to 24"]),
    ("topic delete", &["orders"]),
    ("topic trim", &["orders --offset @-30d", "orders --offset end"]),
    ("topic offsets", &["orders", "orders --at @-1h"]),
    ("topic hot", &["orders", "orders --last 1h --sample 200000"]),
    ("group list", &[""]),
    ("group describe", &["billing"]),
    ("group lag", &["", "billing --watch"]),
    ("group reset", &["billing -t orders --to start --dry-run", "billing --all-topics --to @-1h"]),
    ("group delete", &["billing"]),
    ("dead-letter list", &["workers"]),
    ("user create", &["billing", "billing --show java"]),
    ("user password", &["billing --keep-old 7d", "billing --disconnect"]),
    ("user rotation list", &["", "billing"]),
    ("user rotation finish", &["billing"]),
    ("acl allow", &["shop produce topic:orders", "billing consume topic:orders group:billing"]),
    ("quota set", &["user:shop produce=10MiB"]),
    ("cluster health", &["", "--wait 60s"]),
    ("cluster config", &["", "--set log.retention.ms=3d"]),
    ("top", &["", "-t orders", "--of-user billing --json"]),
    ("cluster drain", &["2 --wait"]),
    ("cluster undrain", &["2 --wait"]),
    ("cluster add", &["4=hw-4:9093 --wait"]),
    ("cluster balance", &["--dry-run", "--wait"]),
    ("cluster remove", &["4 --wait"]),
    ("partition move", &["orders 0 --to 2,3,4 --wait"]),
    ("apply", &["cluster.toml --dry-run", "teams/ --prune topics,acls", "teams/ --check"]),
    ("export", &["> cluster.toml"]),
    ("backup now", &[""]),
    ("backup list", &[""]),
    ("doctor", &["-b hw-1:9092", "-t orders -g billing"]),
    ("completion", &["bash > ~/.local/share/bash-completion/completions/highwater"]),
];

/// Adds the groups and the examples to the help of the whole program.
pub fn with_help(mut program: Command) -> Command {
    for (path, examples) in EXAMPLES {
        let mut text = "Examples:".to_owned();
        for arguments in *examples {
            text += format!("\n  highwater {path} {arguments}").trim_end();
        }
        add_examples(&mut program, path, text);
    }

    let template = template(&program);
    laid_out(program).help_template(template)
}

fn laid_out(command: Command) -> Command {
    with_whole_examples(with_connection_last(command)).mut_subcommands(laid_out)
}

/// Moves a command's examples from its after-help into its help template, which clap does not wrap. A wrapped example
/// could not be copied into a shell.
fn with_whole_examples(command: Command) -> Command {
    let text = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    let Some(last_indented) = lines.iter().rposition(|line| line.starts_with("  ")) else { return command };
    let (examples, prose) = lines.split_at(last_indented + 1);

    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n{all-args}\n\n".to_owned();
    template += &examples.join("\n");
    if !prose.is_empty() {
        template += "{after-help}";
    }
    command.help_template(template).after_help(prose.join(" ").trim().to_owned())
}

/// Moves the connection flags to the end of a command's help. This works because clap orders headings by their first
/// flag, and `mut_arg` moves a flag to the end.
fn with_connection_last(mut command: Command) -> Command {
    let flags = command.get_arguments().filter(|flag| flag.get_help_heading() == Some(connect::HEADING));
    let ids: Vec<_> = flags.map(|flag| flag.get_id().clone()).collect();
    for id in ids {
        command = command.mut_arg(id, |flag| flag);
    }
    command
}

fn add_examples(program: &mut Command, path: &str, text: String) {
    let mut command = program;
    for name in path.split(' ') {
        command = command.find_subcommand_mut(name).expect("each example has a command");
    }
    *command = std::mem::take(command).after_help(text);
}

/// Builds the top-level help template, with the commands grouped under headings. clap has no headings for subcommands,
/// so each group is rendered as a program of its own, which also wraps its lines.
fn template(program: &Command) -> StyledStr {
    let header = program.get_styles().get_header();
    let mut text = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    for (heading, names) in GROUPS {
        let mut group = Command::new("group").disable_help_subcommand(true).help_template("{subcommands}");
        for name in *names {
            let about = program.find_subcommand(name).and_then(Command::get_about).cloned();
            group = group.subcommand(Command::new(name).about(about.unwrap_or_default()));
        }
        let lines = group.render_help().ansi().to_string();
        writeln!(text, "\n{header}{heading}:{header:#}\n  {}", lines.trim()).expect("a string grows");
    }
    text += &format!(
        "\n{header}Options:{header:#}\n{{options}}\n\nRun `highwater COMMAND --help` for its flags and examples."
    );
    text.into()
}
