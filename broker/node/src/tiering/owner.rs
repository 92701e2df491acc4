//! The object `owner`, which tells whether the cluster's folder in the bucket is still this cluster's (tiering rule 8).
//!
//! The controller's leader commits a new token from time to time, and then writes it. A cluster that runs on a copy of
//! the disks, or that a restore has taken over, finds a token that it does not know. A node whose folder is not shared
//! finds none.

use highwater_core::controller::bucket::{BucketEdit, Owner, Rotation};
use highwater_protocol::ids::Monotonic;
use prost::Message;
use uuid::Uuid;

use super::files::{OWNER, cluster_key, seal, unseal};
use super::holds::Marker;
use super::job::{Job, JobError, back_off_ms};
use crate::base::bucket::{Bucket, BucketError};
use crate::limits::{OWNER_RETRY_MAX_MS, OWNER_ROTATION_MS};
use crate::node::bucket::tiering_status::{BucketStatus, Ownership};

/// The content of the object `owner`, which says which cluster owns the folder in the bucket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OwnerFile {
    /// The cluster that wrote the object `owner`.
    pub cluster_id: Uuid,
    /// The writing cluster's token at the time of the write.
    pub token: u64,
}

#[derive(Clone, PartialEq, Message)]
struct SavedOwner {
    #[prost(bytes = "vec", tag = "1")]
    cluster_id: Vec<u8>,
    #[prost(fixed64, tag = "2")]
    token: u64,
}

/// Reads `owner` in the folder of a cluster.
pub async fn read_owner(bucket: &dyn Bucket, cluster_id: Uuid) -> Result<Option<OwnerFile>, BucketError> {
    let key = cluster_key(cluster_id, OWNER);
    let SavedOwner { cluster_id, token } = match bucket.get(&key, None).await {
        Ok(bytes) => unseal(&key, bytes)?,
        Err(BucketError::NotFound(_)) => return Ok(None),
        Err(error) => return Err(error),
    };
    Ok(Some(OwnerFile { cluster_id: Uuid::from_slice(&cluster_id).unwrap_or_default(), token }))
}

/// The state of the job that reads `owner` on each node, and writes it on the controller's leader.
#[derive(Default)]
pub(super) struct OwnerChecks {
    checked_at: Monotonic,
    pause_ms: u64,
    /// The number of consecutive checks that have failed, or have not found that this cluster owns the folder.
    failed_checks: u32,
    /// The owner in the image at the last check.
    seen_owner: Option<Owner>,
    /// The clusters that this one was restored from, according to the image at the last check.
    seen_origins: Vec<Uuid>,
    written: Option<WrittenToken>,
}

/// The newest token, and since when this node has seen it written while it led the controller.
#[derive(Clone, Copy)]
struct WrittenToken {
    token: u64,
    since: Monotonic,
}

impl OwnerChecks {
    pub(super) fn is_due(&self, job: &Job) -> bool {
        let bucket = &job.node.image().bucket;
        let now = job.clock().now;
        let pause_ms =
            if job.shared.needs_owner_check.get() { self.pause_ms.min(back_off_ms(1)) } else { self.pause_ms };
        self.checked_at.after_ms(pause_ms) <= now
            || self.seen_owner != bucket.owner
            || self.seen_origins != bucket.origins
    }

