//! `top`: shows who is doing what in a cluster.

use std::time::Duration;

use highwater_client::admin::{
    Activity, ActivityQuery, ClientActivity, ClientIdentity, ClientProblem, PartitionActivity, ProblemCause,
    RecentUsage,
};
use highwater_common::json::status::{ActivityStatus, missing_activity};
use highwater_common::units;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{now_ms, output};

/// How often the view is refreshed in a terminal.
const INTERVAL: Duration = Duration::from_secs(2);
/// How many rows each table has without `-n`, if the view is printed once.
const ROWS: usize = 20;
/// The lines of a terminal that are no rows: the title, headers, gaps and the sum of other clients.
const FRAME_LINES: usize = 13;
/// The fewest rows that a table has in a small terminal.
const LEAST_ROWS: usize = 2;
/// Moves the cursor to the top left corner, and clears the screen.
const CLEAR_SCREEN: &[u8] = b"\x1b[H\x1b[J";
/// How many characters of a user's name or a client id a table shows.
const NAME_CHARACTERS: usize = 48;

const CLIENT_COLUMNS: [&str; 3] = ["USER", "CLIENT ID", "ADDRESS"];
const USAGE_COLUMNS: [&str; 6] = ["IN/S", "OUT/S", "REQUESTS/S", "5 MIN", "ERRORS", "THROTTLED"];

/// Arguments of `top`.
#[derive(clap::Args, Clone, Debug)]
pub struct TopArguments {
    #[command(flatten)]
    connect: Connect,
    /// Show only who writes and reads this topic.
    #[arg(short, long)]
    topic: Option<String>,
    /// Show only the clients of this user.
    #[arg(long, value_name = "USER")]
    of_user: Option<String>,
    /// Show at most this many rows in each table (default: 20, or what fits the terminal).
    #[arg(short = 'n', long, value_name = "COUNT", value_parser = units::number::<usize>(1))]
    num: Option<usize>,
    /// Print the view once, even in a terminal.
    #[arg(long)]
    once: bool,
    /// Print one JSON object.
    #[arg(long)]
    json: bool,
}

/// Runs `top`.
pub(crate) async fn run(arguments: TopArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let mut query = ActivityQuery::default();
    if let Some(topic) = &arguments.topic {
        query = query.topic(topic);
    }
    if let Some(user) = &arguments.of_user {
        query = query.user(user.strip_prefix("User:").unwrap_or(user));
    }

    let mut activity = admin.activity(&query).await?;
    if arguments.json || arguments.once || !output::is_terminal() {
        activity.truncate(arguments.num.unwrap_or(ROWS));
        if arguments.json {
            return output::object(&ActivityStatus::from(&activity));
        }
        for sentence in missing_activity(&activity) {
            eprintln!("{sentence}");
        }
        if let Some(user) = &arguments.of_user
            && activity.clients.is_empty()
        {
            eprintln!("no client of the user {} has been active in the last five minutes", output::escaped(user));
        }
        return output::line(&tables(&activity));
    }

    loop {
        let missing = missing_activity(&activity);
        activity.truncate(arguments.num.unwrap_or_else(|| fitting_rows(missing.len())));
        output::write(CLEAR_SCREEN)?;
        output::line(&format!("{}  Rates cover the last 20 s, totals 5 min. Ctrl-C quits.", output::time(now_ms())))?;
        for sentence in missing {
            output::line(&sentence)?;
        }
        output::line(&format!("\n{}", tables(&activity)))?;

        activity = loop {
            tokio::time::sleep(INTERVAL).await;
            match admin.activity(&query).await {
                // All nodes may be restarting.
                Err(error) if error.is_retriable() => eprintln!("this view is out of date: {error}"),
                next => break next?,
            }
        };
    }
}

/// Returns how many rows each of the four tables may have, so that they fit the terminal with some more lines.
fn fitting_rows(more_lines: usize) -> usize {
    let height = rustix::termios::tcgetwinsize(std::io::stdout()).map_or(0, |size| usize::from(size.ws_row));
    if height == 0 { ROWS } else { (height.saturating_sub(FRAME_LINES + more_lines) / 4).max(LEAST_ROWS) }
}

