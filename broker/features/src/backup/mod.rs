//! The backup of the cluster's state and groups, and the restore of clusters and topics. Records are not handled here: the leader
//! of each partition uploads them, and carries out the plan that a restore has left in its folder.
//!
//! Invariant: a restore adds nothing but pins to the folders of other clusters, and a backup has no secret.

mod ancestors;
mod catalog;
mod cluster;
mod descendants;
mod disk_space;
mod earlier_records;
mod erasure;
pub(crate) mod groups;
mod kept;
mod last_backup;
mod left_out;
mod limits;
mod lineage;
mod lost_offsets;
mod lost_partitions;
mod objects;
mod partitions;
mod positions;
mod report;
mod running_members;
mod service;
mod take_over;
mod tasks;
mod times;
mod topic;
mod trim;
mod used_ids;
mod verification;
mod writer;

use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::controller::restore::Step;
use highwater_core::controller::{Request, requests};
use highwater_core::rejection::Rejection;
use highwater_core::typed_request::TypedRequest;
use highwater_node::bucket::{Bucket, BucketError};
use highwater_node::tiering::{Ownership, RestorePoint, read_owner};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::limits::{CONTROLLER_CHECK, CONTROLLER_WAIT};
use highwater_services::cluster::Cluster;
use highwater_services::security::OwnChanges;
use tokio::time::{Instant, sleep};

pub use self::kept::warnings;
pub use self::last_backup::{back_up_last, gets_last_backup};
use self::limits::OWNER_WAIT;
pub use self::lost_offsets::LostOffsets;
pub(crate) use self::report::Report;
pub use self::service::{BackupStatus, Backups};
pub use self::trim::back_up_before_trim;
pub use self::writer::back_up;

/// The client id under which the audit log records the changes of a restore.
const AUDIT_CLIENT: &str = "restore";

/// One request of `highwater restore` or `highwater backup`.
pub struct Restore {
    backups: Arc<Backups>,
    bucket: Arc<dyn Bucket>,
    /// Whether the request only reports what it would do.
    is_dry_run: bool,
    /// The time and history of the backup to restore.
    pub point: RestorePoint,
    /// Whether a topic is restored without its schemas.
    pub skips_schemas: bool,
}

impl Restore {
    /// Prepares a request on the cluster's bucket. `url` is where the operator expects the backup, or empty. Fails if
    /// the cluster has no usable bucket, or another one than `url`.
    pub fn new(backups: &Arc<Backups>, url: &str, is_dry_run: bool) -> Result<Self, Rejection> {
        let url = url.trim().trim_end_matches('/');
        let expected = if url.is_empty() { "s3://NAME/PREFIX" } else { url };
        let advice =
            format!("start all nodes with `-D remote.bucket={expected:.1000}`, and with the keys of that bucket");
        let Some(bucket) = backups.buckets.current() else {
            let problem = backups.buckets.problem().map(|why| format!("the bucket cannot be used: {why}"));
            return Err(invalid(problem.unwrap_or_else(|| format!("the cluster has no bucket: {advice}"))));
        };
        if !url.is_empty() && url != bucket.url().trim_end_matches('/') {
            return Err(invalid(format!("a restore reads only the cluster's own bucket, {}: {advice}", bucket.url())));
        }
        Ok(Self {
            backups: Arc::clone(backups),
            bucket,
            is_dry_run,
            point: RestorePoint::default(),
            skips_schemas: false,
        })
    }

