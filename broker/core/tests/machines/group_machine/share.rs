//! The commands and replies of share groups and their queues.

use highwater_core::controller;
use highwater_core::controller::image::Image;
use highwater_core::controller::subscriptions::{Edit, Owner};
use highwater_core::group::{Reply, ReportedQueue, Request, ShareHeartbeat};
use highwater_core::machine::Machine;
use highwater_core::queue::{
    DelayedRecord, Fence, Generation, Loaded, Origin, QueueId, Save, StoreAnswer, StoreOperation, StoreRequest,
    StoreResult, StoredQueue, StoredRange,
};
use highwater_protocol::message::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::alter_subscriptions_request::AlteredSetting;
use highwater_protocol::message::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use highwater_protocol::message::share_group_describe_response::{DescribedGroup, Member};
use highwater_protocol::message::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest, ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse,
};
use uuid::Uuid;

use super::{TestGroup, code, list, listed, or_nothing};
use crate::transcript::Command;

impl TestGroup {
    /// The first word is the group id.
    pub(super) fn run_share(&mut self, command: &Command<'_>) -> String {
        let group_id = command.words.first().copied().unwrap_or_default().to_owned();
        match command.name {
            "share-heartbeat" => self.share_heartbeat(group_id, command),
            "describe-share" => self.decide(Request::DescribeShare(group_id)),
            "queues" => self.decide(Request::DescribeQueues(group_id)),
            // Several are joined by `+`.
            "load" | "save" | "check" => {
                let line = format!("{} {}", command.name, command.words.join(" "));
                let requests = line.split(" + ").map(|part| self.store_request(&Command::parse(part))).collect();
                self.decide(Request::StoreQueues(requests))
            }
            // `reset g t-0=5 t-1=7`
            "reset" => {
                let topic = |(queue, start): (&str, &str)| {
                    let (topic, partition_index) = partition(queue);
                    let start = AlterShareGroupOffsetsRequestPartition { partition_index, start_offset: number(start) };
                    AlterShareGroupOffsetsRequestTopic { topic_name: topic.to_owned(), partitions: vec![start] }
                };
                let topics = command.words.iter().filter_map(|word| word.split_once('=')).map(topic).collect();
                self.decide(Request::ResetQueues(
                    AlterShareGroupOffsetsRequest { group_id, topics, ..Default::default() },
                    Default::default(),
                ))
            }
            "delete-queues" => {
                let topic = |name: &&str| DeleteShareGroupOffsetsRequestTopic { topic_name: (*name).to_owned() };
                let topics = command.words[1..].iter().map(topic).collect();
                self.decide(Request::DeleteQueues(DeleteShareGroupOffsetsRequest { group_id, topics }))
            }
            // Images are remembered under a name, and the coordinator sees an old one until `see newest`.
            "remember" => {
                self.images.insert(group_id, self.controller.view());
                String::new()
            }
            "see" => {
                self.old_image = self.images.get(&group_id).cloned();
                String::new()
            }
            "subscription" => self.change_subscription(group_id, command),
            _ => self.run_mirror(command),
        }
    }

    fn change_subscription(&mut self, name: String, command: &Command<'_>) -> String {
        let image = self.controller.view();
        let request = match image.subscription(&name) {
            Some(old) if command.has("delete") => controller::Request::DeleteSubscription { name, id: old.id },
            Some(old) => controller::Request::PutSubscription(Box::new(old.with_paused(command.has("pause")))),
            None => {
                let settings = [("topics", "t"), ("url", "https://example.com/")]
                    .map(|(name, value)| AlteredSetting { name: name.to_owned(), value: Some(value.to_owned()) });
                let owner = Owner {
                    principal: "User:a".to_owned(),
                    address: [127, 0, 0, 1].into(),
                    is_administrator: false,
                    has_token: false,
                };
                let edit = Edit { settings: &settings, owner, key: [7; 32], now_ms: 0 };
                let created = edit.create(&image, &name, self.draw()).expect("the settings are valid");
                controller::Request::PutSubscription(Box::new(created.subscription))
            }
        };
        self.control(request);
        String::new()
    }

