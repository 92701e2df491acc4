//! The API keys that are served. CONTRIBUTING.md says what else a new key needs.

use highwater_protocol::acl::{Operation, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::{AlterConfigsRequest, ApiVersionsRequest, IncrementalAlterConfigsRequest};
use highwater_services::base::actions::Actions;

use super::request::route::{ApiRoute, audited, plain, undecoded, unread};
use super::request::{Answer, RequestContext};
use super::{
    access, api_versions, cluster, configs, groups, mirrors, queues, records, subscriptions, topics, transactions,
};

/// Builds the table of API routes from lines of the form `key => wrapper(handler) [permissions that the handler may
/// check];`.
macro_rules! routes {
    ($($key:ident => $call:ident($handler:path) [$($operation:ident $resource:ident),*];)*) => {
        &[$(ApiRoute {
            key: ApiKey::$key,
            needs: &[$((Operation::$operation, ResourceType::$resource)),*],
            handle: |context, reader, actions| $call(context, reader, actions, $handler),
        }),*]
    };
}

/// All API routes, in the order in which ApiVersions lists them. They are searched from the top.
const ROUTES: &[ApiRoute] = routes! {
    Produce => plain(records::produce::handle) [Write Topic, Write TransactionalId];
    Fetch => undecoded(records::fetch::handle) [Read Topic, ClusterAction Cluster];
    ListOffsets => plain(records::list_offsets::handle) [Describe Topic];
    Metadata => plain(topics::metadata::handle) [Describe Topic, Create Topic, Create Cluster];
    SaslHandshake => unread(access::sasl::handshake) [];
    ApiVersions => plain(list_versions) [];
    OffsetCommit => plain(groups::offsets::commit) [Read Group, Read Topic];
    OffsetFetch => plain(groups::offsets::fetch) [Describe Group, Describe Topic];
    FindCoordinator => plain(groups::coordinator::find) [Describe Group, Describe TransactionalId];
    JoinGroup => plain(groups::classic::join) [Read Group];
    Heartbeat => plain(groups::classic::heartbeat) [Read Group];
    LeaveGroup => plain(groups::classic::leave) [Read Group];
    SyncGroup => plain(groups::classic::sync) [Read Group];
    DescribeGroups => plain(groups::admin::describe) [Describe Group];
    ListGroups => plain(groups::admin::list) [Describe Cluster, Describe Group];
    CreateTopics => audited(topics::create::handle) [Create Cluster, Create Topic, DescribeConfigs Topic];
    DeleteTopics => audited(topics::delete::handle) [Delete Topic, Delete Cluster, Describe Topic, Describe Cluster];
    DeleteRecords => audited(records::delete::handle) [Delete Topic];
    InitProducerId => plain(transactions::producers::init) [Write TransactionalId, IdempotentWrite Cluster, Write Topic];
    OffsetForLeaderEpoch => plain(records::offset_for_leader_epoch::handle) [Describe Topic];
    AddPartitionsToTxn => plain(transactions::add_partitions) [Write TransactionalId, Write Topic, ClusterAction Cluster];
    AddOffsetsToTxn => plain(transactions::add_offsets) [Write TransactionalId, Read Group];
    EndTxn => plain(transactions::end) [Write TransactionalId];
    WriteTxnMarkers => audited(transactions::markers::write_markers) [Alter Cluster, ClusterAction Cluster];
    TxnOffsetCommit => plain(groups::offsets::commit_in_transaction) [Write TransactionalId, Read Group, Read Topic];
    DescribeTransactions => plain(transactions::describe::describe) [Describe TransactionalId, Describe Topic];
    ListTransactions => plain(transactions::describe::list) [Describe TransactionalId];
    DescribeAcls => plain(access::acls::describe) [Describe Cluster];
    CreateAcls => audited(access::acls::create) [Alter Cluster];
    DeleteAcls => audited(access::acls::delete) [Alter Cluster];
    DescribeConfigs => plain(configs::describe) [DescribeConfigs Topic, DescribeConfigs Group, DescribeConfigs Cluster];
    AlterConfigs => audited(configs::forwarding::handle::<AlterConfigsRequest>) [AlterConfigs Topic, AlterConfigs Group, AlterConfigs Cluster, Write Topic];
    AlterReplicaLogDirs => plain(cluster::log_dirs::alter) [Alter Cluster];
    DescribeLogDirs => plain(cluster::log_dirs::describe) [Describe Cluster];
    SaslAuthenticate => unread(access::sasl::authenticate) [];
    CreatePartitions => audited(topics::add_partitions::handle) [Alter Topic];
    DeleteGroups => audited(groups::admin::delete) [Delete Group];
    ElectLeaders => audited(cluster::elections::elect) [Alter Cluster];
    IncrementalAlterConfigs => audited(configs::forwarding::handle::<IncrementalAlterConfigsRequest>) [AlterConfigs Topic, AlterConfigs Group, AlterConfigs Cluster, Write Topic];
    AlterPartitionReassignments => audited(cluster::reassignments::alter) [Alter Cluster];
    ListPartitionReassignments => plain(cluster::reassignments::list) [Describe Cluster];
    OffsetDelete => audited(groups::offsets::delete_offsets) [Delete Group, Read Topic];
    DescribeClientQuotas => plain(access::quotas::describe) [DescribeConfigs Cluster];
    AlterClientQuotas => audited(access::quotas::alter) [AlterConfigs Cluster];
    DescribeUserScramCredentials => plain(access::users::describe) [Describe Cluster];
    AlterUserScramCredentials => audited(access::users::alter) [Alter Cluster];
    DescribeQuorum => plain(cluster::quorum::describe) [Describe Cluster];
    UpdateFeatures => audited(cluster::features::update) [Alter Cluster];
    DescribeCluster => plain(cluster::describe::handle) [];
    DescribeProducers => plain(transactions::producers::describe) [Read Topic];
    UnregisterBroker => audited(cluster::unregister::handle) [Alter Cluster];
    ConsumerGroupHeartbeat => plain(groups::consumer::heartbeat) [Read Group, Describe Topic];
    ConsumerGroupDescribe => plain(groups::consumer::describe) [Describe Group, Describe Topic];
    ListConfigResources => plain(configs::list) [DescribeConfigs Cluster];
    DescribeTopicPartitions => plain(topics::describe::handle) [Describe Topic];
    ShareGroupHeartbeat => plain(groups::share::heartbeat) [Read Group, Describe Topic];
    ShareGroupDescribe => plain(groups::share::describe) [Describe Group, Describe Topic];
    DescribeShareGroupOffsets => plain(groups::share_offsets::describe) [Describe Group, Describe Topic];
    AlterShareGroupOffsets => audited(groups::share_offsets::alter) [Read Group, Read Topic];
    DeleteShareGroupOffsets => audited(groups::share_offsets::delete) [Delete Group, Read Topic];
    ShareFetch => plain(queues::share_fetch::handle) [Read Group, Read Topic];
    ShareAcknowledge => plain(queues::share_acknowledge::handle) [Read Group, Read Topic];
    DescribeNodes => plain(cluster::nodes::describe::handle) [Describe Cluster];
    AlterNodes => audited(cluster::nodes::alter::handle) [Alter Cluster];
    DescribeEvents => plain(cluster::events::describe) [Describe Cluster];
    DescribeLags => plain(groups::describe_lags::describe) [Describe Topic, Describe Group];
    ReceiveRecords => plain(queues::receive::handle) [Read Group, Read Topic];
    SettleRecords => plain(queues::settle::handle) [Read Group, Read Topic, AlterConfigs Group];
    AlterSubscriptions => audited(subscriptions::alter::handle) [AlterConfigs Group, Read Group, Read Topic, Write Topic];
    DescribeSubscriptions => plain(subscriptions::describe::handle) [Describe Group, Describe Cluster];
    DescribeRemoteStorage => plain(cluster::remote_storage::describe) [Describe Cluster, Describe Topic];
    RestoreBackup => audited(cluster::restore::handle) [Alter Cluster, Describe Cluster, Delete Topic, Delete Cluster, Describe Topic];
    AlterMirrors => audited(mirrors::alter::handle) [Alter Cluster];
    DescribeMirrors => plain(mirrors::describe::handle) [Describe Cluster];
    AlterLimits => audited(access::prefix_limits::alter) [Alter Cluster];
    DescribeLimits => plain(access::prefix_limits::describe) [Describe Cluster, Describe Topic];
    ImportUsers => audited(access::import::handle) [Alter Cluster];
    AlterUserGroups => audited(access::user_groups::alter) [Alter Cluster];
    DescribeUserGroups => plain(access::user_groups::describe) [Describe Cluster];
    DescribeIdentity => plain(access::identity::describe) [];
    EndSessions => audited(access::sessions::end) [Alter Cluster];
    DescribeSizes => plain(topics::sizes::describe) [Describe Topic];
    DescribeLoad => plain(cluster::load::describe) [Describe Cluster, Describe Group, Describe Topic];
    DescribeFailedRecords => plain(groups::failed_records::describe) [Describe Group, Describe Topic, Read Topic];
    DescribeActivity => plain(cluster::activity::describe) [Describe Cluster, Describe Topic];
    DescribeRebalances => plain(groups::rebalances::describe) [Describe Group];
    RotatePassword => audited(access::rotations::handle) [Alter Cluster];
};

/// Handles ApiVersions. The handler is in this file because its response lists the routes.
fn list_versions(context: &RequestContext, request: ApiVersionsRequest, _: &mut Actions) -> Answer {
    Answer::Ready(api_versions::response(context, &request, served_keys()))
}

/// Returns the keys that are served.
pub fn served_keys() -> impl Iterator<Item = ApiKey> {
    ROUTES.iter().map(|route| route.key)
}

/// Finds the route of a key, if the key is served.
pub(super) fn find(key: ApiKey) -> Option<&'static ApiRoute> {
    ROUTES.iter().find(|route| route.key == key)
}
