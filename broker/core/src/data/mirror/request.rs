//! The requests of the job that copies a partition from another cluster.

use bytes::BytesMut;
use highwater_protocol::ids::Offset;

use super::stored::{Progress, Stop};

/// A request of a mirror's job. Unless its variant says otherwise, the reply is [`Noted`](crate::data::Reply::Noted)
/// once it is committed.
pub enum MirrorRequest {
    /// Append a batch of the source at the offset that it has there, which must be the next one. Its producer is not
    /// remembered, and it opens no transaction.
    Copy(BytesMut),
    /// Return how far the partition is mirrored, once that is committed and a majority has confirmed that this replica
    /// leads.
    Position,
    /// Store the mirror's progress and the source's state, but only if this offset is the end of the local log.
    Progress(Offset, Progress),
    /// Store why a mirrored partition is no longer copied, or that it is copied again.
    Stop(Option<Stop>),
}
