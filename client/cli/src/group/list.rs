//! `group list`: lists groups and their states.

use highwater_client::admin::GroupListing;
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Kafka's states and types of groups. Other brokers may have more, so another name is no error.
const STATES: [&str; 8] =
    ["Stable", "Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady", "Dead"];
const TYPES: [&str; 4] = ["classic", "consumer", "share", "streams"];

/// Arguments of `group list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    connect: Connect,
    /// Show only groups in this state: stable, empty, …
    #[arg(long)]
    state: Option<String>,
    /// Show only groups of this type: classic, consumer or share.
    #[arg(long = "type", value_name = "TYPE")]
    kind: Option<String>,
    /// Print JSON, one object per group.
    #[arg(long)]
    json: bool,
}

/// A group in `group list --json`.
#[derive(Serialize)]
struct ListedGroup<'a> {
    group: &'a str,
    state: &'a str,
    r#type: &'a str,
    protocol_type: &'a str,
}

/// Runs `group list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    warn_if_unknown("--state", arguments.state.as_deref(), &STATES);
    warn_if_unknown("--type", arguments.kind.as_deref(), &TYPES);

    let matches =
        |wanted: &Option<String>, own: &str| wanted.as_ref().is_none_or(|filter| filter.eq_ignore_ascii_case(own));
    let mut groups = super::list_live(&arguments.connect.client().await?.admin()).await?;
    groups.retain(|group| matches(&arguments.state, group.state.name()) && matches(&arguments.kind, group.kind.name()));
    if arguments.json {
        return groups.iter().try_for_each(|GroupListing { group, state, kind, protocol_type, .. }| {
            output::object(&ListedGroup { group, state: state.name(), r#type: kind.name(), protocol_type })
        });
    }
    let rows: Vec<_> = groups
        .into_iter()
        .map(|group| vec![group.group, group.state.to_string(), group.kind.to_string(), group.protocol_type])
        .collect();
    output::table(&["GROUP", "STATE", "TYPE", "PROTOCOL"], &rows)
}

fn warn_if_unknown(flag: &str, value: Option<&str>, known: &[&str]) {
    if let Some(value) = value.filter(|value| !known.iter().any(|name| name.eq_ignore_ascii_case(value))) {
        eprintln!("highwater: {flag} {value:?} is unknown: use one of {}", known.join(", "));
    }
}
