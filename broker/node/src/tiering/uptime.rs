//! Counts the cluster's uptime on the controller's leader, and confirms it for other jobs (tiering rule 19).

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

use highwater_core::controller::Request;
use highwater_core::controller::bucket::BucketEdit;
use highwater_core::controller::uptime::{Uptime, UptimeStep};
use highwater_protocol::ids::{LeaderEpoch, Monotonic};

use super::job::Job;
use crate::limits::{UPTIME_CONFIRMATION_MS, UPTIME_SLACK_MS, UPTIME_STEP_MS};
use crate::node::bucket::tiering_status::Ownership;

/// The state of the job that counts the cluster's uptime on the controller's leader.
#[derive(Default)]
pub(super) struct UptimeCounter(Option<RunningStep>);

#[derive(Clone, Copy)]
struct RunningStep {
    term: LeaderEpoch,
    /// When this node began to count the uptime in `term`.
    led_since: Monotonic,
    from: Uptime,
    /// When this node first saw the uptime `from` committed.
    since: Monotonic,
}

impl UptimeCounter {
    /// Begins to measure the next increment of the cluster's uptime, if none is being measured. Returns whether it is
    /// time to commit the current one.
    pub(super) fn look(&mut self, job: &Job) -> bool {
        let Some(term) = counting_term(job) else {
            self.0 = None;
            return false;
        };
        let now = job.clock().now;
        let from = job.node.image().bucket.uptime;
        let step = match self.0.filter(|step| step.term == term) {
            Some(step) if step.from == from => step,
            Some(step) => RunningStep { from, since: now, ..step },
            None => RunningStep { term, led_since: now, from, since: now },
        };
        self.0 = Some(step);

        // The first steps of a term double in length, so that even a short term loses at most about half of its time.
        let led_ms = step.since.0 - step.led_since.0;
        let planned_ms = from.step_limit_ms.saturating_sub(UPTIME_SLACK_MS).min(step_ms(job));
        step.since.after_ms(planned_ms.min(led_ms).max(UPTIME_STEP_MS.0)) <= now
    }

    /// Commits the measured increment of the cluster's uptime to the controller.
    pub(super) async fn run(mut self, job: &Job) -> Self {
        let Some(RunningStep { from, since, .. }) = self.0 else { return self };
        let elapsed_ms = job.clock().now.0 - since.0;
        let step = UptimeStep { from, elapsed_ms, next_limit_ms: step_ms(job) + UPTIME_SLACK_MS };
        if job.edit_bucket(BucketEdit::CountUptime(step)).await.is_err() {
            self.0 = None;
        }
        self
    }
}

/// Returns the usual interval between two commits of the cluster's uptime.
pub(super) fn step_ms(job: &Job) -> u64 {
    let (shortest_ms, longest_ms) = UPTIME_STEP_MS;
    (job.config().delete_delay_ms / 16).clamp(shortest_ms, longest_ms)
}

/// Returns an uptime that is not older than this call, if the controller confirms one in time. The image of a node that
/// is cut off from the controller may be days old.
pub(super) async fn confirmed_uptime(job: &Job) -> Option<Uptime> {
    let deadline = job.clock().now.after_ms(UPTIME_CONFIRMATION_MS);
    let reply = job.call(|node, clock, outbox| node.send_to_controller(Request::no_change(), clock, outbox)).await;
    let mut confirmation = pin!(async {
        reply.await.ok()?;
        // The reply tells this node how far the controller's log is committed.
        let committed = job.node.told_index();
        poll_fn(|_| if job.node.image_includes(committed) { Poll::Ready(()) } else { Poll::Pending }).await;
        Some(job.node.image().bucket.uptime)
    });

    // All jobs are polled at least once a second, so neither wait needs a waker.
    poll_fn(|context| match confirmation.as_mut().poll(context) {
        Poll::Pending if deadline <= job.clock().now => Poll::Ready(None),
        polled => polled,
    })
    .await
}

/// Returns the controller's term if this node leads the controller and has to count the cluster's uptime. A cluster
/// that has lost its folder in the bucket to another does not count.
fn counting_term(job: &Job) -> Option<LeaderEpoch> {
    let term = job.node.controller().serving()?.epoch;
    let has_folder = matches!(job.node.bucket_status().ownership, Ownership::Ours | Ownership::Unknown);
    (has_folder && job.node.image().has_uptime()).then_some(term)
}
