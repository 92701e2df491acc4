//! The schema registry on a node: parses and compares schemas, reads them from the image, and sends changes to the controller.
//!
//! Invariant: "not found" is said only after the controller has confirmed that the image is current. Otherwise a consumer on
//! a node that lags would fail on a record whose schema was registered a moment ago.

mod cache;
mod candidate;
mod compatibility;
pub mod config;
pub mod contract;
pub(crate) mod copy;
mod limits;
pub mod register;
mod rights;
mod service;
mod sources;
pub mod validation;
pub mod write;

use std::sync::Arc;

use highwater_core::controller::registry::{Code, Definition, RegistryError};
use highwater_core::controller::requests;
use highwater_schema::Schema;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::base::sharing::CallerId;
use highwater_services::cluster::Cluster;
use tokio::time::timeout;

pub use self::candidate::Submission;
pub use self::compatibility::{Scope, test};
use self::limits::REGISTRY_CATCH_UP;
pub use self::rights::Reader;
pub use self::service::Schemas;

/// Waits until the image has all that the controller had committed at the call. Returns false if it does not answer in time.
pub async fn catch_up(cluster: &Cluster) -> bool {
    let reply = cluster.act(|actions| cluster.ask_controller(requests::no_change(), CONTROLLER_WAIT, actions));
    matches!(timeout(REGISTRY_CATCH_UP, reply).await, Ok(Ok(_)))
}

/// Replaces a "not found" or "forbidden" error by "no controller" if the image may be stale, because a newer one might
/// give another result.
pub(crate) fn unless_stale<T>(is_current: bool, answer: Result<T, RegistryError>) -> Result<T, RegistryError> {
    match answer {
        Err(error) if !is_current && matches!(error.code.status(), 403 | 404) => Err(no_controller()),
        answer => answer,
    }
}

/// Returns a stored schema in its parsed form. The reader's image has to contain it.
pub async fn parsed(reader: &Reader, definition: &Arc<Definition>) -> Result<Arc<Schema>, RegistryError> {
    if let Some(schema) = reader.schemas.cache.get(definition) {
        return Ok(schema);
    }
    let caller_id = reader.caller_id_for_stored(definition);
    let image = Arc::clone(&reader.image);
    let definition = Arc::clone(definition);
    parse_with(&reader.schemas, caller_id, move |schemas| schemas.cache.parsed(&image.registry, &definition)).await
}

/// Runs work on schemas outside the threads that serve sockets.
pub async fn parse_with<T: Send + 'static>(
    schemas: &Arc<Schemas>,
    caller_id: CallerId,
    work: impl FnOnce(&Schemas) -> Result<T, RegistryError> + Send + 'static,
) -> Result<T, RegistryError> {
    let held = Arc::clone(schemas);
    let done = schemas.parsing.run(caller_id, 0, move || work(&held)).await;
    done.unwrap_or_else(|| Err(RegistryError::new(Code::Failed, "failed to work on the schema: see the node's log")))
}

fn no_controller() -> RegistryError {
    let message = "this node cannot reach the controller, so it may lack the newest schemas: try again, and see `highwater \
                   cluster health` if that lasts";
    RegistryError::new(Code::NoController, message)
}
