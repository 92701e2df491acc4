//! WriteTxnMarkers (key 27), with which `kafka-transactions.sh abort` ends a transaction in one partition.
//!
//! It only aborts, and only what no coordinator knows. Otherwise a transaction could be aborted here and committed elsewhere.

use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::write_txn_markers_request::WritableTxnMarker;
use highwater_protocol::message::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use highwater_protocol::message::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change, topic_resource};
use crate::api::request::errors::replica_error_code;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn write_markers(context: &RequestContext, request: WriteTxnMarkersRequest, _: &mut Actions) -> Answer {
    let is_broker = context.rights(&context.server.image()).may(Operation::ClusterAction, Resource::Cluster);
    let allowed = if is_broker { Ok(()) } else { context.require(Operation::Alter, Resource::Cluster) };
    let server = context.server.clone();
    context.respond_later(async move {
        let mut markers = Vec::new();
        for marker in &request.markers {
            let mut topics = Vec::new();
            for topic in &marker.topics {
                let mut partitions = Vec::new();
                for &partition_index in &topic.partition_indexes {
                    let result = if allowed.is_ok() {
                        abort(&server, marker, &topic.name, partition_index).await
                    } else {
                        allowed
                    };
                    let error_code = result.err().map_or(0, ErrorCode::number);
                    partitions.push(WritableTxnMarkerPartitionResult { partition_index, error_code });
                }
                topics.push(WritableTxnMarkerTopicResult { name: topic.name.clone(), partitions });
            }
            markers.push(WritableTxnMarkerResult { producer_id: marker.producer_id, topics });
        }
        WriteTxnMarkersResponse { markers }
    })
}

/// Aborts a producer's open transaction in a partition. Succeeds once there is none.
async fn abort(server: &Server, marker: &WritableTxnMarker, topic: &str, index: i32) -> Result<(), ErrorCode> {
    let image = server.image();
    let topic_id = image.topic(topic).map(|topic| topic.id).filter(|id| image.partition(*id, index).is_some());
    let topic_id = topic_id.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let partition = server.node().partition(topic_id, index).filter(|partition| partition.serving().is_some());
    let all_open = partition.ok_or(ErrorCode::NotLeaderOrFollower)?.open_transactions();
    let open = match all_open.into_iter().find(|open| open.producer.id == marker.producer_id) {
        Some(open) if marker.producer_epoch < open.producer.epoch => return Err(ErrorCode::InvalidProducerEpoch),
        _ if marker.transaction_result => return Err(ErrorCode::TransactionCoordinatorFenced),
        Some(open) => open,
        None => return Ok(()),
    };
    let search = server.cluster().act(|actions| server.node().find_hanging(vec![((topic_id, index), open)], actions));
    let hanging = search.await.ok_or(ErrorCode::CoordinatorNotAvailable)?.pop();
    let hanging = hanging.ok_or(ErrorCode::TransactionCoordinatorFenced)?;
    let abort = server.cluster().act(|actions| server.node().abort_hanging(hanging, server.clock(), actions));
    let is_aborted = abort.await.map_err(|rejection| replica_error_code(&rejection))?;
    is_aborted.then_some(()).ok_or(ErrorCode::TransactionCoordinatorFenced)
}

impl ChangeRequest for WriteTxnMarkersRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        // The response has the order of the request.
        let topics = response.into_iter().flat_map(|response| &response.markers).flat_map(|marker| &marker.topics);
        let mut codes = topics.flat_map(|topic| &topic.partitions).map(|partition| partition.error_code);
        let marked_topics =
            self.markers.iter().flat_map(|marker| marker.topics.iter().map(move |topic| (marker, topic)));
        let partitions = marked_topics
            .flat_map(|(marker, topic)| topic.partition_indexes.iter().map(move |index| (marker, topic, index)));
        partitions.map(move |(marker, topic, index)| {
            let verb = if marker.transaction_result { "commit" } else { "abort" };
            let detail = format!("{verb} the transaction of producer {} in partition {index}", marker.producer_id);
            change(topic_resource(&topic.name), detail, codes.next())
        })
    }
}
