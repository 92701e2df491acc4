//! Planted mistakes by name: those of the machines and the node, and those of storage that can harm a cluster.

use highwater_core::planted as core;
use highwater_node::planted as node;
use highwater_storage::planted as storage;

/// A planted mistake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bug {
    /// In a machine.
    Core(core::Bug),
    /// In the node.
    Node(node::Bug),
    /// In storage.
    Storage(storage::Bug),
}

impl From<core::Bug> for Bug {
    fn from(bug: core::Bug) -> Self {
        Self::Core(bug)
    }
}

impl From<node::Bug> for Bug {
    fn from(bug: node::Bug) -> Self {
        Self::Node(bug)
    }
}

impl From<storage::Bug> for Bug {
    fn from(bug: storage::Bug) -> Self {
        Self::Storage(bug)
    }
}

/// Mistakes of storage that lose data of a cluster. `storage/tests/storage/crash` knows all of them.
const OF_STORAGE: [storage::Bug; 10] = [
    storage::Bug::RecordNotSynced,
    storage::Bug::HardStateNotRepeated,
    storage::Bug::SegmentNotSynced,
    storage::Bug::NamesNotSynced,
    storage::Bug::CutNotJournalled,
    storage::Bug::LogNameNotSynced,
    storage::Bug::RenameNotSynced,
    storage::Bug::ReplayKeepsTail,
    storage::Bug::FailedSyncForgotten,
    storage::Bug::DamageCut,
];

/// Mistakes about transactions, each with the beginning of the name of a test that notices it.
const OF_TRANSACTIONS: &[(Bug, &str)] = &[
    (Bug::Node(node::Bug::EffectsBeforeCommit), "s08"),
    (Bug::Core(core::Bug::RepeatedMarkerCounts), "s07"),
    (Bug::Core(core::Bug::VerificationSkipped), "s01_a_late"),
    (Bug::Core(core::Bug::MarkerLeavesQueue), "s04"),
    (Bug::Node(node::Bug::StableBeforeCommit), "s25"),
    (Bug::Core(core::Bug::OpenTransactionsIgnored), "s25"),
    (Bug::Storage(storage::Bug::AbortedListReadLater), "s26"),
    (Bug::Storage(storage::Bug::AbortedRecordsStay), "s28"),
    (Bug::Storage(storage::Bug::AbortedKeysCount), "s29"),
    (Bug::Node(node::Bug::UnstableCompacted), "s30"),
    (Bug::Core(core::Bug::SnapshotWithoutTransactions), "s24"),
    (Bug::Core(core::Bug::MarkersNotSentAgain), "s09"),
    (Bug::Node(node::Bug::LeaderlessCountsAsDeleted), "s19"),
    (Bug::Core(core::Bug::TopicsMatchedByName), "s21"),
    (Bug::Core(core::Bug::LastNotWritten), "s13"),
    (Bug::Core(core::Bug::NextNotWritten), "s14"),
    (Bug::Core(core::Bug::AbortedOffsetsCount), "an_abort_drops"),
    (Bug::Core(core::Bug::PendingOffsetsWin), "s32"),
    (Bug::Core(core::Bug::PendingOffsetsUnseen), "s33"),
    (Bug::Core(core::Bug::TimeoutKeepsEpoch), "s01_a_batch"),
    (Bug::Core(core::Bug::FenceBumpsOnce), "s18_a_zombie"),
    (Bug::Core(core::Bug::InitRepeatsEnd), "s18_a_restored"),
    (Bug::Core(core::Bug::LateVerificationCounts), "s02"),
    (Bug::Core(core::Bug::EmptyMarkerSkipped), "s02"),
    (Bug::Core(core::Bug::EndKeepsEpoch), "s05_a_delayed"),
    (Bug::Core(core::Bug::RepeatedMarkerRejected), "s10"),
    (Bug::Core(core::Bug::CoordinatorEpochDecides), "s12"),
    (Bug::Core(core::Bug::LastEpochGivenOut), "s15"),
    (Bug::Core(core::Bug::TimeoutFollowsClock), "a_wrong_clock"),
    (Bug::Node(node::Bug::OldImageBelieved), "s20_an_old"),
    (Bug::Node(node::Bug::CommitCountsAsImage), "s20_an_image"),
    (Bug::Node(node::Bug::DeletedTopicAwaited), "a_deleted_topic"),
    (Bug::Core(core::Bug::TransactionAcknowledgedEarly), "s22"),
    (Bug::Storage(storage::Bug::AbortedEntryStays), "s27"),
    (Bug::Node(node::Bug::UnstableBytesWake), "s31"),
    (Bug::Core(core::Bug::OpenProducerExpires), "s34"),
    (Bug::Core(core::Bug::RetryingProducerForgotten), "producers::a_crowded"),
    (Bug::Core(core::Bug::OldConnectionCounts), "s06"),
    (Bug::Node(node::Bug::HangingIgnored), "a_hanging"),
    (Bug::Node(node::Bug::SilentCoordinatorIgnored), "a_silent_coordinator"),
    (Bug::Core(core::Bug::HangingNotCheckedAgain), "a_transaction_that_began"),
];

