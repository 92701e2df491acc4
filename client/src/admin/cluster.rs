//! Brokers, controller and features of the cluster.

use std::collections::BTreeMap;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::describe_quorum_request::{DescribeQuorumRequest, PartitionData, TopicData};
use highwater_protocol::message::describe_quorum_response::ReplicaState;
use highwater_protocol::message::update_features_request::{FeatureUpdateKey, UpdateFeaturesRequest};
use highwater_protocol::message::{
    ApiVersionsRequest, ApiVersionsResponse, DescribeClusterRequest, UnregisterBrokerRequest,
};

use super::topics::missing_result;
use super::{Admin, TIMEOUT_MS};
use crate::cluster::{Broker, Needs};
use crate::error::{Kind, Result, check_code};

/// Endpoint type of brokers, as opposed to controllers.
const BROKERS: i8 = 1;
/// The topic name of the controller's log.
const CONTROLLER: &str = "__cluster_metadata";

/// The feature whose level says which formats the brokers of a Highwater cluster use.
pub const FORMATS: &str = "highwater.version";
/// The feature whose level selects the transaction protocol. From level 2 on, each transaction has its own producer
/// epoch.
pub const TRANSACTION_VERSION: &str = "transaction.version";

/// A cluster and its brokers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClusterDescription {
    /// The cluster id.
    pub cluster_id: String,
    /// The controller's broker id; -1 if there is none.
    pub controller: i32,
    /// The registered brokers, ordered by id.
    pub brokers: Vec<Broker>,
    /// The ids of fenced brokers. Clients are not sent to them.
    pub fenced: Vec<i32>,
}

/// The Raft group of the controller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Quorum {
    /// The leader's broker id.
    pub leader: i32,
    /// The leader epoch.
    pub epoch: i32,
    /// The high watermark of the controller's log.
    pub high_watermark: i64,
    /// The members, ordered by broker id.
    pub members: Vec<QuorumMember>,
}

/// A member of the controller's Raft group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuorumMember {
    /// The broker id.
    pub broker: i32,
    /// Whether the member is a voter; otherwise it is a learner.
    pub is_voter: bool,
    /// The end of the member's log.
    pub log_end: i64,
    /// When the leader last heard from the member, in milliseconds since the Unix epoch; -1 if unknown.
    pub heard_at: i64,
}

/// A feature and its levels.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Feature {
    /// The level that the cluster uses; 0 if it does not use the feature.
    pub level: i16,
    /// The lowest level that the broker supports.
    pub lowest: i16,
    /// The highest level that the broker supports.
    pub highest: i16,
}

/// Whether [`Admin::set_feature`] may lower the level of a feature.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Downgrade {
    /// Fails if the new level is below the present one.
    Reject,
    /// Asks for a downgrade.
    Allow,
}

impl Admin {
    /// Returns the brokers and the controller of the cluster.
    pub async fn describe_cluster(&self) -> Result<ClusterDescription> {
        let response = match self.client.call_any_versioned(describe_cluster_request).await {
            // Kafka before 2.8 does not have DescribeCluster.
            Err(error) if error.kind() == Kind::Protocol => return self.describe_old_cluster().await,
            response => response?,
        };
        check_code(response.error_code, || "describing the cluster".to_owned(), response.error_message.as_deref())?;

        let fenced = response.brokers.iter().filter(|broker| broker.is_fenced).map(|broker| broker.broker_id).collect();
        let mut brokers: Vec<Broker> = response
            .brokers
            .into_iter()
            .map(|broker| Broker { id: broker.broker_id, host: broker.host, port: broker.port, rack: broker.rack })
            .collect();
        brokers.sort_by_key(|broker| broker.id);
        Ok(ClusterDescription { cluster_id: response.cluster_id, controller: response.controller_id, brokers, fenced })
    }

    async fn describe_old_cluster(&self) -> Result<ClusterDescription> {
        let found = self.client.metadata(Some(&[])).await?;
        let cluster_id = found.cluster_id.unwrap_or_default();
        Ok(ClusterDescription { cluster_id, controller: found.controller, brokers: found.brokers, fenced: Vec::new() })
    }

