//! A mirror's final copy of the schema registry before a promotion. It may continue after an attempt, so the next
//! attempt waits for the same copy.
//!
//! It is valid only if the source has received no record since it began. Only then does it have all schemas that the
//! records name.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use uuid::Uuid;

/// If no promotion attempt has waited for a pass over the registry for this long, the promotion counts as abandoned.
const ABANDONED_AFTER: Duration = Duration::from_secs(120);

/// The passes over source registries that continue between two attempts of a promotion, by mirror id.
#[derive(Default)]
pub(super) struct LastPasses(Mutex<BTreeMap<Uuid, LastPass>>);

/// The mirror's revision and the source's end offsets. A pass over the registry is only valid while these stay the
/// same.
#[derive(PartialEq, Eq)]
pub(super) struct Standstill {
    pub(super) revision: u64,
    pub(super) source_ends: Vec<i64>,
}

/// The outcome of waiting for a mirror's last copy of the schema registry.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum PassState {
    Done,
    Running,
    Failed(String),
}

/// A running final pass over a source's registry. Dropping it cancels the pass.
struct LastPass {
    standstill: Standstill,
    task: JoinSet<Result<(), String>>,
    left_at: Instant,
}

impl LastPasses {
    /// Waits for the registry copy that an earlier promotion attempt started, or else runs the given one.
    pub(super) async fn wait(
        &self,
        mirror_id: Uuid,
        standstill: Standstill,
        within: Duration,
        pass: impl Future<Output = Result<(), String>> + Send + 'static,
    ) -> PassState {
        self.0.lock().retain(|_, pass| pass.left_at.elapsed() < ABANDONED_AFTER);
        let earlier = self.0.lock().remove(&mirror_id);
        let mut task = match earlier {
            Some(earlier) if earlier.standstill == standstill => earlier.task,
            Some(_) => {
                return PassState::Failed(
                    "the source has changed while its registry was read: stop its producers".to_owned(),
                );
            }
            None => JoinSet::from_iter([pass]),
        };

        let Ok(joined) = timeout(within, task.join_next()).await else {
            self.0.lock().insert(mirror_id, LastPass { standstill, task, left_at: Instant::now() });
            return PassState::Running;
        };
        match joined.expect("the set has one task") {
            Ok(Ok(())) => PassState::Done,
            Ok(Err(why)) => PassState::Failed(why),
            Err(error) => PassState::Failed(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    fn at(end: i64) -> Standstill {
        Standstill { revision: 1, source_ends: vec![end] }
    }

    #[tokio::test]
    async fn the_next_attempt_continues_a_pass_unless_the_source_has_grown() {
        let passes = LastPasses::default();
        let id = Uuid::nil();
        let (finish, finished) = tokio::sync::oneshot::channel();
        assert_eq!(passes.wait(id, at(5), Duration::ZERO, async { finished.await.unwrap() }).await, PassState::Running);
        finish.send(Ok(())).unwrap();
        assert_eq!(passes.wait(id, at(5), ABANDONED_AFTER, pending()).await, PassState::Done);

        assert_eq!(passes.wait(id, at(5), Duration::ZERO, pending()).await, PassState::Running);
        assert!(matches!(passes.wait(id, at(6), Duration::ZERO, pending()).await, PassState::Failed(_)));
    }
}
