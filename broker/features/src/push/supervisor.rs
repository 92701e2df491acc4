//! Keeps one task for each subscription and each of its partitions that this node leads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_core::controller::image::{Image, Topic};
use highwater_core::controller::subscriptions::Subscription;
use highwater_node::Node;
use highwater_services::base::owned_task::OwnedTask;
use highwater_services::base::sharing::CallerId;
use highwater_services::security::Session;
use tokio::sync::watch;
use uuid::Uuid;

use super::limits::PUSH_RECONCILE_PAUSE;
use super::plan::{Instruction, Plan, Resources, obstacle};
use super::service::Push;
use super::task;
use crate::push::deliveries::TopicDelivery;

/// The partitions that this node leads, by topic id.
type Led = BTreeMap<Uuid, BTreeSet<i32>>;

/// Starts and stops the delivery tasks of push subscriptions as the metadata and the partition leaders change. All
/// tasks end when this future is dropped.
pub async fn supervise(push: Arc<Push>) {
    let mut supervisor = PushSupervisor::new(Arc::clone(&push));
    loop {
        let image = push.cluster.image();
        let topics = subscribed_topics(&image);
        let led = led_partitions(push.cluster.node(), &topics);
        supervisor.reconcile(&image, &led);
        drop(image);

        tokio::time::sleep(PUSH_RECONCILE_PAUSE).await;
        tokio::select! {
            () = push.cluster.notifiers().subscriptions.notified() => {}
            () = push.cluster.node().when(move |node| led_partitions(node, &topics) != led) => {}
        }
    }
}

/// Returns the number of partitions of each topic that has a subscription.
fn subscribed_topics(image: &Image) -> BTreeMap<Uuid, i32> {
    let mut counts = BTreeMap::new();
    for name in image.subscriptions().flat_map(|subscription| &subscription.topics) {
        if let Some(topic) = image.topic(name) {
            counts.insert(topic.id, i32::try_from(topic.partitions.len()).expect("partitions have numbers"));
        }
    }
    counts
}

fn led_partitions(node: &Node, topics: &BTreeMap<Uuid, i32>) -> Led {
    let mut led = Led::new();
    for (&topic_id, &count) in topics {
        let partitions = led.entry(topic_id).or_default();
        for index in 0..count {
            if node.data(topic_id, index).is_some_and(|replica| replica.serving().is_some()) {
                partitions.insert(index);
            }
        }
    }
    led
}

struct PushSupervisor {
    push: Arc<Push>,
    resources: Arc<Resources>,
    /// The delivery tasks, by subscription id and topic id. An entry is created once this node leads a partition of the
    /// topic.
    topics: BTreeMap<(Uuid, Uuid), TopicTasks>,
}

/// The tasks of one subscription for one topic.
struct TopicTasks {
    subscription_name: String,
    topic_name: String,
    delivery: Arc<TopicDelivery>,
    instructions: watch::Sender<Instruction>,
    checked: Option<CheckedVersions>,
    tasks: BTreeMap<i32, OwnedTask>,
}

/// The versions of the subscription, the permissions and `share.version` on which the current instruction of the
/// delivery tasks is based.
#[derive(Clone, Copy, PartialEq, Eq)]
struct CheckedVersions {
    /// The revision of the subscription.
    revision: u64,
    security_epoch: u64,
    share_version: i16,
}

impl PushSupervisor {
    fn new(push: Arc<Push>) -> Self {
        Self { resources: Arc::new(Resources::new(push.limits.budget())), push, topics: BTreeMap::new() }
    }

    fn reconcile(&mut self, image: &Image, led: &Led) {
        self.remove_deleted(image);
        for subscription in image.subscriptions() {
            for topic in subscription.topics.iter().filter_map(|name| image.topic(name)) {
                let key = (subscription.id, topic.id);
                let partitions = &led[&topic.id];
                if partitions.is_empty() && !self.topics.contains_key(&key) {
                    continue;
                }
                let resources = Arc::clone(&self.resources);
                let tasks = self.topics.entry(key).or_insert_with(|| TopicTasks::new(&self.push, subscription, topic));
                tasks.instruct(&self.push, image, subscription, topic, resources);
                tasks.run_for(&self.push, partitions);
            }
        }
    }

    fn remove_deleted(&mut self, image: &Image) {
        self.topics.retain(|(id, topic_id), TopicTasks { subscription_name: name, topic_name: topic, .. }| {
            let is_subscribed = image.subscription(name).is_some_and(|now| now.id == *id && now.topics.contains(topic));
            let stays = is_subscribed && image.topic_by_id(*topic_id).is_some();
            if !stays {
                self.push.deliveries.remove(name, topic);
            }
            stays
        });
    }
}

impl TopicTasks {
    fn new(push: &Push, subscription: &Subscription, topic: &Topic) -> Self {
        Self {
            subscription_name: subscription.name.clone(),
            topic_name: topic.name.clone(),
            delivery: push.deliveries.open(&subscription.name, &topic.name),
            instructions: watch::Sender::new(Instruction::Pause),
            checked: None,
            tasks: BTreeMap::new(),
        }
    }

    /// Gives the tasks a new instruction, if the subscription or what its owner may do has changed.
    fn instruct(
        &mut self,
        push: &Push,
        image: &Image,
        subscription: &Arc<Subscription>,
        topic: &Topic,
        resources: Arc<Resources>,
    ) {
        let versions = CheckedVersions {
            revision: subscription.revision,
            security_epoch: image.security.epoch,
            share_version: image.share_version(),
        };
        let before = self.checked.replace(versions);
        if before == Some(versions) {
            return;
        }
        if subscription.is_paused {
            self.instructions.send_replace(Instruction::Pause);
            return;
        }
        if let Some(obstacle) = obstacle(push, image, subscription, &topic.name) {
            self.instructions.send_replace(Instruction::Stop(obstacle));
            return;
        }

        let is_delivering = matches!(*self.instructions.borrow(), Instruction::Deliver(_));
        if is_delivering && before.is_some_and(|before| before.revision == subscription.revision) {
            return;
        }
        let settings = subscription.settings.clone().expect("settings that do not parse are an obstacle");
        self.instructions.send_replace(Instruction::Deliver(Arc::new(Plan {
            subscription: Arc::clone(subscription),
            caller_id: CallerId::new(
                Session::of_owner(&subscription.owner).user(),
                settings.url.authority(),
                subscription.id,
            ),
            filter: settings.filter(),
            settings,
            replaced_key: subscription.replaced_key(),
            cluster_id: image.cluster_id,
            topic: topic.name.clone(),
            topic_id: topic.id,
            owner: Arc::new(Session::of_owner(&subscription.owner)),
            resources,
            delivery: Arc::clone(&self.delivery),
            succeeded_at: i64::MIN.into(),
        })));
    }

    /// Starts and stops delivery tasks, so that exactly these partitions have one each.
    fn run_for(&mut self, push: &Arc<Push>, partitions: &BTreeSet<i32>) {
        for (partition, _) in self.tasks.extract_if(.., |partition, _| !partitions.contains(partition)) {
            self.delivery.remove_partition(partition);
        }
        for &partition in partitions {
            self.tasks.entry(partition).or_insert_with(|| {
                self.delivery.add_partition(partition, push.cluster.clock().wall.0);
                let task =
                    task::run(Arc::clone(push), partition, Arc::clone(&self.delivery), self.instructions.subscribe());
                OwnedTask::spawn(task)
            });
        }
    }
}
