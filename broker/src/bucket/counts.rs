//! Counts requests to the bucket, for the page of metrics.

use std::sync::atomic::{AtomicU64, Ordering};

use highwater_node::bucket::BucketError;

/// A kind of request.
#[derive(Clone, Copy)]
pub(super) enum Operation {
    Get,
    Put,
    Begin,
    Part,
    Complete,
    Abort,
    Copy,
    List,
    Delete,
}

/// The labels of [`Operation`], in its order.
const OPERATIONS: [&str; 9] = ["get", "put", "begin", "part", "complete", "abort", "copy", "list", "delete"];
const KINDS: [&str; 4] = ["not_found", "damaged", "denied", "failed"];

/// What a node has asked of all its buckets since its start.
#[derive(Default)]
pub(super) struct Counts {
    requests: [AtomicU64; OPERATIONS.len()],
    errors: [[AtomicU64; KINDS.len()]; OPERATIONS.len()],
    pub(super) uploaded_bytes: AtomicU64,
    pub(super) downloaded_bytes: AtomicU64,
}

impl Counts {
    pub(super) fn add(&self, operation: Operation, error: Option<&BucketError>) {
        self.requests[operation as usize].fetch_add(1, Ordering::Relaxed);
        let kind = match error {
            None => return,
            Some(BucketError::NotFound(_)) => 0,
            Some(BucketError::Damaged(_)) => 1,
            Some(BucketError::Denied(_)) => 2,
            Some(BucketError::Failed(_)) => 3,
        };
        self.errors[operation as usize][kind].fetch_add(1, Ordering::Relaxed);
    }
}
