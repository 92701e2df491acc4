//! Copies what a source has besides records: topics and their settings, offsets of groups, ACLs, quotas and schemas. It also says
//! what cannot be copied, before a mirror exists and while it runs.
//!
//! Invariant: each pass compares the source with the image, and changes what differs. No pass depends on an earlier one, so any node
//! may begin one at any time.

mod access;
mod features;
mod groups;
mod logins;
mod members;
mod narrowing;
mod offsets;
mod pass;
mod reach;
mod report;
mod schemas;
mod settings;
mod sizes;
mod supervisor;
mod topics;

use std::sync::Arc;

use highwater_core::controller::mirrors::Mirror;

pub use self::groups::position_group;
use self::pass::Pass;
pub use self::report::{Report, dry_run};
pub use self::schemas::fetch_from_source;
pub use self::supervisor::run;
use super::source::Source;
use crate::mirror::service::Mirrors;

/// Copies ACLs, and new topics and partitions, from a mirror's source once. Fails if anything that `topics` need could
/// not be copied.
pub async fn copy_topics(
    mirrors: &Arc<Mirrors>,
    mirror: &Mirror,
    source: &Source,
    topics: &[String],
) -> Result<(), String> {
    let pass = Pass::new(mirrors, mirror, source);
    pass.copy_topics().await?;
    pass.check_complete(topics)
}

/// Copies the schemas from a mirror's source once. Fails unless all of them were copied.
pub(crate) async fn copy_schemas(mirrors: Arc<Mirrors>, mirror: Mirror) -> Result<(), String> {
    let source = Source::new(&mirrors, &mirror)?;
    let pass = Pass::new(&mirrors, &mirror, &source);
    pass.copy_schemas(&mirrors.compared(&mirrors.cluster.image(), &mirror)).await?;
    pass.check_complete(&[])
}

/// Copies topics, ACLs, settings, quotas and group offsets from a mirror's source once. Fails if anything that a
/// promotion of `topics` needs could not be copied.
pub(crate) async fn copy_now(
    mirrors: &Arc<Mirrors>,
    mirror: &Mirror,
    source: &Source,
    topics: &[String],
) -> Result<(), String> {
    let pass = Pass::new(mirrors, mirror, source);
    pass.copy_topics().await?;
    pass.copy_settings().await?;
    pass.copy_quotas().await?;
    pass.copy_offsets(&mut offsets::LocalRanges::default()).await?;
    pass.check_complete(topics)
}
