//! Waits for an operation that the cluster carries out, and shows how far it is.

use std::collections::VecDeque;
use std::io::IsTerminal;
use std::time::{Duration, Instant};

use highwater_client::admin::{Admin, Nodes, PartitionMove};
use highwater_common::{units, wording};

use crate::failure::Failure;
use crate::progress::{CLEAR, rough_time};

/// How often the cluster is asked.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How often a line is written if standard error is no terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(5);
/// The sliding window over which the speed is measured to estimate the remaining time.
const WINDOW: Duration = Duration::from_secs(30);
/// There is no estimate before this much time has passed.
const SHORTEST_WINDOW: Duration = Duration::from_secs(1);
/// How long the cluster may fail to answer. Nodes restart during operations.
const RETRY_TIME: Duration = Duration::from_secs(60);

/// Polls the cluster and shows the progress text that `left` returns, until `left` returns `None`. `left` receives the
/// state of the nodes, and the progress of the partition moves if there are any.
pub(super) async fn until(
    admin: &Admin,
    mut left: impl AsyncFnMut(&Nodes, Option<String>) -> Option<String>,
) -> Result<Nodes, Failure> {
    let clear = if std::io::stderr().is_terminal() { CLEAR } else { "" };
    let mut answered = Instant::now();
    let mut written = None::<Instant>;
    let mut estimate = Estimate::default();
    let result = loop {
        match admin.describe_nodes().await {
            Ok(nodes) => {
                answered = Instant::now();
                let progress = estimate.progress(&nodes.moves, answered);
                let Some(text) = left(&nodes, progress).await else { break Ok(nodes) };
                if !clear.is_empty() {
                    eprint!("{clear}{}", crate::output::escaped(&text));
                } else if written.is_none_or(|at| at.elapsed() >= LINE_INTERVAL) {
                    written = Some(answered);
                    eprintln!("{text}");
                }
            }
            Err(error) if error.is_retriable() && answered.elapsed() < RETRY_TIME => {}
            Err(error) => {
                break Err(Failure::error(format!("{error}. The cluster continues: see `highwater cluster moves`")));
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    eprint!("{clear}");
    result
}

/// Recent samples of the remaining moves and bytes, oldest first, for estimating how long partition moves will take.
#[derive(Default)]
struct Estimate {
    samples: VecDeque<WorkLeft>,
}

struct WorkLeft {
    at: Instant,
    moves: i64,
    bytes: i64,
}

impl Estimate {
    /// Returns what is left and how long it may take; `None` if there are no moves.
    fn progress(&mut self, moves: &[PartitionMove], now: Instant) -> Option<String> {
        if moves.is_empty() {
            return None;
        }
        let bytes: i64 = moves.iter().map(|moving| moving.bytes_left).sum();
        let time = self.time_left(now, i64::try_from(moves.len()).unwrap_or(i64::MAX), bytes);
        let outlook = match (moves.iter().find_map(|moving| moving.obstacle.as_ref()), time) {
            (Some(obstacle), _) => format!("; waiting, because {obstacle}"),
            (None, Some(seconds)) => format!(", about {}", rough_time(seconds)),
            (None, None) => String::new(),
        };
        Some(format!("{} and {} left{outlook}", wording::count(moves.len(), "move"), units::human_size(bytes)))
    }

    /// Records a sample, and estimates the remaining seconds from the bytes or from the number of moves, whichever
    /// gives more, because small moves take time too.
    fn time_left(&mut self, now: Instant, moves: i64, bytes: i64) -> Option<u128> {
        self.samples.retain(|sample| now - sample.at <= WINDOW);
        self.samples.push_back(WorkLeft { at: now, moves, bytes });

        let oldest = self.samples.front()?;
        let elapsed = now - oldest.at;
        if elapsed < SHORTEST_WINDOW {
            return None;
        }

        let by_moves = seconds_left(moves, oldest.moves, elapsed);
        let by_bytes = seconds_left(bytes, oldest.bytes, elapsed);
        by_moves.max(by_bytes)
    }
}

/// Extrapolates from an amount that has fallen from `before` to `left`. Returns `None` if it has not fallen.
fn seconds_left(left: i64, before: i64, elapsed: Duration) -> Option<u128> {
    let done = u128::try_from(before - left).ok().filter(|done| *done > 0)?;
    Some(u128::try_from(left).ok()? * elapsed.as_millis() / done / 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_estimate_follows_the_slower_of_bytes_and_moves() {
        let mut estimate = Estimate::default();
        let start = Instant::now();
        let mut after = |seconds, moves, bytes| estimate.time_left(start + Duration::from_secs(seconds), moves, bytes);
        assert_eq!(after(0, 100, 1000), None);
        assert_eq!(after(5, 100, 1200), None, "producers write faster than the moves copy");
        assert_eq!(after(10, 50, 900), Some(90));
        assert_eq!(after(20, 50, 0), Some(20));
    }
}
