//! DescribeSizes (key 32019), version 0: the sizes of this node's replicas, for the topics that a client may describe. Only Highwater
//! has it: Kafka's DescribeLogDirs needs a right on the cluster.

use std::collections::BTreeMap;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::describe_sizes_response::{SizedPartition, SizedTopic};
use highwater_protocol::message::{DescribeSizesRequest, DescribeSizesResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeSizesRequest, _: &mut Actions) -> Answer {
    context.respond_broad(move |context| {
        let mut sizes: BTreeMap<String, Vec<SizedPartition>> = BTreeMap::new();
        for partition in context.server.node().partitions() {
            let key = partition.key();
            if request.topic.as_ref().is_none_or(|topic| *topic == key.topic) {
                let bytes = partition.reader().bytes().cast_signed();
                sizes.entry(key.topic.clone()).or_default().push(SizedPartition { index: key.partition, bytes });
            }
        }

        let image = context.server.image();
        let rights = context.rights(&image);
        sizes.retain(|topic, _| rights.may(Operation::Describe, Resource::Topic(topic)));
        let topics = sizes.into_iter().map(|(name, partitions)| SizedTopic { name, partitions }).collect();
        DescribeSizesResponse { topics, ..DescribeSizesResponse::default() }
    })
}