/// Formats the tables. That of the clients is always there, the others only if they have rows.
fn tables(activity: &Activity) -> String {
    let mut clients: Vec<Vec<String>> = activity.clients.iter().map(client_row).collect();
    if activity.other_clients != RecentUsage::default() {
        let names = ["(others)", "-", "-", "-", "-"].map(str::to_owned);
        clients.push(with_usage(names.into(), &activity.other_clients));
    }
    let columns = [CLIENT_COLUMNS.as_slice(), &["LIBRARY", "MAIN TOPIC"], &USAGE_COLUMNS].concat();
    let mut tables = vec![output::columns(&columns, &clients)];

    if !activity.problems.is_empty() {
        let rows: Vec<Vec<String>> = activity.problems.iter().map(problem_row).collect();
        let columns = [CLIENT_COLUMNS.as_slice(), &["PROBLEM", "REQUEST", "TOPIC", "TOTAL", "LAST"]].concat();
        tables.push(output::columns(&columns, &rows));
    }
    if !activity.topics.is_empty() {
        let rows: Vec<Vec<String>> =
            activity.topics.iter().map(|row| with_usage(vec![row.topic.clone()], &row.usage)).collect();
        tables.push(output::columns(&[["TOPIC"].as_slice(), &USAGE_COLUMNS].concat(), &rows));
    }
    if !activity.partitions.is_empty() {
        let mut rows = Vec::new();
        for PartitionActivity { topic, partition, usage, .. } in &activity.partitions {
            let mut row = with_usage(vec![topic.clone(), partition.to_string()], usage);
            // Quotas throttle clients, not partitions.
            row.pop();
            rows.push(row);
        }
        let mut columns = [["TOPIC", "PARTITION"].as_slice(), &USAGE_COLUMNS].concat();
        columns.pop();
        tables.push(output::columns(&columns, &rows));
    }
    tables.join("\n\n")
}

fn client_row(activity: &ClientActivity) -> Vec<String> {
    let mut cells = client_cells(&activity.client);
    cells.push(name_cell(activity.software.as_deref().unwrap_or_default()));
    cells.push(activity.topic.clone().unwrap_or_else(|| "-".to_owned()));
    with_usage(cells, &activity.usage)
}

fn problem_row(problem: &ClientProblem) -> Vec<String> {
    let mut cells = client_cells(&problem.client);
    cells.extend(match &problem.cause {
        ProblemCause::Error { api, code, topic } => {
            let topic = topic.clone().unwrap_or_else(|| "-".to_owned());
            let name = if problem.is_lasting { code.name().to_owned() } else { format!("{} (routine)", code.name()) };
            [name, api.clone(), topic, problem.count.to_string()]
        }
        ProblemCause::Quota(quota) => {
            [format!("throttled by {quota}"), "-".to_owned(), "-".to_owned(), seconds(problem.throttled_ms)]
        }
    });
    cells.push(format!("{} ago", units::human_duration(Duration::from_millis(problem.idle_ms.unsigned_abs()))));
    cells
}

fn client_cells(client: &ClientIdentity) -> Vec<String> {
    vec![name_cell(&client.user), name_cell(&client.client_id), client.address.clone()]
}

fn name_cell(name: &str) -> String {
    if name.is_empty() { "-".to_owned() } else { output::shortened(name, NAME_CHARACTERS) }
}

/// Appends the cells of [`USAGE_COLUMNS`] to a row.
fn with_usage(mut cells: Vec<String>, usage: &RecentUsage) -> Vec<String> {
    cells.extend([
        units::human_size(usage.bytes_in_per_second.round() as i64),
        units::human_size(usage.bytes_out_per_second.round() as i64),
        format!("{:.1}", usage.requests_per_second),
        units::human_size(usage.bytes_in + usage.bytes_out),
        usage.errors.to_string(),
        if usage.throttled_ms == 0 { "-".to_owned() } else { seconds(usage.throttled_ms) },
    ]);
    cells
}

fn seconds(ms: i64) -> String {
    format!("{:.1} s", ms as f64 / 1000.0)
}
