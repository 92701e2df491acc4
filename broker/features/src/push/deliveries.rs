//! What this node does for push subscriptions: the state of each partition that it leads, and counters.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use highwater_protocol::subscription::DeliveryState;
use highwater_services::base::counters::Histogram;
use highwater_services::base::page::Page;
use parking_lot::Mutex;

/// The deliveries of a node, by subscription and topic.
#[derive(Default)]
pub struct Deliveries(Mutex<BTreeMap<(String, String), Arc<TopicDelivery>>>);

/// The delivery of one topic to one subscription.
#[derive(Default)]
pub struct TopicDelivery {
    subscription: String,
    topic: String,
    partitions: Mutex<BTreeMap<i32, PartitionStatus>>,
    /// Whether the log has reported that this delivery stopped, and not yet that it continues.
    is_reported: AtomicBool,
    requests: [AtomicU64; REQUEST_OUTCOMES.len()],
    records: [AtomicU64; RECORD_OUTCOMES.len()],
    seconds: Histogram,
}

/// The state of a subscription's delivery from one partition that this node leads.
#[derive(Clone, Default)]
pub struct PartitionStatus {
    pub state: DeliveryState,
    pub since_ms: i64,
    pub in_flight: usize,
    /// The last delivery error, with its time in ms since 1970.
    pub last_error: Option<(String, i64)>,
}

/// How a request has ended, in the order of [`REQUEST_OUTCOMES`].
#[derive(Clone, Copy)]
pub enum RequestOutcome {
    Done,
    Partial,
    Failed,
    Unavailable,
}

const REQUEST_OUTCOMES: [&str; 4] = ["done", "partial", "failed", "unavailable"];

/// What became of a record or of its attempt, in the order of [`RECORD_OUTCOMES`].
#[derive(Clone, Copy)]
pub enum RecordOutcome {
    Done,
    Filtered,
    Retried,
    Exhausted,
}

const RECORD_OUTCOMES: [&str; 4] = ["done", "filtered", "retried", "exhausted"];

impl Deliveries {
    /// Returns the delivery of a topic to a subscription, which is new at the first call.
    pub fn open(&self, subscription: &str, topic: &str) -> Arc<TopicDelivery> {
        let subscription = subscription.to_owned();
        let topic = topic.to_owned();
        let mut all = self.0.lock();
        let entry = all.entry((subscription.clone(), topic.clone()));
        Arc::clone(entry.or_insert_with(|| Arc::new(TopicDelivery { subscription, topic, ..Default::default() })))
    }

    pub fn remove(&self, subscription: &str, topic: &str) {
        self.0.lock().remove(&(subscription.to_owned(), topic.to_owned()));
    }

    /// Returns the partitions of a topic that this node delivers to a subscription.
    pub fn partitions(&self, subscription: &str, topic: &str) -> BTreeMap<i32, PartitionStatus> {
        let delivery = self.0.lock().get(&(subscription.to_owned(), topic.to_owned())).cloned();
        delivery.map(|delivery| delivery.partitions.lock().clone()).unwrap_or_default()
    }

    pub fn write_metrics(&self, page: &mut Page) {
        let mut all = Vec::new();
        for delivery in self.0.lock().values() {
            let labels = format!("subscription=\"{}\",topic=\"{}\"", delivery.subscription, delivery.topic);
            all.push((labels, Arc::clone(delivery)));
        }

        let name = "highwater_subscription_deliveries_total";
        page.family(name, "counter", "Requests to the endpoint of a subscription.");
        for (labels, delivery) in &all {
            write_outcomes(page, name, labels, &REQUEST_OUTCOMES, &delivery.requests);
        }

        let name = "highwater_subscription_records_total";
        page.family(name, "counter", "Records that a subscription has finished, or will try again.");
        for (labels, delivery) in &all {
            write_outcomes(page, name, labels, &RECORD_OUTCOMES, &delivery.records);
        }

        let name = "highwater_subscription_delivery_seconds";
        page.family(name, "histogram", "Time from a request of a subscription to its answer or failure.");
        for (labels, delivery) in &all {
            delivery.seconds.write(page, name, labels);
        }
        let help = "Requests of a subscription that wait for an answer, or for their turn.";
        page.each("highwater_subscription_in_flight", help, &all, |delivery| {
            i64::try_from(delivery.partitions.lock().values().map(|status| status.in_flight).sum::<usize>()).ok()
        });
        let help = "Partitions led here whose delivery is blocked, stopped or paused until somebody acts.";
        page.each("highwater_subscription_stopped", help, &all, |delivery| {
            i64::try_from(delivery.halted() + delivery.paused()).ok()
        });
    }
}

impl TopicDelivery {
    /// Adds a partition that this node now leads.
    pub fn add_partition(&self, partition: i32, now_ms: i64) {
        self.partitions.lock().insert(partition, PartitionStatus { since_ms: now_ms, ..PartitionStatus::default() });
    }

    pub fn remove_partition(&self, partition: i32) {
        self.partitions.lock().remove(&partition);
    }

    /// Notes why a request has failed, or why delivery stops.
    pub fn set_error(&self, partition: i32, error: &str, now_ms: i64) {
        if let Some(status) = self.partitions.lock().get_mut(&partition) {
            status.last_error = Some((error.to_owned(), now_ms));
        }
    }

    /// Records the delivery state of a partition. Logs a warning if it is the first partition that needs an operator.
    pub fn set_state(&self, partition: i32, state: DeliveryState, in_flight: usize, now_ms: i64) {
        let mut partitions = self.partitions.lock();
        let Some(status) = partitions.get_mut(&partition) else { return };
        if status.state != state {
            status.state = state;
            status.since_ms = now_ms;
        }
        status.in_flight = in_flight;

        if is_halted(state) && !self.is_reported.swap(true, Ordering::Relaxed) {
            let reason = status.last_error.clone().map_or("no attempts left".to_owned(), |(error, _)| error);
            drop(partitions);
            tracing::warn!(
                subscription = self.subscription, topic = self.topic, partition, state = state.name(), %reason,
                "a subscription has stopped delivering; see `highwater subscription describe`"
            );
        }
    }

    pub fn count_request(&self, outcome: RequestOutcome, took: Duration) {
        self.requests[outcome as usize].fetch_add(1, Ordering::Relaxed);
        self.seconds.add(took);
    }

    pub fn count_records(&self, outcome: RecordOutcome, records: usize) {
        self.records[outcome as usize].fetch_add(records as u64, Ordering::Relaxed);
    }

    /// Notes that the endpoint has accepted records, which clears a reported stop of the delivery.
    pub fn note_success(&self) {
        if self.is_reported.load(Ordering::Relaxed)
            && self.halted() == 0
            && self.is_reported.swap(false, Ordering::Relaxed)
        {
            tracing::info!(subscription = self.subscription, topic = self.topic, "a subscription delivers again");
        }
    }

    fn halted(&self) -> usize {
        self.partitions.lock().values().filter(|status| is_halted(status.state)).count()
    }

    fn paused(&self) -> usize {
        self.partitions.lock().values().filter(|status| status.state == DeliveryState::Paused).count()
    }
}

fn write_outcomes(page: &mut Page, name: &str, labels: &str, outcomes: &[&str], counts: &[AtomicU64]) {
    for (outcome, count) in outcomes.iter().zip(counts) {
        page.sample(name, &format!("{labels},outcome=\"{outcome}\""), count.load(Ordering::Relaxed));
    }
}

fn is_halted(state: DeliveryState) -> bool {
    matches!(state, DeliveryState::Blocked | DeliveryState::Stopped)
}
