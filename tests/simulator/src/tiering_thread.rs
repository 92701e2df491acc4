//! The thread of a process that runs the jobs of the bucket.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Wake;

use highwater_node::bucket::Bucket;
use highwater_node::tiering::Tiering;
use highwater_node::{Clock, Node, Outbox};

use crate::bucket::BucketClient;

/// The jobs, with their client of the bucket.
pub(crate) struct TieringThread {
    pub(crate) client: Arc<BucketClient>,
    tiering: Tiering,
    woken: Arc<Woken>,
}

#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl TieringThread {
    pub(crate) fn new() -> Self {
        Self { client: Arc::default(), tiering: Tiering::default(), woken: Arc::default() }
    }

    /// Lets all jobs take a step.
    pub(crate) fn run(&mut self, node: &Arc<Node>, clock: Clock, outbox: &mut dyn Outbox) {
        let bucket: Arc<dyn Bucket> = self.client.clone();
        self.tiering.run(node, Some(&bucket), clock, &Arc::clone(&self.woken).into(), outbox);
    }

    /// Returns whether a job was woken since the last call.
    pub(crate) fn take_wake(&self) -> bool {
        self.woken.0.swap(false, Ordering::Relaxed)
    }
}
