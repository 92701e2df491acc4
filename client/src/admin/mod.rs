//! The admin client: topics, settings, offsets, groups, transactions, replicas, users, ACLs, and the cluster.

mod acls;
mod activity;
mod change;
mod cluster;
pub(crate) mod configs;
mod disks;
pub(crate) mod epochs;
mod events;
mod failed_records;
mod group_configs;
mod groups;
mod identity;
mod lags;
mod live_groups;
mod log_dirs;
mod mirror_changes;
mod mirrors;
mod nodes;
pub(crate) mod offset_metadata;
mod offsets;
mod partitions;
mod prefix_limits;
mod quotas;
mod rebalances;
mod remote_storage;
mod restore;
pub(crate) mod restore_operation;
mod results;
pub(crate) mod rotations;
mod share_groups;
mod states;
mod subscriptions;
#[cfg(test)]
mod tests;
mod topics;
mod transaction_groups;
mod transactions;
mod unusable;
mod user_groups;
mod user_import;
mod users;
mod warnings;

pub use highwater_protocol::acl::{
    Acl, AclFilter, CLUSTER, EVERYONE, Operation, PatternFilter, PatternType, Permission, ResourceType, WILDCARD,
};

pub use highwater_protocol::acl_host::AclHost;
pub use highwater_protocol::mirror::{CopyState, Severity};
pub use highwater_protocol::rebalance::CauseKind;
pub use highwater_protocol::scram::ImportOutcome;
pub use highwater_protocol::subscription::DeliveryState;

pub use activity::{
    Activity, ActivityQuery, ClientActivity, ClientIdentity, ClientProblem, PartitionActivity, ProblemCause,
    RecentUsage, TopicActivity,
};
pub use change::{ChangeMode, SettingChange};
pub use cluster::{ClusterDescription, Downgrade, FORMATS, Feature, Quorum, QuorumMember, TRANSACTION_VERSION};
pub use configs::{ConfigChange, ConfigEntry, ConfigResource, TopicConfigChanges};
pub use disks::NodeDisk;
pub use events::{Event, EventLevel, EventQuery, Events};
pub use failed_records::FailedRecords;
pub use groups::{CommittedOffset, GroupDescription, GroupEpochs, GroupListing, MemberDescription, MemberTarget};
pub use highwater_protocol::node_fault::NodeFault;
pub use identity::Identity;
pub use live_groups::LiveGroups;
pub use log_dirs::{LogDir, ReplicaSize};
pub use mirror_changes::{MirrorPlan, PartitionEnd, PlannedTopic, Promotion, PromotionOutcome, UnpromotedTopics};
pub use mirrors::{Mirror, MirrorFinding, MirrorSetting, MirroredPartition, MirroredTopic};
pub use nodes::{NodeChange, NodeMode, NodeStatus, Nodes, PartitionMove};
pub use offsets::{ListedOffset, OffsetQuery};
pub use partitions::{Reassignment, ReplicaEnd};
pub use prefix_limits::PrefixLimit;
pub use quotas::{Quota, QuotaChange, QuotaEntity};
pub use rebalances::{CausingMember, Rebalance, RebalanceCause, RebalanceHistory};
pub use remote_storage::{Backup, BucketOwner, NodeBucket, ReadFailure, RemoteDetail, RemotePartition, RemoteStorage};
pub use restore::{
    BackupCheck, BackupEnd, BackupReport, ClusterBackup, LeftHistory, Restore, RestoreOptions, RestoreWarning,
    TopicBackup,
};
pub use rotations::{PasswordClient, RotatedPassword, Rotation, Rotations};
pub use share_groups::ShareGroupOffset;
pub use states::{ClusterBackupState, GroupState, GroupType, MirroredTopicState, TransactionState};
pub use subscriptions::{AlteredSubscription, PartitionDelivery, Subscription, SubscriptionSetting};
pub use topics::{NewTopic, PartitionTotal};
pub use transactions::{ActiveProducer, TransactionDescription, TransactionListing};
pub use unusable::{NodeRefusal, ReplicaFault, UnusableReplica};
pub use user_groups::{MembershipChange, UserGroups};
pub use user_import::{StoredPassword, StoredUser};
pub use users::User;

use crate::cluster::Client;
use crate::read_options::Isolation;

/// Time limit for brokers to carry out a request.
const TIMEOUT_MS: i32 = 30_000;

/// Administers a cluster. Clones share its connections.
///
/// ```no_run
/// # use highwater_client::{admin::*, *};
/// # async fn example(client: Client) -> Result<()> {
/// let admin = client.admin();
/// admin.create_topic(NewTopic::new("orders").partitions(6), false).await?;
/// println!("{} topics", admin.list_topics().await?.len());
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct Admin {
    client: Client,
    isolation: Isolation,
}

impl Client {
    /// Returns an admin client.
    pub fn admin(&self) -> Admin {
        Admin::new(self.clone())
    }
}

impl Admin {
    pub(crate) fn new(client: Client) -> Self {
        Self { client, isolation: Isolation::ReadUncommitted }
    }

    /// Sets where partitions end for [`Admin::list_offsets`]. By default they end at the high watermark. With
    /// [`Isolation::ReadCommitted`] they end at the last stable offset, as they do for a consumer.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(client: Client) -> Result<()> {
    /// let admin = client.admin().isolation(Isolation::ReadCommitted);
    /// let last_stable = admin.list_offsets(&[("orders".to_owned(), 0, StartFrom::Latest)]).await?[0].offset;
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn isolation(self, isolation: Isolation) -> Self {
        Self { isolation, ..self }
    }
}
