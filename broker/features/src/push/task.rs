//! The task of one partition: follows its instructions, and begins again whenever its queue has failed.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures_util::FutureExt as _;
use highwater_core::queue::{Holder, Origin, QueueError};
use highwater_protocol::subscription::DeliveryState;
use highwater_services::queue::Queue;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::driver::Driver;
use super::intake::HeldQueue;
use super::limits::{PUSH_QUEUE_RETRY_TIME, PUSH_RESTART_BACKOFF};
use super::pacing::Pacing;
use super::plan::{Instruction, Plan};
use super::service::Push;
use crate::push::deliveries::TopicDelivery;

pub(super) async fn run(
    push: Arc<Push>,
    partition: i32,
    delivery: Arc<TopicDelivery>,
    mut instructions: watch::Receiver<Instruction>,
) {
    let mut is_changed = false;
    loop {
        let instruction = instructions.borrow_and_update().clone();
        match instruction {
            Instruction::Pause => delivery.set_state(partition, DeliveryState::Paused, 0, push.cluster.clock().wall.0),
            Instruction::Stop(why) => show_stopped(&push, &delivery, partition, &why),
            Instruction::Deliver(plan) => {
                let delivering = deliver(&push, &plan, partition, is_changed, instructions.clone());
                if AssertUnwindSafe(delivering).catch_unwind().await.is_err() {
                    let why = "delivery has failed on a bug: see the node's log, and resume the subscription";
                    show_stopped(&push, &delivery, partition, why);
                }
            }
        }
        if instructions.changed().await.is_err() {
            return;
        }
        is_changed = true;
    }
}

fn show_stopped(push: &Push, delivery: &TopicDelivery, partition: i32, why: &str) {
    let now_ms = push.cluster.clock().wall.0;
    delivery.set_error(partition, why, now_ms);
    delivery.set_state(partition, DeliveryState::Stopped, 0, now_ms);
}

/// Delivers a partition's records until there is a new instruction. With `is_changed`, pending backoffs are skipped,
/// because the change of the subscription may have fixed the failures.
async fn deliver(
    push: &Arc<Push>,
    plan: &Arc<Plan>,
    partition: i32,
    is_changed: bool,
    mut next: watch::Receiver<Instruction>,
) {
    let mut pacing = Pacing::new(plan.settings.retry);
    let mut skips_backoff = is_changed;
    let mut failing_since = None;
    let mut restarts: u32 = 0;
    let mut is_stopped = false;
    loop {
        let started = Instant::now();
        let mut has_worked = false;
        let opened = Queue::open(&push.queues, &plan.subscription.name, plan.topic_id, partition, Origin::Subscription);
        let driven = match opened {
            Ok(queue) => {
                let queue = queue.for_user(plan.owner.user());
                let locks = Locks { queue, holder: push.queues.new_holder() };
                let source = HeldQueue { push, plan, partition, queue: &locks.queue, holder: locks.holder };
                let mut driver = Driver::new(source, &mut pacing, skips_backoff, is_stopped);
                let driven = driver.run(&mut next).await;
                has_worked = driver.has_taken();
                driven
            }
            Err(error) => Err(error),
        };
        let Err(QueueError { message, .. }) = driven else { return };
        tracing::debug!(subscription = plan.subscription.name, topic = plan.topic, partition, %message, "delivery begins again");

        skips_backoff &= !has_worked;

        // An election takes a moment, and is nothing to report.
        if has_worked || started.elapsed() >= PUSH_QUEUE_RETRY_TIME {
            failing_since = None;
            restarts = 0;
        }
        is_stopped = failing_since.get_or_insert_with(Instant::now).elapsed() >= PUSH_QUEUE_RETRY_TIME;
        if is_stopped {
            plan.delivery.set_error(partition, &message, push.cluster.clock().wall.0);
            plan.delivery.set_state(partition, DeliveryState::Stopped, 0, push.cluster.clock().wall.0);
        }

        if timeout(PUSH_RESTART_BACKOFF.pause(restarts), next.changed()).await.is_ok() {
            return;
        }
        restarts = restarts.saturating_add(1);
    }
}

/// A guard for the record locks of a delivery task. Dropping it releases them, even if the task is cancelled.
struct Locks {
    queue: Queue,
    holder: Holder,
}

impl Drop for Locks {
    fn drop(&mut self) {
        self.queue.release(self.holder);
    }
}
