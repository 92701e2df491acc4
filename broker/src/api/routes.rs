//! The API keys that are served, each with its handler. CONTRIBUTING.md says what else a new key needs.

use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::message::Message;
use highwater_protocol::wire::Reader;

use super::access::{acls, quotas, sasl, users};
use super::cluster::{changes as cluster, elections, events, log_dirs, nodes, quorum, reassignments};
use super::records::{fetch, lags, list_offsets, offset_for_leader_epoch, produce};
use super::request::changes;
use super::topics::{create, describe, metadata};
use super::transactions::{self, producers};
use super::{Answer, RequestContext, api_versions, configs, groups};
use crate::base::actions::Actions;

/// Decodes a request's body and handles it.
pub(super) type Handler = fn(&RequestContext, Reader, &mut Actions) -> Result<Answer, DecodeError>;

const ROUTES: &[(ApiKey, Handler)] = &[
    (ApiKey::Produce, |context, reader, actions| Ok(produce::handle(context, body(context, reader)?, actions))),
    (ApiKey::Fetch, |context, reader, _| Ok(fetch::handle(context, body(context, reader)?))),
    (ApiKey::ListOffsets, |context, reader, _| Ok(list_offsets::handle(context, body(context, reader)?))),
    (ApiKey::Metadata, |context, reader, actions| Ok(metadata::handle(context, body(context, reader)?, actions))),
    (ApiKey::SaslHandshake, |context, _, _| Ok(sasl::handshake(context))),
    (ApiKey::ApiVersions, |context, reader, _| {
        Ok(Answer::Ready(api_versions::handle(context, &body(context, reader)?)))
    }),
    (ApiKey::OffsetCommit, |context, reader, actions| Ok(groups::commit(context, body(context, reader)?, actions))),
    (ApiKey::OffsetFetch, |context, reader, actions| Ok(groups::fetch(context, body(context, reader)?, actions))),
    (ApiKey::FindCoordinator, |context, reader, _| Ok(groups::find(context, body(context, reader)?))),
    (ApiKey::JoinGroup, |context, reader, actions| Ok(groups::join(context, body(context, reader)?, actions))),
    (ApiKey::Heartbeat, |context, reader, actions| Ok(groups::heartbeat(context, body(context, reader)?, actions))),
    (ApiKey::LeaveGroup, |context, reader, actions| Ok(groups::leave(context, body(context, reader)?, actions))),
    (ApiKey::SyncGroup, |context, reader, actions| Ok(groups::sync(context, body(context, reader)?, actions))),
    (ApiKey::DescribeGroups, |context, reader, actions| Ok(groups::describe(context, body(context, reader)?, actions))),
    (ApiKey::ListGroups, |context, reader, actions| Ok(groups::list(context, &body(context, reader)?, actions))),
    (ApiKey::CreateTopics, |context, reader, actions| changes::report(context, reader, actions, create::create_topics)),
    (ApiKey::DeleteTopics, |context, reader, actions| changes::report(context, reader, actions, create::delete_topics)),
    (ApiKey::DeleteRecords, |context, reader, actions| {
        changes::report(context, reader, actions, create::delete_records)
    }),
    (ApiKey::InitProducerId, |context, reader, _| Ok(producers::init(context, body(context, reader)?))),
    (ApiKey::OffsetForLeaderEpoch, |context, reader, _| {
        Ok(offset_for_leader_epoch::handle(context, body(context, reader)?))
    }),
    (ApiKey::AddPartitionsToTxn, |context, reader, _| {
        Ok(transactions::add_partitions(context, body(context, reader)?))
    }),
    (ApiKey::AddOffsetsToTxn, |context, reader, _| Ok(transactions::add_offsets(context, body(context, reader)?))),
    (ApiKey::EndTxn, |context, reader, _| Ok(transactions::end(context, body(context, reader)?))),
    (ApiKey::WriteTxnMarkers, |context, reader, actions| {
        changes::report(context, reader, actions, |context, request, _| transactions::write_markers(context, request))
    }),
    (ApiKey::TxnOffsetCommit, |context, reader, actions| {
        Ok(groups::commit_in_transaction(context, body(context, reader)?, actions))
    }),
    (ApiKey::DescribeTransactions, |context, reader, _| Ok(transactions::describe(context, body(context, reader)?))),
    (ApiKey::ListTransactions, |context, reader, _| Ok(transactions::list(context, body(context, reader)?))),
    (ApiKey::DescribeAcls, |context, reader, _| Ok(acls::describe(context, &body(context, reader)?))),
    (ApiKey::CreateAcls, |context, reader, actions| changes::report(context, reader, actions, acls::create)),
    (ApiKey::DeleteAcls, |context, reader, actions| changes::report(context, reader, actions, acls::delete)),
    (ApiKey::DescribeConfigs, |context, reader, _| Ok(configs::describe(context, body(context, reader)?))),
    (ApiKey::AlterConfigs, |context, reader, actions| changes::report(context, reader, actions, configs::alter)),
    (ApiKey::AlterReplicaLogDirs, |context, reader, _| Ok(log_dirs::alter(context, &body(context, reader)?))),
    (ApiKey::DescribeLogDirs, |context, reader, _| Ok(describe::log_dirs(context, body(context, reader)?))),
    (ApiKey::SaslAuthenticate, |context, _, _| Ok(sasl::authenticate(context))),
    (ApiKey::CreatePartitions, |context, reader, actions| {
        changes::report(context, reader, actions, create::create_partitions)
    }),
    (ApiKey::DeleteGroups, |context, reader, actions| changes::report(context, reader, actions, groups::delete)),
    (ApiKey::ElectLeaders, |context, reader, actions| {
        changes::report(context, reader, actions, |context, request, _| elections::elect(context, &request))
    }),
    (ApiKey::IncrementalAlterConfigs, |context, reader, actions| {
        changes::report(context, reader, actions, configs::incremental)
    }),
    (ApiKey::AlterPartitionReassignments, |context, reader, actions| {
        changes::report(context, reader, actions, reassignments::alter)
    }),
    (ApiKey::ListPartitionReassignments, |context, reader, _| {
        Ok(reassignments::list(context, &body(context, reader)?))
    }),
    (ApiKey::OffsetDelete, |context, reader, actions| {
        changes::report(context, reader, actions, groups::delete_offsets)
    }),
    (ApiKey::DescribeClientQuotas, |context, reader, _| Ok(quotas::describe(context, &body(context, reader)?))),
    (ApiKey::AlterClientQuotas, |context, reader, actions| changes::report(context, reader, actions, quotas::alter)),
    (ApiKey::DescribeUserScramCredentials, |context, reader, _| Ok(users::describe(context, body(context, reader)?))),
    (ApiKey::AlterUserScramCredentials, |context, reader, actions| {
        changes::report(context, reader, actions, users::alter)
    }),
    (ApiKey::DescribeQuorum, |context, reader, actions| {
        Ok(quorum::describe(context, &body(context, reader)?, actions))
    }),
    (ApiKey::UpdateFeatures, |context, reader, actions| {
        changes::report(context, reader, actions, cluster::update_features)
    }),
    (ApiKey::DescribeCluster, |context, reader, _| Ok(describe::cluster(context, &body(context, reader)?))),
    (ApiKey::DescribeProducers, |context, reader, actions| {
        Ok(producers::describe(context, body(context, reader)?, actions))
    }),
    (ApiKey::UnregisterBroker, |context, reader, actions| {
        changes::report(context, reader, actions, cluster::unregister_broker)
    }),
    (ApiKey::ConsumerGroupHeartbeat, |context, reader, actions| {
        Ok(groups::consumer_heartbeat(context, body(context, reader)?, actions))
    }),
    (ApiKey::ConsumerGroupDescribe, |context, reader, actions| {
        Ok(groups::describe_consumer(context, body(context, reader)?, actions))
    }),
    (ApiKey::ListConfigResources, |context, reader, _| Ok(configs::list(context, &body(context, reader)?))),
    (ApiKey::DescribeTopicPartitions, |context, reader, _| {
        Ok(describe::topic_partitions(context, &body(context, reader)?))
    }),
    (ApiKey::DescribeNodes, |context, reader, _| Ok(nodes::describe(context, &body(context, reader)?))),
    (ApiKey::AlterNodes, |context, reader, actions| {
        changes::report(context, reader, actions, |context, request, _| nodes::alter(context, request))
    }),
    (ApiKey::DescribeEvents, |context, reader, _| Ok(events::describe(context, &body(context, reader)?))),
    (ApiKey::DescribeLags, |context, reader, _| Ok(lags::describe(context, &body(context, reader)?))),
];

/// Returns the keys that are served.
pub(crate) fn served_keys() -> impl Iterator<Item = ApiKey> {
    ROUTES.iter().map(|(key, _)| *key)
}

/// Finds the handler of a key, if the key is served.
pub(super) fn handler(key: ApiKey) -> Option<Handler> {
    ROUTES.iter().find(|(served, _)| *served == key).map(|(_, handler)| *handler)
}

/// Decodes a request's body. Ignores further bytes, as Kafka does: librdkafka adds three to a request for all topics.
pub(super) fn body<M: Message>(context: &RequestContext, mut reader: Reader) -> Result<M, DecodeError> {
    M::decode(&mut reader, context.version)
}
