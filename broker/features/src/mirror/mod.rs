//! Copies another cluster into this one, with the same offsets. It only ever reads from the source.
//!
//! The controller stores each mirror, and the data machine decides what a log takes. Code here has the connections: the leader
//! of each partition fetches its records, the controller's leader copies the [`state`], and the node that a client asks runs a promotion.
//!
//! Invariant: each connection goes to an address that `mirror.allow` lists, and each broker has named the source's cluster id.

mod ends;
mod filter;
pub mod findings;
mod last_passes;
mod limits;
mod progress;
pub mod promotion;
mod records;
mod service;
pub mod settings;
mod source;
pub mod state;
mod token;

use std::sync::Arc;

use highwater_core::controller::mirrors::{Action, Edit, Mirror};
use highwater_core::controller::requests;
use highwater_core::rejection::Rejection;
use highwater_core::typed_request::TypedRequest;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::CreateTopicsResponse;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::OwnChanges;

pub use self::records::copy_records;
pub(crate) use self::service::MirrorServices;
pub use self::service::{Mirrors, REGISTRY, SOURCE};
pub use self::source::Source;

/// The prefix of a mirror's client id. If the source is Highwater, it then sends batches exactly as it stores them.
pub const CLIENT_ID_PREFIX: &str = "highwater-mirror-";

/// Asks the controller to change a mirror. Completes once this node's image includes the result. An action that copies
/// topics gets a result for each of them.
pub async fn edit(
    mirrors: &Arc<Mirrors>,
    mirror: &Mirror,
    action: Action,
) -> Result<Option<CreateTopicsResponse>, Rejection> {
    let request =
        requests::EditMirror(Box::new(Edit::new(mirror, action)), Arc::clone(mirrors.cluster.node().static_config()));
    let request = request.erase();
    let client = format!("mirror:{}", mirror.name);
    let audited = OwnChanges::new(
        mirrors.security.audit(),
        &client,
        ApiKey::AlterMirrors,
        mirrors.cluster.image().summarize(request.as_any()),
    );

    let reply = mirrors.cluster.act(|actions| mirrors.cluster.ask_controller(request, CONTROLLER_WAIT, actions));
    match reply.await.inspect(|reply| audited.finish(reply)) {
        Ok(reply) => reply,
        Err(why) => Err(Rejection::new(
            ErrorCode::NotController,
            format!("the controller does not answer ({why}): see `highwater cluster health`"),
        )),
    }
}