    pub(super) async fn run(mut self, job: &Job) -> Self {
        let image = job.node.image();
        self.seen_owner = image.bucket.owner.clone();
        self.seen_origins = image.bucket.origins.clone();
        job.shared.needs_owner_check.set(false);

        let before = job.node.bucket_status();
        let mut status = match self.check(job).await {
            Ok(status) => status,
            Err(JobError::Interrupted) => before.clone(),
            Err(error) => {
                job.log_failure(&job.bucket.url(), &error);
                BucketStatus { failure: Some(error.to_string()), ..before.clone() }
            }
        };

        let is_fine = status.ownership == Ownership::Ours && status.failure.is_none();
        if is_fine && self.failed_checks > 0 {
            job.shared.recoveries.update(|count| count + 1);
        }
        self.failed_checks = if is_fine { 0 } else { self.failed_checks + 1 };
        self.checked_at = job.clock().now;
        self.pause_ms = rotation_ms(job) / 2;
        if !is_fine {
            self.pause_ms = back_off_ms(self.failed_checks).min(OWNER_RETRY_MAX_MS);
        }
        // The first failed check may come from an image that is a moment behind. It stops the jobs, and alarms nobody.
        if self.failed_checks == 1 && status.failure.is_none() {
            status.ownership = Ownership::Unknown;
        }
        if self.failed_checks == 3 && status.failure.is_none() {
            log_foreign(job, status.ownership);
        }
        job.node.tiering_status().set_bucket(status);
        self
    }

    async fn check(&mut self, job: &Job) -> Result<BucketStatus, JobError> {
        let mut stored = read(job, job.cluster_id()).await?;
        if job.node.controller().serving().is_some() {
            stored = self.lead(job, stored).await?;
        } else {
            self.written = None;
        }

        let mut foreign_origins = Vec::new();
        for origin in job.node.image().bucket.origins.clone() {
            if !has_taken_over(job, origin).await? {
                foreign_origins.push(origin);
            }
        }
        Ok(BucketStatus { ownership: ownership(job, stored), failure: None, foreign_origins })
    }

    /// Does the work of the controller's leader: claims the folder, writes the newest token to the object `owner`, and
    /// rotates the token when that is due. Returns the content of `owner` afterwards.
    async fn lead(&mut self, job: &Job, stored: Option<OwnerFile>) -> Result<Option<OwnerFile>, JobError> {
        let image = job.node.image();
        let owner = match &image.bucket.owner {
            Some(owner) if stored.is_some() || !image.may_claim(job.bucket.url()) => owner,
            _ => {
                let claim = Owner { url: job.bucket.url().to_owned(), tokens: vec![job.random()], ..Owner::default() };
                job.edit_bucket(BucketEdit::Claim(claim)).await?;
                return Err(JobError::Interrupted);
            }
        };

        let Some(&token) = owner.tokens.last() else { return Ok(stored) };
        let may_create = stored.is_none() && owner.is_new;
        let may_write = owner.takes_over || may_create || is_ours(job, stored);
        if !may_write {
            return Ok(stored);
        }

        let file = OwnerFile { cluster_id: job.cluster_id(), token };
        let mut folders = if owner.takes_over { image.bucket.origins.clone() } else { Vec::new() };
        if stored != Some(file) {
            folders.push(file.cluster_id);
        }
        for cluster_id in folders {
            let saved = SavedOwner { cluster_id: file.cluster_id.as_bytes().to_vec(), token };
            confirm_controller(job).await?;
            job.bucket.put(&cluster_key(cluster_id, OWNER), seal(&saved)).await?;
        }

        // A leader waits a whole period first. So the cluster that was running wins against a copy that has just
        // started.
        let now = job.clock().now;
        let since = match self.written {
            Some(written) if written.token == token => written.since,
            _ => now,
        };
        self.written = Some(WrittenToken { token, since });
        if owner.is_new || owner.takes_over || since.after_ms(rotation_ms(job)) <= now {
            job.edit_bucket(BucketEdit::Rotate(Rotation { from: token, to: job.random() })).await?;
        }
        Ok(Some(file))
    }
}

/// Makes sure that this node leads the controller right now. After a long pause it would write a token that the cluster
/// has forgotten, and all nodes would take the folder for another cluster's.
async fn confirm_controller(job: &Job) -> Result<(), JobError> {
    if planted!(OldTokenWritten) {
        return Ok(());
    }
    let deadline = job.clock().now.after_ms(rotation_ms(job));
    job.call(|node, _, outbox| node.controller().confirm_leadership(outbox)).await.await?;
    if job.clock().now <= deadline { Ok(()) } else { Err(JobError::Interrupted) }
}

