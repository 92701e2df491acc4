//! What happens to the pipeline. Each round has one fault and one change.

use highwater_client::ErrorCode;
use highwater_client::admin::ChangeMode;
use highwater_protocol::random::Random;
use highwater_tests::s3;
use highwater_tests::wait;

use super::copies;
use super::pipeline::{Pipeline, register_schema};
use super::sites::{DEADLINE, NODES};
use super::topics::Topic;

/// A long run stops adding partitions and schemas here, so that its rounds do not get slower and slower.
const MOST_PARTITIONS: i32 = 8;
const MOST_SCHEMA_VERSIONS: usize = 20;
/// An outage of the bucket lasts for at least so many requests.
const FAILED_REQUESTS: usize = 30;

#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    KillNode,
    KillAllNodes,
    PauseNode,
    DrainNode,
    BucketOutage,
    KillStandby,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Trim,
    AddPartitions,
    RecreateTopic,
    NewSchema,
    RestartFollowers,
    KillArchivers,
}

impl Fault {
    const ALL: [Self; 6] =
        [Self::KillNode, Self::KillAllNodes, Self::PauseNode, Self::DrainNode, Self::BucketOutage, Self::KillStandby];
}

impl Change {
    const ALL: [Self; 6] = [
        Self::Trim,
        Self::AddPartitions,
        Self::RecreateTopic,
        Self::NewSchema,
        Self::RestartFollowers,
        Self::KillArchivers,
    ];
}

/// Returns rounds in which each fault and each change occurs once.
pub(super) fn draw_rounds(random: &mut Random) -> Vec<(Fault, Change)> {
    let faults = shuffled(Fault::ALL.into(), random);
    let changes = shuffled(Change::ALL.into(), random);
    faults.into_iter().zip(changes).collect()
}

fn shuffled<T>(mut items: Vec<T>, random: &mut Random) -> Vec<T> {
    for last in (1..items.len()).rev() {
        items.swap(last, random.index(last + 1));
    }
    items
}

/// Makes the change during the fault, and waits until the pipeline has recovered.
pub(super) fn play(pipeline: &mut Pipeline, fault: Fault, change: Change, random: &mut Random) {
    let node = random.index(NODES);
    match fault {
        Fault::KillNode => {
            pipeline.sites.active.cluster.kill(&[node]);
            make(pipeline, change, random);
            pipeline.wait_for_writes();
        }
        Fault::KillAllNodes => {
            make(pipeline, change, random);
            pipeline.sites.active.cluster.kill(&[0, 1, 2]);
        }
        Fault::PauseNode => {
            // The change comes first. A request that the paused node had got would take effect after its retry.
            make(pipeline, change, random);
            pipeline.sites.active.cluster.process(node).pause();
            pipeline.wait_for_writes();
            pipeline.sites.active.cluster.process(node).resume();
        }
        Fault::DrainNode => {
            pipeline.sites.active.operate(&format!("cluster drain {}", node + 1));
            make(pipeline, change, random);
            pipeline.sites.active.operate(&format!("cluster drain {} --wait", node + 1));
            pipeline.wait_for_writes();
            pipeline.sites.active.operate(&format!("cluster undrain {}", node + 1));
        }
        Fault::BucketOutage => {
            let enough = pipeline.sites.bucket.count(|_| true) + FAILED_REQUESTS;
            pipeline.sites.bucket.set(|_| s3::Fault::Fail(503, "ServiceUnavailable"));
            make(pipeline, change, random);
            pipeline.wait_for_writes();
            wait::until("the nodes notice the outage", DEADLINE, || pipeline.sites.bucket.count(|_| true) >= enough);
            pipeline.sites.bucket.heal();
        }
        Fault::KillStandby => {
            pipeline.sites.standby.cluster.kill(&[0]);
            make(pipeline, change, random);
            pipeline.wait_for_writes();
            pipeline.sites.standby.cluster.start_missing();
        }
    }

    pipeline.sites.active.start();
    pipeline.wait_for_writes();
    pipeline.wait_for_delivery();
    copies::replace_deleted_topic(&pipeline.sites.standby);
}

fn make(pipeline: &mut Pipeline, change: Change, random: &mut Random) {
    let site = &pipeline.sites.active;
    let shared = &pipeline.writers.shared;
    match change {
        Change::Trim => {
            trim(pipeline, Topic::Plain, random);
            trim(pipeline, Topic::Tiered, random);
        }
        Change::AddPartitions => {
            add_partition(pipeline, Topic::Plain);
            add_partition(pipeline, Topic::Tiered);
        }
        Change::RecreateTopic => {
            delete_topic(pipeline, Topic::Recreated);
            site.operate(&Topic::Recreated.create_command());
            shared.ledger.lock().note_recreation();
        }
        Change::NewSchema => {
            let numbers = MOST_SCHEMA_VERSIONS.min(shared.schema.lock().numbers + 1);
            let schema = register_schema(site, numbers);
            *shared.schema.lock() = schema;
        }
        Change::RestartFollowers => {
            for follower in [&mut pipeline.group, &mut pipeline.queue] {
                follower.stop(&pipeline.runtime);
                follower.start(&pipeline.runtime, &pipeline.client);
            }
        }
        Change::KillArchivers => {
            for archiver in &mut pipeline.archivers {
                archiver.kill_and_start();
            }
        }
    }
}

/// Trims the first partition, either up to its newest record, which may overtake followers, or up to any other.
fn trim(pipeline: &Pipeline, topic: Topic, random: &mut Random) {
    let ledger = &pipeline.writers.shared.ledger;
    let offsets = ledger.lock().offsets(topic, 0);
    let chosen = if random.below(2) == 0 { offsets.len() - 1 } else { random.index(offsets.len()) };
    pipeline.sites.active.operate(&format!(
        "topic trim {} -p 0 --offset {} --no-backup --yes",
        topic.name(),
        offsets[chosen]
    ));
    ledger.lock().note_trim(topic, 0, offsets[chosen]);
}

fn delete_topic(pipeline: &Pipeline, topic: Topic) {
    let admin = pipeline.client.admin();
    wait::until_ok("the topic is deleted", DEADLINE, || {
        match pipeline.runtime.block_on(admin.delete_topic(topic.name())) {
            // An attempt that got no answer may have worked.
            Err(error) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => Err(error.to_string()),
            _ => Ok(()),
        }
    });
}

fn add_partition(pipeline: &Pipeline, topic: Topic) {
    let partitions = &pipeline.writers.shared.partitions;
    let total = MOST_PARTITIONS.min(partitions.lock()[&topic] + 1);
    let admin = pipeline.client.admin();
    wait::until_ok("the topic has another partition", DEADLINE, || {
        // An attempt that got no answer may have worked, so the result counts, and not the answer.
        let answer = pipeline.runtime.block_on(admin.create_partitions(topic.name(), total, ChangeMode::Apply));
        match pipeline.runtime.block_on(admin.describe_topic(topic.name())) {
            Ok(described) if described.partitions.len() == total as usize => Ok(()),
            _ => Err(format!("the last attempt got {answer:?}")),
        }
    });
    partitions.lock().insert(topic, total);
}