    fn share_heartbeat(&mut self, group_id: String, command: &Command<'_>) -> String {
        let member_epoch = command.value("epoch").map_or(0, number);
        let topics = command.value("topics").or((member_epoch == 0 && !command.has("bare")).then_some("t"));
        let request = ShareGroupHeartbeatRequest {
            is_from_highwater: false,
            group_id,
            member_id: command.value("member").unwrap_or_default().to_owned(),
            member_epoch,
            rack_id: command.value("rack").map(str::to_owned),
            subscribed_topic_names: topics.map(|topics| list(Some(topics).filter(|topics| *topics != "-"))),
        };
        match ShareHeartbeat::new(request, ("client".to_owned(), "/host".to_owned())) {
            Ok(heartbeat) => self.decide(Request::ShareHeartbeat(heartbeat)),
            Err(rejection) => format!("at once: {}\n", heartbeat_text(&rejection, &self.controller.view())),
        }
    }

    /// `save g t-0 fence=TERM.SEQUENCE gen=TERM.OFFSET end=9 unfinished=2-3,5-5 delayed=7-8 due=MS undelayed=4-4`
    fn store_request(&self, command: &Command<'_>) -> StoreRequest {
        let (topic, partition) = partition(command.words[1]);
        let topic_id =
            command.number("topic-id").map_or_else(|| self.topic_id(topic), |id| Uuid::from_u128(id as u128));
        let pair = |key| command.value(key).and_then(|value| value.split_once('.')).expect("two numbers");
        let generation = || Generation { term: number(pair("gen").0), offset: number(pair("gen").1) };
        let ranges = |key| -> Vec<(i64, i64)> {
            let range = |range: &String| range.split_once('-').map(|(first, last)| (number(first), number(last)));
            list(command.value(key)).iter().map(|text| range(text).expect("first-last")).collect()
        };
        let offsets = |key| ranges(key).into_iter().flat_map(|(first, last)| first..=last);
        let operation = match command.name {
            "load" if command.has("http") => StoreOperation::Load(Origin::Http.into()),
            "load" if command.has("push") => StoreOperation::Load(Origin::Subscription.into()),
            "load" => StoreOperation::Load(Origin::Members.into()),
            "check" => StoreOperation::Check(generation()),
            _ => {
                let range = |(first, last)| StoredRange { first, last, attempts: 1, ..StoredRange::default() };
                let unfinished = ranges("unfinished").into_iter().map(range).collect();
                let not_before = super::WALL + command.number("due").unwrap_or(0);
                StoreOperation::Save(Save {
                    generation: generation(),
                    queue: StoredQueue { end: command.number("end").expect("an end"), epoch: 1, unfinished },
                    delayed: offsets("delayed")
                        .map(|offset| DelayedRecord { offset, attempts: 0, not_before })
                        .collect(),
                    undelayed: offsets("undelayed").collect(),
                    ..Save::default()
                })
            }
        };
        let fence = Fence { term: number(pair("fence").0), sequence: number(pair("fence").1) };
        StoreRequest { id: QueueId { group: command.words[0].to_owned(), topic_id, partition }, fence, operation }
    }
}

fn number<T: std::str::FromStr>(text: &str) -> T {
    text.parse().unwrap_or_else(|_| panic!("{text} is not a number"))
}

/// `t-0`
fn partition(text: &str) -> (&str, i32) {
    text.split_once('-').map(|(topic, index)| (topic, number(index))).expect("topic-partition")
}

fn topic_name(image: &Image, id: Uuid) -> &str {
    image.topic_by_id(id).map_or("a deleted topic", |topic| &topic.name)
}

fn error_text(number: i16, message: Option<&str>) -> String {
    message.map_or_else(|| format!("{:?}", code(number)), |message| format!("{:?}: {message}", code(number)))
}

pub(super) fn replaced_text(queues: &[QueueId], image: &Image) -> String {
    let queue = |id: &QueueId| format!("{} {}-{}", id.group, topic_name(image, id.topic_id), id.partition);
    queues.iter().map(queue).collect::<Vec<_>>().join(", ")
}