/// The same for queues.
const OF_QUEUES: &[(Bug, &str)] = &[
    (Bug::Core(core::Bug::QueueBeginsUnsaved), "queues::s03_where"),
    (Bug::Core(core::Bug::SettledBeforeSave), "queues::s06_a_late"),
    (Bug::Core(core::Bug::LateSaveConfirmsAll), "queues::s06_a_late"),
    (Bug::Core(core::Bug::OvertakenSaveCounts), "queues::s06_an_overtaken"),
    (Bug::Core(core::Bug::OldLeaderSaves), "queues::s07"),
    (Bug::Core(core::Bug::QueueIgnoresLostRecords), "queues::s15"),
    (Bug::Core(core::Bug::OldGenerationSaves), "queues::s16_a_reset"),
    (Bug::Core(core::Bug::OldSubscriptionLoaded), "queues::s16_a_subscription"),
    (Bug::Core(core::Bug::QueuesBeforeUpgrade), "queues::s21"),
    (Bug::Core(core::Bug::QueueDeliversEarly), "queues::s28"),
    (Bug::Core(core::Bug::FailedRecordsUnsaved), "queues::s29"),
    (Bug::Core(core::Bug::KeyFreedBeforeSave), "queues::s30_a_key"),
];

/// The same for the schema registry.
const OF_SCHEMAS: &[(Bug, &str)] = &[
    (Bug::Core(core::Bug::StaleSchemaEditStored), "registry::of_two_schemas"),
    (Bug::Core(core::Bug::ReferencedVersionDeleted), "registry::a_reference"),
    (Bug::Core(core::Bug::ImportTakesUsedId), "registry::an_import"),
];

