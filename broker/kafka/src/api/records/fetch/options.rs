//! What a fetch asks for, apart from its partitions.

use std::time::Duration;

use highwater_features::mirror;
use highwater_protocol::message::FetchRequest;
use highwater_services::read;
use highwater_storage::reader::Isolation;

use super::BY_ID;
use super::compacted_end::Cover;
use crate::api::request::RequestContext;

/// First version in which a consumer names its rack, and may be sent to a follower.
const KNOWS_RACKS: i16 = 11;
/// First Fetch version whose clients all skip control batches. kafka-go uses version 10, and kafka-python 2.0 version
/// 4.
const SKIPS_MARKERS: i16 = 11;

pub(super) struct FetchOptions {
    pub(super) min_bytes: usize,
    pub(super) max_bytes: usize,
    pub(super) max_wait: Duration,
    pub(super) isolation: Isolation,
    /// Whether topics are named by id.
    pub(super) by_id: bool,
    /// Whether the request claims to come from a follower, as in Kafka. Highwater's replicas do not use Fetch.
    pub(super) is_follower: bool,
    /// The consumer's rack, if it may read from followers. Empty if it names none.
    pub(super) rack: Option<String>,
    /// The kind of batch that leads this client past offsets whose records compaction has removed.
    pub(super) cover: Cover,
    pub(super) has_session: bool,
}

impl FetchOptions {
    pub(super) fn of(context: &RequestContext, request: &FetchRequest, has_session: bool) -> Self {
        let server = &context.server;
        let version = context.version;
        let cover = match &context.client_id {
            _ if version < SKIPS_MARKERS => Cover::Bridge,
            Some(client_id) if client_id.starts_with(mirror::CLIENT_ID_PREFIX) => Cover::EmptyBatch,
            _ => Cover::Marker,
        };

        let size = |bytes: i32| usize::try_from(bytes).unwrap_or(0);
        let max_bytes = size(request.max_bytes).min(server.config().fetch_max_bytes);
        Self {
            min_bytes: size(request.min_bytes).min(max_bytes),
            max_bytes,
            max_wait: Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0)),
            isolation: read::isolation(request.isolation_level),
            by_id: version >= BY_ID,
            is_follower: request.replica_id >= 0 || request.replica_state.replica_id >= 0,
            rack: (version >= KNOWS_RACKS && server.config().selects_by_rack).then(|| request.rack_id.clone()),
            cover,
            has_session,
        }
    }

    /// Whether the request names no rack, and does not claim to be from a follower; see
    /// [`read::fetched::Basis::is_plain`].
    pub(super) fn is_plain(&self) -> bool {
        !self.is_follower && self.rack.as_deref().is_none_or(str::is_empty)
    }
}
