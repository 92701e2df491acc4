//! `cluster events`: shows what happened in a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::admin::{Event, EventLevel, EventQuery};
use highwater_common::json::sorted;
use highwater_common::json::status::EventStatus;
use highwater_common::{position, units, wording};
use jiff::Timestamp;
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{now_ms, output};

/// How many events are shown without `-n` and `--since`.
const NEWEST: usize = 50;
/// How often `--follow` asks for new events.
const INTERVAL: Duration = Duration::from_millis(500);

/// Arguments of `cluster events`.
#[derive(clap::Args, Clone, Debug)]
pub struct EventsArguments {
    #[command(flatten)]
    connect: Connect,
    /// Show the events since this time, as in 2h or 2026-03-01T12:00:00Z.
    #[arg(long, value_name = "TIME", value_parser = since, allow_hyphen_values = true)]
    since: Option<i64>,
    /// Show only the events that these nodes logged (default: all).
    #[arg(long, value_name = "ID", value_delimiter = ',', value_parser = units::number::<i32>(0))]
    node: Vec<i32>,
    /// Show only events that are at least this serious: info, warn or error.
    #[arg(long, value_parser = level, default_value = "info")]
    level: EventLevel,
    /// Show at most this many of the newest events (default: 50, or all with --since).
    #[arg(short = 'n', long, value_name = "COUNT", value_parser = units::number::<usize>(0))]
    num: Option<usize>,
    /// Keep running, and print new events.
    #[arg(short, long)]
    follow: bool,
    /// Print JSON, one object per event.
    #[arg(long)]
    json: bool,
}

/// Runs `cluster events`.
pub(super) async fn run(arguments: EventsArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let query = EventQuery::default().nodes(arguments.node).level(arguments.level);
    let limit = arguments.num.unwrap_or(if arguments.since.is_some() { usize::MAX } else { NEWEST });
    let mut found = admin.events(&query.since_ms(arguments.since.unwrap_or(0)).limit(limit)).await?;
    let mut reported = BTreeSet::new();
    loop {
        for event in &found.events {
            output::line(&if arguments.json { sorted(&object(event)).to_string() } else { line(event) })?;
        }
        for (node, error) in found.unanswered.iter().filter(|(node, _)| !reported.contains(*node)) {
            eprintln!("the events of node {node} are missing: {error}");
        }
        reported = found.unanswered.keys().copied().collect();
        if !arguments.follow {
            let is_unknown = found.answered.is_empty();
            return if is_unknown { Err(Failure::error("no node sent its events")) } else { Ok(()) };
        }
        found = loop {
            tokio::time::sleep(INTERVAL).await;
            if output::is_closed() {
                return Ok(());
            }
            match admin.events(&found.next).await {
                // All nodes may be restarting. The client has logged that it lost them.
                Err(error) if error.is_retriable() => {}
                next => break next?,
            }
        };
    }
}

fn since(text: &str) -> Result<i64, String> {
    let text = text.trim().trim_start_matches('@');
    let time = if units::span(text).is_ok() { format!("-{text}") } else { text.to_owned() };
    position::instant(&time, now_ms())
        .map_err(|_| "write how long ago, as in 30m or 2d, or a time, as in 2026-03-01T12:00:00Z".to_owned())
}

fn level(text: &str) -> Result<EventLevel, String> {
    EventLevel::from_name(text).ok_or_else(|| "write info, warn or error".to_owned())
}

fn time(event: &Event) -> String {
    Timestamp::from_millisecond(event.timestamp_ms).map_or_else(|_| "-".to_owned(), |time| format!("{time:.3}"))
}

/// Formats an event like a line of the log. A value is quoted unless it is one word, so none can pose as another field.
fn line(event: &Event) -> String {
    let mut fields = String::new();
    for (name, value) in &event.fields {
        let quoted = format!("{value:?}");
        let is_word = !value.is_empty() && !value.contains([' ', '=']) && quoted.len() == value.len() + 2;
        fields += &format!(" {name}={}", if is_word { value } else { &quoted });
    }

    let nodes = format!("node {}", wording::ranges(&event.nodes));
    output::escaped(&format!("{}  {:<5}  {nodes:<8}  {}{fields}", time(event), event.level.name(), event.message))
}

/// An event in `cluster events --json`.
#[derive(Serialize)]
struct EventObject {
    time: String,
    timestamp: i64,
    #[serde(flatten)]
    status: EventStatus,
    fields: BTreeMap<String, String>,
}

fn object(event: &Event) -> EventObject {
    let fields = event.fields.iter().cloned().collect();
    EventObject { time: time(event), timestamp: event.timestamp_ms, status: event.into(), fields }
}
