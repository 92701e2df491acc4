//! The background task that keeps a consumer in its group.

use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::error_code::ErrorCode;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::classic::ClassicMember;
use super::consumer_protocol::ConsumerProtocolMember;
use super::{Group, GroupProtocol};
use crate::backoff::Backoff;
use crate::error::{Error, Kind, Result};
use crate::fetched::partitions::ConsumerEvent;

/// Time limit for the last commit, because `close` waits for it.
const LAST_COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for leaving, and for getting the member id that leaving needs. After it, the group waits for the session
/// timeout.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// A group member of either protocol.
pub(crate) struct Member {
    group: Arc<Group>,
    protocol: ProtocolMember,
}

enum ProtocolMember {
    Classic(ClassicMember),
    Consumer(ConsumerProtocolMember),
}

impl Member {
    pub(crate) fn new(group: Arc<Group>) -> Result<Self> {
        let protocol = match group.settings.protocol {
            GroupProtocol::Classic => ProtocolMember::Classic(ClassicMember::new(Arc::clone(&group))?),
            GroupProtocol::Consumer => ProtocolMember::Consumer(ConsumerProtocolMember::new(Arc::clone(&group))),
        };
        Ok(Self { group, protocol })
    }

    /// Keeps the consumer in the group until it receives a request to leave. Sends the result there.
    pub(crate) async fn run(mut self, leaving: oneshot::Receiver<oneshot::Sender<Result<()>>>) {
        let group = Arc::clone(&self.group);
        let leaving = async {
            let reply = leaving.await;
            // After a timeout, leave without a member id.
            drop(tokio::time::timeout(LEAVE_TIMEOUT, group.member_id_lock.lock()).await);
            reply
        };
        let lived = async {
            match &mut self.protocol {
                ProtocolMember::Classic(classic) => classic.run().await,
                ProtocolMember::Consumer(reconciled) => reconciled.run().await,
            }
        };
        tokio::select! {
            refused = lived => {
                self.group.lose_all().await;
                // A member that was fenced has been replaced by another one with its instance id.
                if refused.code() != Some(ErrorCode::FencedInstanceId) {
                    self.leave_group("the group rejected the consumer").await;
                }
                self.group.report(ConsumerEvent::Ended(refused));
            }
            Ok(reply) = leaving => {
                let result = self.leave().await;
                // The caller may have stopped waiting.
                let _gone = reply.send(result);
            }
        }
    }

    /// Commits processed records and leaves. Returns the result of the commit.
    async fn leave(mut self) -> Result<()> {
        let group = Arc::clone(&self.group);
        let owned = group.owned();
        let revoking = group.revoke(&owned, LAST_COMMIT_TIMEOUT);
        let committed = match &mut self.protocol {
            ProtocolMember::Classic(classic) => {
                // Use a new connection: on the old one, responses wait for that of a pending join.
                group.membership.forget();
                classic.with_heartbeats(revoking).await
            }
            ProtocolMember::Consumer(reconciled) => reconciled.with_heartbeats(revoking).await,
        };
        self.leave_group("the consumer is closed").await;
        committed
    }

    async fn leave_group(&self, reason: &str) {
        let result = tokio::time::timeout(LEAVE_TIMEOUT, self.send_leave(reason)).await;
        if !matches!(result, Ok(Ok(()))) {
            tracing::debug!(?result, "failed to leave the group; it removes this member after the session timeout");
        }
    }

    /// Leaves the group. Retries while the coordinator moves.
    async fn send_leave(&self, reason: &str) -> Result<()> {
        let mut backoff = Backoff::new();
        loop {
            let result = match &self.protocol {
                ProtocolMember::Classic(classic) => classic.leave(reason).await,
                ProtocolMember::Consumer(reconciled) => reconciled.leave().await,
            };
            match result {
                Err(error) if error.is_retriable() => tokio::time::sleep(backoff.next()).await,
                result => return result,
            }
        }
    }
}

/// Ends the consumer if its background task panics.
pub(crate) async fn watch_member(group: Arc<Group>, member: JoinHandle<()>) {
    let Err(error) = member.await else { return };
    if error.is_panic() {
        group.abandon();
        let name = &group.settings.group;
        let message = format!("the background task of group {name} panicked, perhaps in a listener: {error}");
        group.report(ConsumerEvent::Ended(Error::new(Kind::Closed, message).with_source(error)));
    }
}
