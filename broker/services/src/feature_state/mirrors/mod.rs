//! What a node keeps in memory for all mirrors: the progress of partitions, and what the passes over each source have found.

pub mod findings;
pub mod last_passes;
pub mod progress;

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use highwater_client::internal::Pace;
use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::Mirror;
use highwater_core::controller::registry::VersionName;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use uuid::Uuid;

use self::findings::Finding;
use self::last_passes::LastPasses;
use self::progress::ProgressTable;
use crate::feature_state::limits::{MIRROR_REGISTRY_INTERVAL, MIRROR_STATE_REQUESTS};
use crate::outgoing::Guard;

/// The settings with the addresses of the source's brokers and of its registry. Each is also the prefix of its client's properties.
pub const SOURCE: &str = "source";
pub const REGISTRY: &str = "registry";

/// What all mirrors of a node share.
pub struct Mirrors {
    pub guard: Arc<Guard>,
    /// The allowlist of hosts to which IAM tokens may be sent.
    pub iam_guard: Arc<Guard>,
    pub progress: ProgressTable,
    pub last_passes: LastPasses,
    /// A reference counter: each connection that receives mirrored records holds a clone.
    pub links: Arc<()>,
    /// The rate limiter of each source registry, by its URLs. Passes, commands and readers of unknown schemas share it.
    paces: Mutex<BTreeMap<String, Arc<Pace>>>,
    /// The problems that each mirror's last sync passes found, by mirror id. Only the controller's leader has any.
    pub findings: Mutex<BTreeMap<Uuid, BTreeMap<MirrorPart, Vec<Finding>>>>,
    /// The schema versions that are known to be equal on both sides, for each mirror's registry.
    compared: Mutex<BTreeMap<RegistryKey, Arc<Compared>>>,
    /// Limits how many unknown schemas are looked for at once.
    pub lookups: Semaphore,
}

/// A part of a mirror's state that is copied independently, so that a slow registry does not hold up offsets.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum MirrorPart {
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
pub struct Compared(pub Mutex<HashSet<VersionName>>);

impl Mirrors {
    pub fn new(guard: Guard, iam_guard: Guard) -> Self {
        Self {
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
    pub fn pace(&self, image: &Image, urls: &str) -> Arc<Pace> {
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
    pub fn compared(&self, image: &Image, mirror: &Mirror) -> Arc<Compared> {
        let key = |mirror: &Mirror| (mirror.uuid(), mirror.settings.get(REGISTRY).cloned());
        let mut all = self.compared.lock();
        all.retain(|known, _| image.mirrors.iter().any(|mirror| mirror.copies_schemas() && key(mirror) == *known));
        Arc::clone(all.entry(key(mirror)).or_default())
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
