//! An operator gives the cluster a bucket, and switches tiering on and off.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::config::declared::topic_tiering::REMOTE_STORAGE_ENABLE;
use highwater_core::controller::Request;
use highwater_core::controller::image::{Image, ResourceType};
use highwater_node::Node;
use highwater_protocol::ids::{Offset, PartitionId};
use highwater_protocol::message::IncrementalAlterConfigsRequest;
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};

use super::{Event, ProcessEvent, SECOND, World};
use crate::host::Effects;
use crate::tiering_plan::TieringPlan;

/// The operator changes something in one of this many rounds.
const CHANGE_EVERY: u64 = 30;
/// The settings that switch tiering off.
pub const UNTIERED: [(&str, &str); 2] =
    [(REMOTE_STORAGE_ENABLE.name(), "false"), ("remote.log.delete.on.disable", "true")];

/// What the operator has decided so far.
#[derive(Default)]
pub(super) struct Switches {
    is_first_off: bool,
    is_last_on: bool,
    /// Records below these offsets may be gone above the log start: tiering was switched off while a replica lacked them.
    given_up: BTreeMap<PartitionId, Offset>,
}

/// Returns the request that changes settings of a topic.
pub(super) fn alter_topic(node: &Node, topic: &str, settings: &[(&str, &str)]) -> Request {
    let setting = |(name, value): &(&str, &str)| AlterableConfig {
        name: (*name).to_owned(),
        value: Some((*value).to_owned()),
        ..AlterableConfig::default()
    };
    let resource = AlterConfigsResource {
        resource_type: ResourceType::Topic.number(),
        resource_name: topic.to_owned(),
        configs: settings.iter().map(setting).collect(),
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
    Request::IncrementalAlterConfigs(request, Arc::clone(node.static_config()))
}

impl World {
    /// Gives all nodes a bucket, before they start.
    pub fn with_bucket(mut self, plan: TieringPlan) -> Self {
        self.hosts.iter_mut().for_each(|host| host.settings.extend(plan.node_settings()));
        self.tiering_plan = Some(plan);
        self.at(10 * SECOND, Event::BucketFault);
        self
    }

    /// The offset below which a partition may lack records above its log start.
    pub(super) fn given_up(&self, place: PartitionId) -> Offset {
        let noted = self.switches.given_up.get(&place).copied().unwrap_or_default();
        // All nodes may have been down at each look since the switch.
        let is_switched_off = self.is_switched_off() && self.topics.first() == Some(&place.0);
        if is_switched_off { noted.max(self.reach_of_bucket(place)) } else { noted }
    }

    /// Brings the topics into the state that the operator wants, and sometimes wants another.
    pub(super) fn switch_tiering(&mut self, image: &Image) {
        let Some(plan) = self.tiering_plan.clone().filter(|plan| !plan.tiered.is_empty()) else { return };
        let every = if self.switches.is_first_off { CHANGE_EVERY / 6 } else { CHANGE_EVERY };
        if plan.switches && self.is_disturbed && self.bucket.chance.below(every) == 0 {
            self.switches.is_first_off ^= true;
            self.bucket_counts.switches += u64::from(self.switches.is_first_off);
        }
        self.switches.is_last_on |=
            plan.tiers_compacted && self.is_disturbed && self.bucket.chance.below(CHANGE_EVERY) == 0;

        let tiered =
            [&plan.tiered[..], &[(REMOTE_STORAGE_ENABLE.name(), "true"), ("cleanup.policy", "delete")]].concat();
        for (topic, is_wanted) in [("topic0", !self.switches.is_first_off), ("topic1", self.switches.is_last_on)] {
            if image.is_tiered(topic) == is_wanted {
                continue;
            }
            let Some(host) = self.any() else { return };
            let settings = if is_wanted { tiered.clone() } else { UNTIERED.to_vec() };
            let visit = move |node: &Arc<Node>, clock, effects: &mut Effects| {
                drop(node.send_to_controller(alter_topic(node, topic, &settings), clock, effects));
            };
            self.inside(0, host, ProcessEvent::Client(Box::new(visit)));
        }
    }

    /// Remembers what is given up, for the time after tiering is switched on again.
    pub(super) fn note_given_up(&mut self) {
        self.switches.given_up = self.places().into_iter().map(|place| (place, self.given_up(place))).collect();
    }

    /// Whether some node knows that tiering of the first topic is switched off.
    fn is_switched_off(&self) -> bool {
        let is_off = |node: &Arc<Node>| node.is_ready() && !node.image().is_tiered("topic0");
        self.bucket_counts.switches > 0 && self.hosts.iter().filter_map(|host| host.node()).any(is_off)
    }

    /// Returns how far the bucket may have reached.
    fn reach_of_bucket(&self, place: PartitionId) -> Offset {
        let replicas = self.hosts.iter().filter_map(|host| host.node()?.partition(place.0, place.1));
        let ends = replicas.map(|one| one.reader().first_offset().max(one.manifest().unwrap_or_default().tiered_to));
        let known = self.bucket_watch.newest.get(&place).map(|(_, manifest)| manifest.tiered_to);
        ends.chain(known).max().unwrap_or_default()
    }
}
