//! Counts requests to the bucket, for the page of metrics.

use std::sync::atomic::{AtomicU64, Ordering};

use highwater_node::bucket::BucketError;

use crate::base::page::Page;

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

/// Counts of the node's object storage requests since its start.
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

    pub(super) fn write(&self, page: &mut Page) {
        let value = |count: &AtomicU64| count.load(Ordering::Relaxed);
        let name = "highwater_remote_requests_total";
        page.family(
            name,
            "counter",
            "Requests to the bucket. All tries of one, and all pages of a listing, count once.",
        );
        for (operation, count) in OPERATIONS.iter().zip(&self.requests) {
            page.sample(name, &format!("operation=\"{operation}\""), value(count));
        }

        let name = "highwater_remote_errors_total";
        page.family(name, "counter", "Requests to the bucket that have failed, or whose object was not found.");
        for (operation, counts) in OPERATIONS.iter().zip(&self.errors) {
            for (kind, count) in KINDS.iter().zip(counts) {
                page.sample(name, &format!("operation=\"{operation}\",kind=\"{kind}\""), value(count));
            }
        }

        let uploaded = value(&self.uploaded_bytes);
        let downloaded = value(&self.downloaded_bytes);
        page.counter("highwater_remote_uploaded_bytes_total", "Bytes written to the bucket.", uploaded);
        page.counter("highwater_remote_downloaded_bytes_total", "Bytes read from the bucket.", downloaded);
    }
}
