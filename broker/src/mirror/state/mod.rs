//! Copies what a source has besides records: topics and their settings, offsets of groups, ACLs, quotas and schemas. It also says
//! what cannot be copied, before a mirror exists and while it runs.
//!
//! Invariant: each pass compares the source with the image, and changes what differs. No pass depends on an earlier one, so any node
//! may begin one at any time.

mod access;
mod features;
mod findings;
mod groups;
mod logins;
mod offsets;
mod pass;
mod report;
mod schemas;
mod settings;
mod sizes;
mod supervisor;
mod topics;

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::Mirror;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use uuid::Uuid;

pub(crate) use self::findings::{Finding, concerns};
pub(crate) use self::groups::position_group;
use self::pass::Pass;
pub(crate) use self::report::{Report, dry_run};
use self::schemas::Compared;
pub(crate) use self::schemas::fetch_schema;
use self::supervisor::Part;
pub(crate) use self::supervisor::run;
use super::settings::REGISTRY;
use super::source::Source;
use crate::base::limits::MIRROR_STATE_REQUESTS;
use crate::shell::Shell;

/// The id of a mirror, and the URLs of its registry.
type RegistryKey = (Uuid, Option<String>);

/// What a node keeps between passes.
pub(crate) struct State {
    /// What the last pass of each part has found, by the id of its mirror. Only the controller's leader has any.
    findings: Mutex<BTreeMap<Uuid, BTreeMap<Part, Vec<Finding>>>>,
    /// What is compared of each mirror's registry.
    compared: Mutex<BTreeMap<RegistryKey, Arc<Compared>>>,
    /// Limits how many unknown schemas are looked for at once.
    lookups: Semaphore,
}

impl Default for State {
    fn default() -> Self {
        Self { findings: Mutex::default(), compared: Mutex::default(), lookups: Semaphore::new(MIRROR_STATE_REQUESTS) }
    }
}

impl State {
    fn compared(&self, image: &Image, mirror: &Mirror) -> Arc<Compared> {
        let key = |mirror: &Mirror| (mirror.uuid(), mirror.settings.get(REGISTRY).cloned());
        let mut all = self.compared.lock();
        all.retain(|known, _| image.mirrors.iter().any(|mirror| mirror.copies_schemas() && key(mirror) == *known));
        Arc::clone(all.entry(key(mirror)).or_default())
    }
}

/// Returns what a mirror does not copy, or what will not work here, the worst first.
pub(crate) fn findings(shell: &Shell, mirror_id: Uuid) -> Vec<Finding> {
    let all = shell.mirrors.state.findings.lock();
    let mut findings: Vec<_> = all.get(&mirror_id).into_iter().flat_map(BTreeMap::values).flatten().cloned().collect();
    findings.sort();
    findings.dedup();
    findings
}

/// Copies ACLs, and new topics and partitions, once. Fails unless what `topics` need of them is here afterwards.
pub(crate) async fn copy_topics(
    shell: &Arc<Shell>,
    mirror: &Mirror,
    source: &Source,
    topics: &[String],
) -> Result<(), String> {
    let pass = Pass::new(shell, mirror, source);
    pass.copy_topics().await?;
    pass.check_complete(topics)
}

/// Copies everything once. Fails unless all that a promotion of `topics` needs is here afterwards.
pub(crate) async fn copy_now(
    shell: &Arc<Shell>,
    mirror: &Mirror,
    source: &Source,
    topics: &[String],
) -> Result<(), String> {
    let pass = Pass::new(shell, mirror, source);
    pass.copy_topics().await?;
    pass.copy_settings().await?;
    pass.copy_quotas().await?;
    pass.copy_schemas(&shell.mirrors.state.compared(&shell.image(), mirror)).await?;
    pass.copy_offsets(&mut offsets::LocalRanges::default()).await?;
    pass.check_complete(topics)
}
