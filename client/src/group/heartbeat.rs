//! Sends a heartbeat in the middle of a member's other work.

use std::pin::{Pin, pin};

/// Runs a heartbeat to completion while also polling `work`, and returns the result of `work` if it finished meanwhile.
///
/// Not polling `work` could deadlock: it may be opening the connection that the heartbeat, and every other user of the
/// client, is waiting for.
pub(super) async fn send_during<T>(
    work: Pin<&mut impl Future<Output = T>>,
    heartbeat: impl Future<Output = ()>,
) -> Option<T> {
    let mut heartbeat = pin!(heartbeat);
    tokio::select! {
        () = &mut heartbeat => None,
        done = work => {
            // Its response may have an assignment.
            heartbeat.await;
            Some(done)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// A member that joined while all brokers restarted stopped all producers of its client for ever.
    #[tokio::test]
    async fn a_heartbeat_may_wait_for_a_lock_that_the_work_holds() {
        let connecting = tokio::sync::Mutex::new(());
        let held = connecting.lock().await;
        let work = pin!(async move { drop(held) });
        let mut is_sent = false;
        let heartbeat = async {
            drop(connecting.lock().await);
            is_sent = true;
        };

        let done = tokio::time::timeout(Duration::from_secs(60), send_during(work, heartbeat)).await;
        assert_eq!(done, Ok(Some(())));
        assert!(is_sent);
    }
}
