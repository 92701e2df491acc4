//! The bucket of tiered storage and backups: an S3 server, Azure or a folder, behind the node's trait [`Bucket`].
//!
//! Code here moves bytes, and knows nothing about what they mean. Requests run on threads of their own, so that their
//! checksums and their TLS never delay a client. No error contains a secret.

mod counts;
mod folder;
mod limits;
mod pacer;
mod probe;
mod requests;
mod server;
mod store;
#[cfg(test)]
mod tests;

use std::sync::{Arc, OnceLock, Weak};

use highwater_bucket::url::{BucketUrl, parse_region};
use highwater_core::config::declared::tiering::{
    REMOTE_BUCKET, REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND, REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND,
    REMOTE_REGION,
};
use highwater_core::controller::image::Image;
use highwater_http::Proxy;
use highwater_node::Node;
use highwater_node::bucket::Bucket;
use highwater_node::tiering::read_owner;
use parking_lot::Mutex;
use tokio::time::Instant;

use self::counts::Counts;
use self::folder::Folder;
use self::limits::{BUCKET_SETTINGS_CHECK, BUCKET_TEST_BACKOFF};
use self::probe::Probe;
use self::requests::{OpenBucket, Shared};
use self::server::ServerBucket;
use self::store::Store;
use crate::base::page::Page;

/// The node's object storage bucket, which follows changes of the settings.
pub struct Buckets {
    node: Arc<Node>,
    proxy: Proxy,
    /// The bucket's threads, rate limits and counters. Created when a bucket is first set.
    shared: OnceLock<Result<Arc<Shared>, String>>,
    state: Mutex<BucketsState>,
    counts: Arc<Counts>,
}

/// The settings that choose a bucket, and that may change while a node runs.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Choice {
    /// The bucket's URL; empty if there is no bucket.
    pub url: String,
    pub region: String,
}

#[derive(Default)]
struct BucketsState {
    /// The metadata image that the bucket's settings were read from.
    image: Weak<Image>,
    choice: Choice,
    probe: Option<Arc<Probe>>,
    /// The result of the bucket's last test, or why it cannot be opened.
    tested: Option<Result<(), String>>,
}

impl Buckets {
    pub fn new(node: Arc<Node>, proxy: Proxy) -> Arc<Self> {
        Arc::new(Self { node, proxy, shared: OnceLock::new(), state: Mutex::default(), counts: Arc::default() })
    }

    /// Returns the configured bucket, even while its access test fails.
    pub fn current(&self) -> Option<Arc<dyn Bucket>> {
        Some(Arc::clone(&self.state().probe.as_ref()?.bucket) as Arc<dyn Bucket>)
    }

    /// Returns why a configured bucket could not be opened, or why its last access test failed.
    pub fn problem(&self) -> Option<String> {
        self.state().tested.clone()?.err()
    }

    /// Whether the bucket has passed its last access test.
    pub fn has_passed(&self) -> bool {
        self.state().tested == Some(Ok(()))
    }

    /// Returns the bucket settings that are in force.
    pub fn choice(&self) -> Choice {
        self.state().choice.clone()
    }

    /// Tests access to the bucket with these settings, which need not be the current one, using a small test object. If
    /// the settings name no bucket, only the region is checked.
    pub async fn test(&self, choice: &Choice) -> Result<(), String> {
        if choice.url.is_empty() {
            return parse_region(&choice.region).map(drop);
        }
        let probe = match self.current_probe(choice) {
            Some(probe) => probe,
            None => self.open(choice)?,
        };
        let tested = probe.run(self.node.image().cluster_id, self.node.identity().node_id).await;
        let tested = tested.map_err(|error| error.to_string());

        let mut state = self.state();
        if state.choice == *choice {
            state.tested = Some(tested.clone());
        }
        tested
    }

    /// Whether a bucket has this cluster's object `owner`.
    pub async fn has_owner(&self, choice: &Choice) -> Result<bool, String> {
        let bucket = self.open(choice)?.bucket.unpaced();
        let owner = read_owner(&bucket, self.node.image().cluster_id).await.map_err(|error| error.to_string())?;
        Ok(owner.is_some())
    }

