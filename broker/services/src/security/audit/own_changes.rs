//! The lines for changes that a mirror or a restore makes.

use highwater_core::controller::security::NODE_PRINCIPAL;
use highwater_core::controller::summary::Summary;
use highwater_core::rejection::Rejection;
use highwater_protocol::api::ApiKey;

use super::{Audit, AuditEvent, EventKind};

/// The audit events for changes that the node itself requests from the controller. They are written on drop, because
/// the controller applies the changes even if the requesting task is cancelled.
pub struct OwnChanges<'a> {
    audit: &'a Audit,
    event: AuditEvent,
    changes: Vec<Summary>,
    is_confirmed: bool,
}

impl<'a> OwnChanges<'a> {
    /// Prepares the audit events of these changes. `key` is the request that started the work, whose own line names the
    /// user.
    pub fn new(audit: &'a Audit, client: &str, key: ApiKey, changes: Vec<Summary>) -> Self {
        let event = AuditEvent::new(EventKind::Change).with("principal", NODE_PRINCIPAL).with("address", "127.0.0.1");
        Self { audit, event: event.with("client", client).with("key", key.name()), changes, is_confirmed: false }
    }

    /// Writes the audit events if the controller has accepted the changes, and discards them if it has rejected them.
    pub fn finish<T>(mut self, reply: &Result<T, Rejection>) {
        if reply.is_err() {
            self.changes.clear();
        }
        self.confirm();
    }

    pub fn confirm(mut self) {
        self.is_confirmed = true;
    }
}

impl Drop for OwnChanges<'_> {
    fn drop(&mut self) {
        let outcome = if self.is_confirmed { "ok" } else { "unknown" };
        for Summary { resource, detail } in &self.changes {
            self.audit
                .record(self.event.clone().with("resource", resource).with("detail", detail).with("outcome", outcome));
        }
    }
}
