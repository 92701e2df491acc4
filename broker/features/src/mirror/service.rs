//! What a node keeps in memory for all mirrors: the progress of partitions, and what the passes over each source have found.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use highwater_client::internal::Pace;
use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::Mirror;
use highwater_core::controller::registry::VersionName;
use highwater_protocol::message::describe_mirrors_response::MirroredPartition;
use highwater_services::bucket::Buckets;
use highwater_services::cluster::Cluster;
use highwater_services::config::Config;
use highwater_services::outgoing::Guard;
use highwater_services::resource_limits::ResourceLimits;
use highwater_services::security::Security;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use uuid::Uuid;

use super::findings::Finding;
use super::last_passes::LastPasses;
use super::limits::{MIRROR_REGISTRY_INTERVAL, MIRROR_STATE_REQUESTS};
use super::progress::ProgressTable;
use crate::backup::Backups;
use crate::registry::Schemas;

/// The settings with the addresses of the source's brokers and of its registry. Each is also the prefix of its client's properties.
pub const SOURCE: &str = "source";
pub const REGISTRY: &str = "registry";

/// The other parts of the node that mirrors use.
pub(crate) struct MirrorServices {
    pub(crate) config: Arc<Config>,
    pub(crate) cluster: Cluster,
    pub(crate) security: Arc<Security>,
    pub(crate) limits: Arc<ResourceLimits>,
    pub(crate) buckets: Arc<Buckets>,
    pub(crate) schemas: Arc<Schemas>,
    pub(crate) backups: Arc<Backups>,
}

/// The mirrors of a node: the services that they use, and the state that they share.
pub struct Mirrors {
    pub(super) config: Arc<Config>,
    pub(super) cluster: Cluster,
    pub(super) security: Arc<Security>,
    pub(super) limits: Arc<ResourceLimits>,
    pub(super) buckets: Arc<Buckets>,
    pub(super) schemas: Arc<Schemas>,
    pub(super) backups: Arc<Backups>,
    /// The allowlist of the sources' addresses, from `mirror.allow`.
    pub(super) guard: Arc<Guard>,
    /// The allowlist of hosts to which IAM tokens may be sent.
    pub(super) iam_guard: Arc<Guard>,
    pub(super) progress: ProgressTable,
    pub(super) last_passes: LastPasses,
    /// A reference counter: each connection that receives mirrored records holds a clone.
    pub(super) links: Arc<()>,
    /// The rate limiter of each source registry, by its URLs. Passes, commands and readers of unknown schemas share it.
    paces: Mutex<BTreeMap<String, Arc<Pace>>>,
    /// The problems that each mirror's last sync passes found, by mirror id. Only the controller's leader has any.
    pub(super) findings: Mutex<BTreeMap<Uuid, BTreeMap<MirrorPart, Vec<Finding>>>>,
    /// The schema versions that are known to be equal on both sides, for each mirror's registry.
    compared: Mutex<BTreeMap<RegistryKey, Arc<Compared>>>,
    /// Limits how many unknown schemas are looked for at once.
    pub(super) lookups: Semaphore,
}

/// A part of a mirror's state that is copied independently, so that a slow registry does not hold up offsets.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum MirrorPart {
    Topics,
    Settings,
    Clients,
    Schemas,
    Offsets,
}

/// The id of a mirror, and the URLs of its registry.
type RegistryKey = (Uuid, Option<String>);

/// The schema versions known to be equal in the source and the local registry, so that each is read only once.
#[derive(Default)]
pub(super) struct Compared(pub(super) Mutex<HashSet<VersionName>>);

impl Mirrors {
    pub(crate) fn new(services: MirrorServices, guard: Guard, iam_guard: Guard) -> Self {
        let MirrorServices { config, cluster, security, limits, buckets, schemas, backups } = services;
        Self {
            config,
            cluster,
            security,
            limits,
            buckets,
            schemas,
            backups,
            guard: Arc::new(guard),
            iam_guard: Arc::new(iam_guard),
            progress: ProgressTable::default(),
            last_passes: LastPasses::default(),
            links: Arc::new(()),
            paces: Mutex::default(),
            findings: Mutex::default(),
            compared: Mutex::default(),
            lookups: Semaphore::new(MIRROR_STATE_REQUESTS),
        }
    }

    /// Returns the rate limiter of the registry at these URLs, and drops unused ones.
    pub(super) fn pace(&self, image: &Image, urls: &str) -> Arc<Pace> {
        let mut paces = self.paces.lock();
        let pace = paces.entry(urls.to_owned()).or_insert_with(|| Arc::new(Pace::new(MIRROR_REGISTRY_INTERVAL)));
        let pace = Arc::clone(pace);

        paces.retain(|urls, pace| {
            let is_in_use = Arc::strong_count(pace) > 1;
            is_in_use || image.mirrors.iter().any(|mirror| mirror.settings.get(REGISTRY) == Some(urls))
        });
        pace
    }

    /// Returns the schema versions of a mirror that are known to be equal on both sides. Drops those of registries that
    /// are no longer copied.
    pub(super) fn compared(&self, image: &Image, mirror: &Mirror) -> Arc<Compared> {
        let key = |mirror: &Mirror| (mirror.uuid(), mirror.settings.get(REGISTRY).cloned());
        let mut all = self.compared.lock();
        all.retain(|known, _| image.mirrors.iter().any(|mirror| mirror.copies_schemas() && key(mirror) == *known));
        Arc::clone(all.entry(key(mirror)).or_default())
    }

    /// Returns the progress of a mirrored topic's partitions that this node leads.
    pub fn partitions_of(&self, topic_id: Uuid) -> Vec<MirroredPartition> {
        self.progress.partitions(topic_id)
    }

    /// Returns what a mirror does not copy, or what will not work here, the worst first.
    pub fn findings_of(&self, mirror_id: Uuid) -> Vec<Finding> {
        let all = self.findings.lock();
        let mut findings: Vec<_> =
            all.get(&mirror_id).into_iter().flat_map(BTreeMap::values).flatten().cloned().collect();
        findings.sort();
        findings.dedup();
        findings
    }
}