/// Reads the object `owner` again, and fails unless this cluster still owns its folder. Call it before a step that
/// cannot be undone.
pub(super) async fn confirm_owner(job: &Job) -> Result<(), JobError> {
    if is_ours(job, read(job, job.cluster_id()).await?) {
        return Ok(());
    }
    job.shared.needs_owner_check.set(true);
    Err(JobError::Interrupted)
}

/// Returns the ids of the clusters whose folders this cluster owns: its own, and those that it was restored from and
/// has taken over. A folder is left out if an earlier owner still needs its objects.
pub(super) async fn owned_clusters(job: &Job) -> Result<Vec<Uuid>, JobError> {
    confirm_owner(job).await?;
    let mut owned = vec![job.cluster_id()];
    for origin in job.node.image().bucket.origins.clone() {
        if has_taken_over(job, origin).await? && !Marker::is_whole_folder_pinned(job.bucket.as_ref(), origin).await? {
            owned.push(origin);
        }
    }
    Ok(owned)
}

/// Whether `owner` in the folder of an earlier cluster names this one.
async fn has_taken_over(job: &Job, origin: Uuid) -> Result<bool, BucketError> {
    let stored = read(job, origin).await?;
    Ok(stored.is_some_and(|file| file.cluster_id == job.cluster_id()))
}

/// Reads the object `owner` in a cluster's folder. A damaged one counts as that of an unknown cluster, so that the
/// folder can be taken over.
async fn read(job: &Job, cluster_id: Uuid) -> Result<Option<OwnerFile>, BucketError> {
    match read_owner(job.bucket.as_ref(), cluster_id).await {
        Err(BucketError::Damaged(_)) => Ok(Some(OwnerFile { cluster_id: Uuid::nil(), token: 0 })),
        read => read,
    }
}

fn is_ours(job: &Job, stored: Option<OwnerFile>) -> bool {
    if planted!(OwnerIgnored) {
        return true;
    }
    let image = job.node.image();
    let known = stored.zip(image.bucket.owner.as_ref());
    known.is_some_and(|(file, owner)| file.cluster_id == job.cluster_id() && owner.tokens.contains(&file.token))
}

fn ownership(job: &Job, stored: Option<OwnerFile>) -> Ownership {
    let is_claimed = job.node.image().bucket.owner.as_ref().is_some_and(|owner| !owner.is_new);
    // A node that was paused or cut off lacks the newest tokens. Only the controller's leader can tell them from those
    // of a copy.
    let may_be_behind = job.node.controller().serving().is_none();
    match stored {
        _ if is_ours(job, stored) => Ownership::Ours,
        Some(file) if file.cluster_id == job.cluster_id() && may_be_behind => Ownership::Unknown,
        Some(file) => Ownership::Foreign { cluster_id: Some(file.cluster_id).filter(|id| !id.is_nil()) },
        None if is_claimed => Ownership::Missing,
        None => Ownership::Unknown,
    }
}

/// Returns the interval between two rotations of the owner token. It is far below the deletion delay, so that a copy of
/// the cluster is stopped well before it could delete anything.
fn rotation_ms(job: &Job) -> u64 {
    OWNER_ROTATION_MS.min(job.config().delete_delay_ms / 4)
}

fn log_foreign(job: &Job, ownership: Ownership) {
    let cause = match ownership {
        Ownership::Unknown | Ownership::Ours => return,
        Ownership::Missing => {
            "its object `owner` is missing: this is another bucket, or a folder that is not mounted or shared"
        }
        Ownership::Foreign { .. } => "another cluster owns it: a restored one, or one on a copy of these disks",
    };
    tracing::warn!(
        bucket = job.bucket.url(),
        cause,
        "this node uploads nothing, and deletes no tiered segment from its disk; `highwater cluster health` says what to do"
    );
}