/// The same for tiered storage and backups.
const OF_TIERING: &[(Bug, &str)] = &[
    (Bug::Core(core::Bug::EveryUploadCounts), "tiering::uploading::two_uploads"),
    (Bug::Core(core::Bug::OldJobCounts), "tiering::uploading::a_job_of"),
    (Bug::Node(node::Bug::UploadSkipsSegments), "tiering::uploading::a_new_leader"),
    (Bug::Node(node::Bug::DeletedAfterFailure), "tiering::uploading::the_row_of"),
    (Bug::Node(node::Bug::UnstableUploaded), "tiering::uploading::an_object_lists"),
    (Bug::Storage(storage::Bug::OnlyOwnMarkersListed), "tiering::uploading::an_object_lists"),
    (Bug::Core(core::Bug::SnapshotWithoutRows), "tiering::uploading::a_replica_that"),
    (Bug::Node(node::Bug::TrimmedByFoldedRows), "tiering::trimming::a_file_stays_until_its_row_is_committed"),
    (Bug::Node(node::Bug::TrimmedBeforeCheckpoint), "tiering::trimming::a_file_stays_until_its_row_is_durable"),
    (Bug::Node(node::Bug::TrimmedWithoutRow), "tiering::trimming::a_bucket_that"),
    (Bug::Node(node::Bug::BytesCountedTwice), "tiering::trimming::every_leader"),
    (Bug::Node(node::Bug::UntieredByOldImage), "tiering::trimming::a_leader_with"),
    (Bug::Node(node::Bug::FirstFileReadInstead), "tiering::reading::a_read_below"),
    (Bug::Node(node::Bug::BucketTakenForHole), "tiering::reading::a_queue_that"),
    (Bug::Node(node::Bug::TieredEpochsForgotten), "tiering::reading::an_epoch"),
    (Bug::Node(node::Bug::DeletedAtOnce), "tiering::deleting::an_object_outlives"),
    (Bug::Core(core::Bug::CutRowDropped), "tiering::deleting::an_object_stays"),
    (Bug::Node(node::Bug::ManifestNotReadBack), "tiering::backups::a_manifest"),
    (Bug::Node(node::Bug::MissedTombstoneIgnored), "tiering::backups::a_backup"),
    (Bug::Node(node::Bug::LeftHistoryReplaced), "tiering::histories::a_stale_replica"),
    (Bug::Node(node::Bug::TrimmedUnchecked), "tiering::losses::no_loss"),
    (Bug::Node(node::Bug::ReplacedUnchecked), "tiering::losses::a_replica_that"),
    (Bug::Node(node::Bug::HoldsIgnored), "tiering::histories::a_stale_replica"),
    (Bug::Node(node::Bug::OnlyEndsCompared), "tiering::histories::a_longer_log"),
    (Bug::Node(node::Bug::UnfinishedBackupCounts), "tiering::histories::a_first_upload"),
    (Bug::Node(node::Bug::UnknownFoldersEmptied), "tiering::deleting::a_folder_stays"),
    (Bug::Node(node::Bug::OwnerIgnored), "tiering::owners::"),
    (Bug::Node(node::Bug::OldTokenWritten), "tiering::owners::a_controller"),
];

/// The same for mirrors.
const OF_MIRRORS: &[(Bug, &str)] = &[
    (Bug::Core(core::Bug::CopyAtAnyOffset), "mirror::records::an_answer_that"),
    (Bug::Core(core::Bug::AbortedRecordsCopied), "mirror::records::an_aborted"),
    (Bug::Core(core::Bug::CopiesHaveProducers), "mirror::records::a_local_producer"),
    (Bug::Core(core::Bug::MarkerAmongCopies), "mirror::records::a_local_transaction"),
    (Bug::Core(core::Bug::FilledToLogStart), "mirror::records::a_log_may_start"),
    (Bug::Node(node::Bug::MirroredTopicExpires), "mirror::records::retention"),
    (Bug::Core(core::Bug::SourceEpochIgnored), "mirror::records::a_replaced_tail"),
    (Bug::Core(core::Bug::MissedTombstonesCopied), "mirror::records::a_tombstone"),
    (Bug::Core(core::Bug::MirrorFollowsImage), "mirror::promoting::a_leader_with"),
    (Bug::Core(core::Bug::NewPartitionPromoted), "mirror::promoting::a_partition_that"),
    (Bug::Core(core::Bug::SourceEpochCommitted), "mirror::groups::a_copied_offset"),
    (Bug::Core(core::Bug::CopiedOffsetNotCapped), "mirror::groups::groups_that"),
    (Bug::Core(core::Bug::CopyReplacesCommit), "mirror::groups::a_copy_does"),
];