pub(super) fn reply_text(reply: &Reply, image: &Image) -> String {
    let parts: Vec<String> = match reply {
        Reply::ShareHeartbeat(answer) => vec![heartbeat_text(answer, image)],
        Reply::DescribeShare(group) => vec![group_text(group)],
        Reply::QueuesStored(answers) => answers.iter().map(answer_text).collect(),
        Reply::DescribeQueues(queues) => queues.iter().map(queue_text).collect(),
        Reply::ResetQueues(answer) if answer.error_code != 0 => {
            vec![error_text(answer.error_code, answer.error_message.as_deref())]
        }
        Reply::ResetQueues(answer) => {
            let partitions = answer.responses.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| error_text(partition.error_code, partition.error_message.as_deref())).collect()
        }
        Reply::DeleteQueues(answer) if answer.error_code != 0 => {
            vec![error_text(answer.error_code, answer.error_message.as_deref())]
        }
        Reply::DeleteQueues(answer) => {
            answer.responses.iter().map(|topic| error_text(topic.error_code, topic.error_message.as_deref())).collect()
        }
        other => panic!("not about a share group: {other:?}"),
    };
    or_nothing(&parts.join("; ")).to_owned()
}

fn heartbeat_text(answer: &ShareGroupHeartbeatResponse, image: &Image) -> String {
    if answer.error_code != 0 {
        return error_text(answer.error_code, answer.error_message.as_deref());
    }
    let assigned = answer.assignment.as_ref().map(|assignment| {
        let topics = assignment.topic_partitions.iter();
        let topics: Vec<String> =
            topics.map(|topic| listed(topic_name(image, topic.topic_id), &topic.partitions)).collect();
        format!(", has {}", or_nothing(&topics.join(" ")))
    });
    let member = answer.member_id.as_deref().unwrap_or("no member");
    format!("{member} at {}{}", answer.member_epoch, assigned.unwrap_or_default())
}

fn group_text(group: &DescribedGroup) -> String {
    if group.error_code != 0 {
        return error_text(group.error_code, group.error_message.as_deref());
    }
    let member = |member: &Member| {
        let topics =
            member.assignment.topic_partitions.iter().map(|topic| listed(&topic.topic_name, &topic.partitions));
        let (id, epoch, names) = (&member.member_id, member.member_epoch, member.subscribed_topic_names.join(" "));
        format!("\n  {id} at {epoch} subscribes to {names}: has {}", or_nothing(&topics.collect::<Vec<_>>().join(" ")))
    };
    let members: String = group.members.iter().map(member).collect();
    format!("{} in epoch {}, target epoch {}{members}", group.group_state, group.group_epoch, group.assignment_epoch)
}

fn answer_text(answer: &StoreAnswer) -> String {
    match &answer.result {
        None => "ask again".to_owned(),
        Some(StoreResult::Loaded(loaded)) => loaded_text(loaded),
        Some(StoreResult::Saved(())) => "saved".to_owned(),
        Some(StoreResult::Fenced(())) => "fenced".to_owned(),
        Some(StoreResult::Replaced(())) => "replaced".to_owned(),
        Some(StoreResult::NoGroup(reason)) => format!("no group: {reason}"),
    }
}

fn loaded_text(loaded: &Loaded) -> String {
    let Loaded { generation: Generation { term, offset }, queue, delayed, .. } = loaded;
    let mut text = format!("generation {term}.{offset} of {:?}, ", loaded.origin());
    text += &if queue.end < 0 { "not begun".to_owned() } else { format!("end {}", queue.end) };
    text.extend(queue.unfinished.iter().map(|range| format!(", unfinished {}-{}", range.first, range.last)));
    match delayed.len() {
        0..=5 => text.extend(delayed.iter().map(|record| format!(", delayed {}", record.offset))),
        count => text += &format!(", {count} delayed"),
    }
    text
}

fn queue_text(queue: &ReportedQueue) -> String {
    let ReportedQueue { topic, partition, start, end, waiting, .. } = queue;
    match start {
        -1 => format!("{topic}-{partition} not begun"),
        _ => format!("{topic}-{partition} from {start} to {end} with {waiting} waiting"),
    }
}