    /// Takes the lock that serializes restores on this node, and then waits until this node's metadata image has all
    /// changes committed so far.
    async fn lock_restores(&self) -> Result<tokio::sync::MutexGuard<'_, ()>, Rejection> {
        let lock = self.backups.lock.lock().await;
        ask_controller(&self.backups.cluster, requests::no_change()).await?;
        Ok(lock)
    }

    /// Waits until the cluster may write into its own folder. A new cluster needs a moment for that.
    async fn wait_for_own_folder(&self) -> Result<(), Rejection> {
        self.check_owner_exists().await?;
        let deadline = Instant::now() + OWNER_WAIT;
        while !matches!(self.backups.cluster.node().bucket_status().ownership, Ownership::Ours) {
            if Instant::now() >= deadline {
                let why = self
                    .backups
                    .cluster
                    .node()
                    .bucket_status()
                    .failure
                    .map(|why| format!(" ({why})"))
                    .unwrap_or_default();
                let url = self.bucket.url();
                return Err(invalid(format!(
                    "this cluster does not own its folder in {url}{why}: see `highwater cluster health`"
                )));
            }
            sleep(CONTROLLER_CHECK).await;
        }
        Ok(())
    }

    /// Fails if the bucket has lost this cluster's `owner` object, for example because it was emptied. The nodes notice
    /// that only at their next check, and waiting does not fix it.
    async fn check_owner_exists(&self) -> Result<(), Rejection> {
        let image = self.backups.cluster.image();
        let url = self.bucket.url();
        let was_written = image.bucket.owner.as_ref().is_some_and(|owner| !owner.is_new && !owner.takes_over);
        if was_written && !image.may_claim(url) && matches!(read_owner(&*self.bucket, image.cluster_id).await, Ok(None))
        {
            return Err(invalid(format!(
                "{url} lacks {}/owner. If it is the wrong bucket or is not mounted, correct that. If it was emptied or is new, run \
                 `highwater backup take-over` and then `highwater backup now`, which uploads all that the disks have",
                image.cluster_id
            )));
        }
        Ok(())
    }
}

/// Asks the controller to apply one step of a restore. Completes once this node's metadata image includes the step.
pub async fn make_step(backups: &Backups, step: Step) -> Result<(), Rejection> {
    change_cluster(backups, requests::Restore(Box::new(step), Arc::clone(backups.cluster.node().static_config())))
        .await?;
    backups.cluster.notifiers().reconciler.notify();
    Ok(())
}

/// Sends a change to the controller, and records it in the audit log.
async fn change_cluster(
    backups: &Backups,
    request: impl TypedRequest<Request, Reply = Result<(), Rejection>>,
) -> Result<(), Rejection> {
    let request = request.erase();
    let changes = backups.cluster.image().summarize(request.as_any());
    let audited = OwnChanges::new(backups.security.audit(), AUDIT_CLIENT, ApiKey::RestoreBackup, changes);

    let reply = ask_controller(&backups.cluster, request).await?;
    audited.finish(&reply);
    reply
}

/// Returns the controller's reply to a command, or an error if it does not answer.
async fn ask_controller<R: TypedRequest<Request>>(cluster: &Cluster, request: R) -> Result<R::Reply, Rejection> {
    let reply = cluster.act(|actions| cluster.ask_controller(request, CONTROLLER_WAIT, actions));
    reply.await.map_err(|_| silent("the controller"))
}

/// Whether a topic has `remote.log.copy.disable=true`.
fn is_copy_disabled(backups: &Backups, image: &Image, topic: &str) -> bool {
    image
        .topic_config(topic, backups.cluster.node_id(), backups.cluster.node().static_config())
        .tiering
        .is_copy_disabled
}

fn invalid(message: String) -> Rejection {
    Rejection::new(ErrorCode::InvalidRequest, message)
}

fn silent(who: &str) -> Rejection {
    Rejection::new(
        ErrorCode::RequestTimedOut,
        format!("{who} does not answer: see `highwater cluster health`, and run this again"),
    )
}

fn bucket_failed(error: BucketError) -> Rejection {
    Rejection::new(ErrorCode::KafkaStorageError, error.to_string())
}

/// Runs `work` on a blocking thread. Use it for work whose time grows with the size of the cluster's state.
async fn compute<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    tokio::task::spawn_blocking(work).await.expect("work on a backup must not panic")
}
