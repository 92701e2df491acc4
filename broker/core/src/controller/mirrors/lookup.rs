//! Finds the topic that an edit names, and has the errors for an edit that does not match the image.

use highwater_protocol::error_code::ErrorCode;

use super::stored::{Mirror, MirroredTopic};
use crate::controller::image::Image;
use crate::rejection::Rejection;

/// The error for an edit that was based on an outdated image. The node retries with a new edit based on its newer
/// image.
pub const CONFLICT: ErrorCode = ErrorCode::InvalidUpdateVersion;

/// Returns the error for a name that no mirror has.
pub fn not_found(name: &str) -> Rejection {
    Rejection::new(
        ErrorCode::ResourceNotFound,
        format!("mirror {name:.255} does not exist: see `highwater mirror list`"),
    )
}

/// Finds a topic of a mirror.
pub fn own_topic<'a>(image: &'a Image, mirror: &Mirror, name: &str) -> Result<&'a MirroredTopic, Rejection> {
    let topic = image.mirrors.topic(name).filter(|topic| topic.mirror == mirror.name);
    topic.map(AsRef::as_ref).ok_or_else(|| {
        let message = format!("mirror {0} has no topic {name:.255}: see `highwater mirror status {0}`", mirror.name);
        Rejection::new(ErrorCode::UnknownTopicOrPartition, message)
    })
}
