//! Reports who aborts the transaction of another producer: `highwater txn abort`, or a new instance of that producer.

use highwater_core::txn::requests;
use highwater_protocol::error_code::ErrorCode;

use super::ask;
use crate::api::request::{RequestContext, changes};

/// The audit log entry for an InitProducerId request that has found an open transaction, which it aborts. It is written
/// on drop, and so also if the client disconnects before the response.
pub(super) struct AbortReport<'a> {
    context: &'a RequestContext,
    id: &'a str,
    producer_id: i64,
    code: Option<ErrorCode>,
}

impl<'a> AbortReport<'a> {
    /// Returns a report if the transactional id has an open transaction.
    pub(super) async fn of(context: &'a RequestContext, id: &'a str) -> Option<Self> {
        let found = ask(context, id, requests::Describe(id.into())).await.ok()?;
        found.is_ongoing().then(|| Self { context, id, producer_id: found.producer.id, code: None })
    }

    pub(super) fn finish(mut self, code: ErrorCode) {
        self.code = Some(code);
    }
}

impl Drop for AbortReport<'_> {
    fn drop(&mut self) {
        changes::report_abort(self.context, self.id, self.producer_id, self.code.map(ErrorCode::number));
    }
}