    /// Returns `remote.bucket` from the node's static configuration. A cluster-wide setting overrides it.
    pub fn own_url(&self) -> Option<String> {
        REMOTE_BUCKET.get(&**self.node.static_config())
    }

    /// Tests the bucket after the start, after each change of its settings, and again for as long as the test fails.
    pub async fn watch(self: Arc<Self>) {
        let mut watched = Choice::default();
        let mut logged = None;
        let mut tests: u32 = 0;
        let mut next_test = Instant::now();
        loop {
            // The first test waits too, so that its syncs do not delay the first client.
            tokio::time::sleep(BUCKET_SETTINGS_CHECK).await;
            let choice = self.choice();
            if choice != watched {
                watched = choice;
                logged = None;
                tests = 0;
                next_test = Instant::now();
            }
            if watched.url.is_empty() {
                continue;
            }

            if !self.has_passed() && next_test <= Instant::now() {
                // The state has the result.
                let _ = self.test(&watched).await;
                next_test = Instant::now() + BUCKET_TEST_BACKOFF.pause(tests);
                tests = tests.saturating_add(1);
            }

            let tested = self.state().tested.clone();
            if let Some(result) = tested
                && logged.as_ref() != Some(&result)
            {
                log_test(&watched, &result);
                logged = Some(result);
            }
        }
    }

    pub fn write_metrics(&self, page: &mut Page) {
        self.counts.write(page);
    }

    /// Returns the current bucket with its access test, if it has the given settings.
    fn current_probe(&self, choice: &Choice) -> Option<Arc<Probe>> {
        let state = self.state();
        if state.choice == *choice { state.probe.clone() } else { None }
    }

    /// Returns the bucket state for the settings in the newest metadata image.
    fn state(&self) -> parking_lot::MutexGuard<'_, BucketsState> {
        let mut state = self.state.lock();
        let image = self.node.image();
        if state.image.as_ptr() == Arc::as_ptr(&image) {
            return state;
        }
        state.image = Arc::downgrade(&image);

        let settings = image.broker_settings(self.node.identity().node_id, self.node.static_config());
        let url = REMOTE_BUCKET.get(&settings).unwrap_or_default();
        let choice = Choice { url, region: REMOTE_REGION.get(&settings).unwrap_or_default() };
        if choice != state.choice {
            state.probe = None;
            state.tested = None;
            if !choice.url.is_empty() {
                match self.open(&choice) {
                    Ok(probe) => state.probe = Some(probe),
                    Err(why) => state.tested = Some(Err(why)),
                }
            }
            state.choice = choice;
        }
        if let Some(Ok(shared)) = self.shared.get() {
            shared.uploads.set_rate(REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND.limit(&settings));
            shared.downloads.set_rate(REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND.limit(&settings));
        }
        state
    }

    /// Creates the client for a bucket, without sending a request or accessing a file.
    fn open(&self, choice: &Choice) -> Result<Arc<Probe>, String> {
        let variable = |name: &str| std::env::var(name).ok();
        let own = self.node.static_config();
        let proxy = self.proxy.clone();
        let store: Arc<dyn Store> = match BucketUrl::parse(&choice.url)? {
            BucketUrl::Folder(path) => Arc::new(Folder::new(path)),
            BucketUrl::S3 { name, prefix } => {
                Arc::new(ServerBucket::s3(&name, prefix, &choice.region, own, proxy, &variable)?)
            }
            BucketUrl::Azure { container, prefix } => {
                Arc::new(ServerBucket::azure(container, prefix, own, proxy, &variable)?)
            }
        };
        let shared = self.shared.get_or_init(|| Shared::new(Arc::clone(&self.counts))).clone()?;
        Ok(Arc::new(Probe::new(OpenBucket::new(&choice.url, store, shared))))
    }
}

fn log_test(choice: &Choice, result: &Result<(), String>) {
    match result {
        Ok(()) => tracing::info!(bucket = choice.url, "the bucket works"),
        Err(cause) => tracing::warn!(bucket = choice.url, cause, "the test of the bucket failed"),
    }
}
