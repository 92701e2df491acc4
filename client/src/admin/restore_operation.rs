//! The operations of the RestoreBackup request, which the client and the broker share.

/// What a RestoreBackup request asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RestoreOperation {
    /// List the backups.
    List = 0,
    /// Restore a whole cluster.
    Cluster = 1,
    /// Restore one topic.
    Topic = 2,
    /// Take ownership of the cluster's folder in the bucket, so that its previous owner can no longer upload.
    TakeOver = 3,
    /// Give up the restore of a cluster.
    Cancel = 4,
    /// Restore a cluster at a time, or from a history. An older release would ignore those fields.
    EarlierCluster = 5,
    /// Restore one topic as of an earlier time, or from a history. An older release would ignore those fields.
    EarlierTopic = 6,
    /// Delete an abandoned backup series.
    DeleteHistory = 7,
    /// Stop keeping the backups from which a cluster was restored.
    Unpin = 8,
    /// Delete the backups of a topic from before a time.
    DeleteBackups = 9,
    /// Report the offset up to which the bucket has a backup of each partition of a topic.
    Ends = 10,
    /// Remove the findings of restores and promotions from the cluster's health warnings. This needs no bucket.
    Dismiss = 11,
    /// Back up all that is acknowledged.
    BackUpNow = 12,
    /// Compare the bucket with what the cluster believes it has.
    Verify = 13,
    /// Compare the bucket with what the cluster believes it has, and read all bytes.
    VerifyBytes = 14,
    /// Delete a topic without its last backup. DeleteTopics has no field for that.
    DeleteTopic = 15,
    /// Back up one topic, before some of its records are deleted.
    BackUpTopic = 16,
}

impl RestoreOperation {
    /// Finds an operation by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        let all = [
            Self::List,
            Self::Cluster,
            Self::Topic,
            Self::TakeOver,
            Self::Cancel,
            Self::EarlierCluster,
            Self::EarlierTopic,
            Self::DeleteHistory,
            Self::Unpin,
            Self::DeleteBackups,
            Self::Ends,
            Self::Dismiss,
            Self::BackUpNow,
            Self::Verify,
            Self::VerifyBytes,
            Self::DeleteTopic,
            Self::BackUpTopic,
        ];
        all.into_iter().find(|operation| *operation as i8 == number)
    }
}
