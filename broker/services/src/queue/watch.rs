//! Remembers which queues of a group have no records, so that requests for many partitions look only at those with news.
//!
//! A watch leaves one waiting request in each such queue, for all workers together. The answer rings an alarm.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Wake, Waker};

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use highwater_core::controller::image::ImagePosition;
use highwater_core::queue::{Action, Origin};
use highwater_protocol::ids::PartitionId;
use parking_lot::Mutex;
use tokio::sync::{Notify, broadcast};

use super::limits::{QUEUE_LOOKS, QUEUE_WATCH_TIME};
use super::{Queue, Queues};
use crate::base::sharing::CallerId;

/// Tracks, for each share group, which queues on this node may have new records.
#[derive(Default)]
pub struct Watches(Mutex<BTreeMap<String, Weak<Watch>>>);

/// Tracks which queues of one group are empty, so that requests can skip them.
pub struct Watch {
    /// The metadata image that this watch is valid for. Changed settings may make records available without waking
    /// anybody, so a new image gets a new watch.
    image: ImagePosition,
    /// The queues that are known to be empty. `None` once the watch has ended.
    quiet: Mutex<Option<BTreeMap<PartitionId, QuietQueue>>>,
    news: broadcast::Sender<PartitionId>,
    is_outdated: Notify,
}

struct QuietQueue {
    waiter: u64,
    alarm: Arc<Alarm>,
    _answer: BoxFuture<'static, ()>,
}

/// Signals that an empty queue may have records again. It fires on the thread that answers the waiting request, without
/// a task in between, so a worker sees each acknowledged record.
struct Alarm {
    partition: PartitionId,
    has_rung: AtomicBool,
    news: broadcast::Sender<PartitionId>,
}

/// A subscription to the partitions whose queues get records from now on.
pub struct News(broadcast::Receiver<PartitionId>);

impl Watches {
    /// Returns the tracker of which queues of a group may have new records.
    pub fn of(&self, queues: &Arc<Queues>, group: &str) -> Arc<Watch> {
        let mut watches = self.0.lock();
        let image = queues.services.node.image().position;
        match watches.get(group).and_then(Weak::upgrade) {
            Some(watch) if watch.image == image => return watch,
            Some(watch) => watch.is_outdated.notify_one(),
            None => {}
        }

        let quiet = Mutex::new(Some(BTreeMap::new()));
        let watch =
            Arc::new(Watch { image, quiet, news: broadcast::Sender::new(QUEUE_LOOKS), is_outdated: Notify::new() });
        watches.insert(group.to_owned(), Arc::downgrade(&watch));
        tokio::spawn(Arc::clone(&watch).end_later(Arc::clone(queues), group.to_owned()));
        watch
    }

    fn remove(&self, group: &str, watch: &Arc<Watch>) {
        let mut watches = self.0.lock();
        if watches.get(group).is_some_and(|current| current.as_ptr() == Arc::as_ptr(watch)) {
            watches.remove(group);
        }
    }
}

impl Watch {
    /// Subscribes to the queues that get records. Call this before checking the queues, so that no wakeup is missed.
    pub fn news(&self) -> News {
        News(self.news.subscribe())
    }

    /// Filters a sorted list of partitions down to those that may have records.
    pub fn not_quiet(&self, partitions: &[PartitionId]) -> Vec<PartitionId> {
        let quiet = self.quiet.lock();
        let Some(quiet) = quiet.as_ref() else { return partitions.to_vec() };
        let Some(first) = partitions.first() else { return Vec::new() };

        let mut quiet = quiet.range(first..).peekable();
        let mut others = Vec::new();
        for partition in partitions {
            // Both are sorted, so skip the quiet queues before this partition.
            while quiet.next_if(|(id, _)| *id < partition).is_some() {}
            let watched = quiet.next_if(|(id, _)| *id == partition);
            if watched.is_none_or(|(_, queue)| queue.has_news()) {
                others.push(*partition);
            }
        }
        others
    }

    /// Watches a queue that was found empty. Returns `false` if the caller has to wait at that queue itself.
    pub fn add(&self, queue: &Queue) -> bool {
        let mut quiet = self.quiet.lock();
        let Some(quiet) = quiet.as_mut() else { return false };
        if queue.download.lock().is_some() {
            return false;
        }
        let partition = (queue.id.topic_id, queue.id.partition);
        if quiet.get(&partition).is_some_and(|known| !known.has_news()) {
            return true;
        }

        let waiter = queue.queues.new_number();
        let alarm = Arc::new(Alarm { partition, has_rung: AtomicBool::new(false), news: self.news.clone() });
        let mut answer = queue.ask(Action::Wait { waiter, for_records: true }).map(drop).boxed();
        // The one poll leaves the alarm as the waker of the answer.
        let waker = Waker::from(Arc::clone(&alarm));
        let is_quiet = answer.poll_unpin(&mut Context::from_waker(&waker)).is_pending();
        if is_quiet {
            quiet.insert(partition, QuietQueue { waiter, alarm, _answer: answer });
        }
        is_quiet
    }

    /// Stops tracking a group's queues after some time. Unused queues can then be unloaded, and the others notice a
    /// reset whose message was lost.
    async fn end_later(self: Arc<Self>, queues: Arc<Queues>, group: String) {
        let _ = tokio::time::timeout(QUEUE_WATCH_TIME, self.is_outdated.notified()).await;
        queues.watches.remove(&group, &self);

        let quiet = self.quiet.lock().take().unwrap_or_default();
        for (((topic_id, partition), QuietQueue { waiter, alarm, .. }), looks) in quiet.into_iter().zip(1..) {
            if let Ok(queue) = Queue::open(&queues, &group, topic_id, partition, Origin::Members) {
                drop(queue.ask(Action::EndWait(waiter)));
            }
            alarm.wake();
            if looks % QUEUE_LOOKS == 0 {
                queues.wait_for_next_looks(CallerId::new("", &group, ())).await;
            }
        }
    }
}

impl QuietQueue {
    fn has_news(&self) -> bool {
        self.alarm.has_rung.load(Ordering::Acquire)
    }
}

impl Wake for Alarm {
    fn wake(self: Arc<Self>) {
        self.has_rung.store(true, Ordering::Release);
        // Nobody may be waiting.
        let _ = self.news.send(self.partition);
    }
}

impl News {
    /// Completes when any partition in a sorted list may have records.
    pub async fn about(&mut self, partitions: &[PartitionId]) {
        // An error ends the wait, too: alarms may have been missed.
        while let Ok(partition) = self.0.recv().await {
            if partitions.binary_search(&partition).is_ok() {
                return;
            }
        }
    }
}
