//! Prints the history of a group's rebalances in transcripts.

use highwater_protocol::message::DescribeRebalancesResponse;
use highwater_protocol::message::describe_rebalances_response::DescribedCause;
use highwater_protocol::rebalance::CauseKind;

use super::{WALL, code};

/// Returns a history with a line for each rebalance. Times count from the start of the transcript.
pub(super) fn history_text(history: &DescribeRebalancesResponse) -> String {
    if history.error_code != 0 {
        return format!("{:?}", code(history.error_code));
    }

    let mut lines = vec![format!("history since {}", history.since_ms - WALL)];
    for rebalance in &history.rebalances {
        let duration = match rebalance.duration_ms {
            -1 => "running".to_owned(),
            ms => format!("{ms} ms"),
        };
        let causes: Vec<String> = rebalance.causes.iter().map(cause_text).collect();
        lines.push(format!("  at {}, {duration}: {}", rebalance.started_ms - WALL, causes.join(", ")));
    }
    lines.join("\n")
}

fn cause_text(cause: &DescribedCause) -> String {
    let words = [cause.member_id.as_str(), CauseKind::from_number(cause.kind).name(), cause.reason.as_str()];
    words.join(" ").trim().to_owned()
}
