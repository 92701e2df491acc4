//! The bucket of tiered storage and backups: an S3 server or a folder, behind the node's trait [`Bucket`].
//!
//! Code here moves bytes, and knows nothing about what they mean. Requests run on threads of their own, so that their
//! checksums and their TLS never delay a client. No error contains a secret.

mod answers;
mod counts;
mod credentials;
mod folder;
mod pacer;
mod probe;
mod requests;
mod s3;
mod store;
mod transport;

use std::sync::{Arc, OnceLock, Weak};

use highwater_core::config::describe::broker_value;
use highwater_core::controller::image::Image;
use highwater_node::Node;
use highwater_node::bucket::Bucket;
use parking_lot::Mutex;

use self::folder::Folder;
use self::requests::{OpenBucket, Shared};
use self::s3::S3;
use self::store::Store;
use crate::base::limits::{BUCKET_SETTINGS_CHECK, BUCKET_TEST_PAUSES};
use crate::config::BucketUrl;

/// The bucket that the settings name now.
pub(crate) struct Buckets {
    node: Arc<Node>,
    /// Exists once a bucket was set.
    shared: OnceLock<Result<Arc<Shared>, String>>,
    state: Mutex<State>,
    /// Is held during a test, because all tests use the same object.
    testing: tokio::sync::Mutex<()>,
}

/// The settings that choose a bucket, and that may change while a node runs.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Choice {
    /// Is empty if there is no bucket.
    pub(crate) url: String,
    pub(crate) region: String,
}

#[derive(Default)]
struct State {
    /// The image whose settings these are.
    image: Weak<Image>,
    choice: Choice,
    bucket: Option<Arc<OpenBucket>>,
    problem: Option<String>,
}

impl Buckets {
    pub(crate) fn new(node: Arc<Node>) -> Arc<Self> {
        Arc::new(Self {
            node,
            shared: OnceLock::new(),
            state: Mutex::default(),
            testing: tokio::sync::Mutex::default(),
        })
    }

    /// Returns the bucket, also while its test fails.
    #[allow(dead_code, reason = "tiering calls it")]
    pub(crate) fn current(&self) -> Option<Arc<dyn Bucket>> {
        self.state().bucket.clone().map(|bucket| bucket as Arc<dyn Bucket>)
    }

    /// Returns why there is no bucket though one is set, or why its last test failed.
    pub(crate) fn problem(&self) -> Option<String> {
        self.state().problem.clone()
    }

    /// Returns the settings in force.
    pub(crate) fn choice(&self) -> Choice {
        self.state().choice.clone()
    }

    /// Tries a test object in a bucket, which need not be the current one.
    pub(crate) async fn test(&self, choice: &Choice) -> Result<(), String> {
        let _turn = self.testing.lock().await;
        let current = Some(self.state()).filter(|state| state.choice == *choice).and_then(|state| state.bucket.clone());
        let tested = match current.map_or_else(|| self.open(choice), Ok) {
            Ok(bucket) => probe::run(&bucket, self.node.image().cluster_id, self.node.identity().node_id).await,
            Err(problem) => Err(problem),
        };

        let mut state = self.state();
        if state.choice == *choice {
            state.problem = tested.clone().err();
        }
        tested
    }

    /// Tests the bucket at the start, after each change of its settings, and again for as long as the test fails.
    pub(crate) async fn watch(self: Arc<Self>) {
        let (shortest, longest) = BUCKET_TEST_PAUSES;
        let (mut tested, mut logged) = (Choice::default(), None);
        let (mut pause, mut next_test) = (shortest, tokio::time::Instant::now());
        loop {
            let choice = self.choice();
            if choice != tested {
                (pause, logged) = (shortest, None);
            }
            let is_due = self.problem().is_some() && next_test <= tokio::time::Instant::now();
            if !choice.url.is_empty() && (choice != tested || is_due) {
                let result = self.test(&choice).await;
                if logged.as_ref() != Some(&result) {
                    log_test(&choice, &result);
                }
                logged = Some(result);
                next_test = tokio::time::Instant::now() + pause;
                pause = longest.min(pause * 2);
            }
            tested = choice;
            tokio::time::sleep(BUCKET_SETTINGS_CHECK).await;
        }
    }

    /// Returns the state for the newest image.
    fn state(&self) -> parking_lot::MutexGuard<'_, State> {
        let mut state = self.state.lock();
        let image = self.node.image();
        if state.image.as_ptr() == Arc::as_ptr(&image) {
            return state;
        }
        state.image = Arc::downgrade(&image);

        let settings = image.broker_settings(self.node.identity().node_id, self.node.static_config());
        let value = |name| broker_value(name, &settings).trim().to_owned();
        let choice = Choice { url: value("remote.bucket"), region: value("remote.region") };
        if choice != state.choice {
            let opened = (!choice.url.is_empty()).then(|| self.open(&choice)).transpose();
            (state.bucket, state.problem) = (opened.clone().ok().flatten(), opened.err());
            state.choice = choice;
        }
        if let Some(Ok(shared)) = self.shared.get() {
            let rate = |name| value(name).parse().unwrap_or(u64::MAX);
            shared.uploads.set_rate(rate("remote.log.manager.copy.max.bytes.per.second"));
            shared.downloads.set_rate(rate("remote.log.manager.fetch.max.bytes.per.second"));
        }
        state
    }

    /// Sends no request, and touches no file.
    fn open(&self, choice: &Choice) -> Result<Arc<OpenBucket>, String> {
        let store: Arc<dyn Store> = match BucketUrl::parse(&choice.url)? {
            BucketUrl::Folder(path) => Arc::new(Folder::new(path)),
            BucketUrl::S3 { name, prefix } => {
                let variable = |name: &str| std::env::var(name).ok();
                Arc::new(S3::new(&name, prefix, &choice.region, self.node.static_config(), &variable)?)
            }
        };
        let shared = self.shared.get_or_init(Shared::new).clone()?;
        Ok(Arc::new(OpenBucket::new(&choice.url, store, shared)))
    }
}

fn log_test(choice: &Choice, result: &Result<(), String>) {
    match result {
        Ok(()) => tracing::info!(bucket = choice.url, "the bucket works"),
        Err(cause) => tracing::warn!(bucket = choice.url, cause, "the test of the bucket failed; trying again"),
    }
}
