//! The work of a node beside the log: schemas, backups, mirrors and push subscriptions.
//!
//! Nothing here listens on a port. Only the other crates of the broker use this one.

pub mod backup;
pub mod mirror;
pub mod push;
pub mod record_schemas;
pub mod registry;

use std::sync::Arc;

use futures_util::future::BoxFuture;
use highwater_services::shell::Shell;

/// Returns the tasks that run as long as the node does.
pub fn tasks(shell: &Arc<Shell>) -> [BoxFuture<'static, ()>; 4] {
    // The crate that polls a future compiles it. Boxed ones are compiled here, where a release optimizes for size.
    [
        Box::pin(push::supervise(Arc::clone(shell))),
        Box::pin(mirror::copy_records(Arc::clone(shell))),
        Box::pin(mirror::state::run(Arc::clone(shell))),
        Box::pin(backup::back_up(Arc::clone(shell))),
    ]
}