    /// Returns the members of the controller's Raft group and the end of each one's log.
    pub async fn describe_quorum(&self) -> Result<Quorum> {
        let partitions = vec![PartitionData { partition_index: 0 }];
        let request =
            DescribeQuorumRequest { topics: vec![TopicData { topic_name: CONTROLLER.to_owned(), partitions }] };
        let response = self.client.call_any(&request).await?;

        let what = || "describing the quorum".to_owned();
        let checked = check_code(response.error_code, what, response.error_message.as_deref());
        checked.needs(&self.client, Operation::Describe, "")?;
        let mut partitions = response.topics.into_iter().flat_map(|topic| topic.partitions);
        let quorum = partitions.next().ok_or_else(missing_result)?;
        check_code(quorum.error_code, what, quorum.error_message.as_deref())?;

        let mut members = Vec::new();
        for voter in &quorum.current_voters {
            members.push(quorum_member(voter, true));
        }
        for observer in &quorum.observers {
            members.push(quorum_member(observer, false));
        }
        members.sort_by_key(|member| member.broker);
        Ok(Quorum {
            leader: quorum.leader_id,
            epoch: quorum.leader_epoch,
            high_watermark: quorum.high_watermark,
            members,
        })
    }

    /// Returns the features that any of the brokers supports or the cluster uses, by name.
    pub async fn describe_features(&self) -> Result<BTreeMap<String, Feature>> {
        features(self.client.call_any(&api_versions_request()).await?)
    }

    /// Like [`Admin::describe_features`], but asks one specific broker. During an upgrade, brokers support different
    /// feature levels.
    pub async fn describe_broker_features(&self, broker: i32) -> Result<BTreeMap<String, Feature>> {
        features(self.client.call(broker, &api_versions_request()).await?)
    }

    /// Sets the level of a feature for the whole cluster.
    pub async fn set_feature(&self, name: &str, level: i16, downgrade: Downgrade) -> Result<()> {
        let response =
            self.client.call_controller_versioned(|version| feature_request(name, level, downgrade, version)).await?;
        let checked =
            check_code(response.error_code, || format!("setting {name} to {level}"), response.error_message.as_deref());
        checked.needs(&self.client, Operation::Alter, "")
    }

    /// Unregisters a broker that has left the cluster permanently.
    pub async fn unregister_broker(&self, broker: i32) -> Result<()> {
        let response = self.client.call_controller(&UnregisterBrokerRequest { broker_id: broker }).await?;
        check_code(response.error_code, || format!("unregistering broker {broker}"), response.error_message.as_deref())
            .needs(&self.client, Operation::Alter, "")
    }
}

fn api_versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: env!("CARGO_PKG_NAME").to_owned(),
        client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
        ..ApiVersionsRequest::default()
    }
}

fn features(response: ApiVersionsResponse) -> Result<BTreeMap<String, Feature>> {
    check_code(response.error_code, || "describing features".to_owned(), None)?;
    let supported = response
        .supported_features
        .into_iter()
        .map(|feature| (feature.name, Feature { level: 0, lowest: feature.min_version, highest: feature.max_version }));
    let mut features: BTreeMap<String, Feature> = supported.collect();
    for finalized in response.finalized_features {
        let unknown = Feature { level: 0, lowest: 0, highest: 0 };
        features.entry(finalized.name).or_insert(unknown).level = finalized.max_version_level;
    }
    Ok(features)
}

fn describe_cluster_request(version: i16) -> DescribeClusterRequest {
    DescribeClusterRequest {
        endpoint_type: BROKERS,
        include_fenced_brokers: version >= 2,
        ..DescribeClusterRequest::default()
    }
}

fn quorum_member(state: &ReplicaState, is_voter: bool) -> QuorumMember {
    QuorumMember {
        broker: state.replica_id,
        is_voter,
        log_end: state.log_end_offset,
        heard_at: state.last_fetch_timestamp,
    }
}

fn feature_request(name: &str, level: i16, downgrade: Downgrade, version: i16) -> UpdateFeaturesRequest {
    const UPGRADE: i8 = 1;
    const DOWNGRADE: i8 = 2;

    let lower = downgrade == Downgrade::Allow;
    let has_types = version >= 1;
    let update = FeatureUpdateKey {
        feature: name.to_owned(),
        max_version_level: level,
        allow_downgrade: lower && !has_types,
        upgrade_type: if lower && has_types { DOWNGRADE } else { UPGRADE },
    };
    UpdateFeaturesRequest { timeout_ms: TIMEOUT_MS, feature_updates: vec![update], validate_only: false }
}