/// The same for disks that hang.
const OF_DISKS: &[(Bug, &str)] = &[
    (Bug::Node(node::Bug::StuckDiskIgnored), "stuck_disks::a_leader"),
    (Bug::Node(node::Bug::SlowFollowerIsSilent), "stuck_disks::slow_flushes"),
];

/// The same for slow and half reachable nodes.
const OF_SLOWNESS: &[(Bug, &str)] = &[
    (Bug::Node(node::Bug::WindowIgnored), "slowness::a_returning"),
    (Bug::Node(node::Bug::UnconfirmedSentAgain), "slowness::a_returning"),
    (Bug::Node(node::Bug::SilentFollowerKeepsWindow), "slowness::an_offline"),
    (Bug::Node(node::Bug::CommitWaitsDespiteConsumer), "slowness::only_a_follower"),
    (Bug::Node(node::Bug::BacklogAcknowledged), "slowness::a_planned_stop"),
    (Bug::Node(node::Bug::StalledLeaderStays), "slowness::a_leader_whose_large"),
    (Bug::Node(node::Bug::SlowDiskLeads), "slowness::a_slow_disk"),
    (Bug::Node(node::Bug::DemotionNeverLonger), "slowness::a_slow_disk"),
    (Bug::Node(node::Bug::AllSlowCountsAsOneSlow), "slowness::no_leadership"),
    (Bug::Node(node::Bug::SendOnlyNodeServes), "slowness::a_node_that_hears"),
    (Bug::Node(node::Bug::CutLinkIgnored), "slowness::the_third_node"),
];

/// The mistakes that have a schedule, by subject.
const SUBJECTS: [(&str, &[(Bug, &str)]); 7] = [
    ("transactions", OF_TRANSACTIONS),
    ("queues", OF_QUEUES),
    ("schemas", OF_SCHEMAS),
    ("tiering", OF_TIERING),
    ("mirrors", OF_MIRRORS),
    ("disks", OF_DISKS),
    ("slowness", OF_SLOWNESS),
];

impl Bug {
    /// All mistakes that a run can make.
    pub fn all() -> impl Iterator<Item = Self> {
        let nodes = node::Bug::ALL.iter().copied().map(Self::Node);
        let others = nodes.chain(OF_STORAGE.into_iter().map(Self::Storage)).filter(|bug| bug.schedule().is_none());
        others.chain(SUBJECTS.iter().flat_map(|(_, list)| *list).map(|(bug, _)| *bug))
    }

    /// The test that notices it, if it has a subject.
    pub fn schedule(self) -> Option<&'static str> {
        SUBJECTS.iter().flat_map(|(_, list)| *list).find(|(bug, _)| *bug == self).map(|(_, schedule)| *schedule)
    }

    /// Whether it is a mistake about `transactions`, `queues`, `schemas`, `tiering`, `mirrors`, `disks` or `slowness`.
    pub fn is_about(self, subject: &str) -> bool {
        SUBJECTS.iter().any(|(name, list)| *name == subject && list.iter().any(|(bug, _)| *bug == self))
    }

    /// Describes the mistake.
    pub fn what(self) -> &'static str {
        match self {
            Self::Core(bug) => bug.what(),
            Self::Node(bug) => bug.what(),
            Self::Storage(bug) => bug.what(),
        }
    }

    /// The mistake's name.
    pub fn name(self) -> String {
        match self {
            Self::Core(bug) => format!("{bug:?}"),
            Self::Node(bug) => format!("{bug:?}"),
            Self::Storage(bug) => format!("{bug:?}"),
        }
    }
}

/// Makes this thread commit a mistake from now on, or none.
pub fn plant(bug: Option<Bug>) {
    core::plant(if let Some(Bug::Core(bug)) = bug { Some(bug) } else { None });
    node::plant(if let Some(Bug::Node(bug)) = bug { Some(bug) } else { None });
    storage::plant(if let Some(Bug::Storage(bug)) = bug { Some(bug) } else { None });
}
