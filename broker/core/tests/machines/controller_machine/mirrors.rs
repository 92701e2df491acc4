//! The commands about mirrors. Each edit travels to the controller, and is then repeated.

use std::fmt::Write as _;

use highwater_core::config::Settings;
use highwater_core::controller::mirrors::{
    Action, Edit, MIRRORS, Mirror, PartitionEnd, Pause, Promotion, SourceTopic, SourceTopics,
};
use highwater_core::controller::security::quotas::{Entity, Name, QuotaKey};
use highwater_core::controller::{Request, forward, has_secrets};
use highwater_protocol::acl::{Acl, Operation, PatternType, Permission, ResourceType};

use super::{TestController, golden};
use crate::transcript::{Command, Script};

/// What the snapshot of level 9 contains.
const LEVEL_9: &[&str] = &[
    "register 1 highwater.version=1-9",
    "mirror old set:source=kafka:9092 secret=s3cret",
    "mirror-acls old + a + b",
    "mirror-quotas old + a=1000",
    "mirror-topics old + copying set:retention.ms=-1 source=5 + paused + promoting partitions=2 + promoted + gone",
    "pause-mirror old paused",
    "promote old promoting=2 promoted=1 gone=1",
    "ended promoting 0 100 + promoted 0 5",
    "delete gone",
];

/// Runs a command of this file. Returns `None` if there is none of that name. The first word names the mirror.
pub(super) fn run(bench: &mut TestController, command: &Command<'_>, parts: &[Command<'_>]) -> Option<String> {
    let (image, name) = (bench.image(), parts[0].name);
    let stored = image.mirrors.get(name).map(|mirror| Mirror::clone(mirror));
    let mut mirror = stored.unwrap_or_else(|| Mirror { name: name.to_owned(), id: vec![1; 16], ..Mirror::default() });
    if let Some(id) = command.value("id") {
        mirror.id = vec![id.parse().unwrap(); 16];
    }
    let names = || parts[1..].iter().map(|part| part.name);
    let action = match command.name {
        "mirror" => Some(Action::Put(Mirror {
            revision: command.number("revision").map_or(mirror.revision + 1, i64::cast_unsigned),
            source_cluster_id: command.value("cluster").unwrap_or("A").to_owned(),
            settings: settings(command),
            secrets: command
                .value("secret")
                .map(|secret| ("password".to_owned(), secret.to_owned()))
                .into_iter()
                .collect(),
            ..mirror.clone()
        })),
        "delete-mirror" => Some(Action::Delete(())),
        "pause-mirror" | "resume-mirror" => Some(Action::Pause(Pause {
            topics: parts[0].words.iter().map(|word| (*word).to_owned()).collect(),
            is_paused: command.name == "pause-mirror",
        })),
        // `promote MIRROR TOPIC=PARTITIONS`
        "promote" => Some(Action::Promote(Promotion {
            topics: pairs(command.words.iter().copied())
                .map(|(name, count)| (name.to_owned(), count.parse().unwrap()))
                .collect(),
            is_final: command.has("final"),
        })),
        "mirror-topics" => {
            let topics: Vec<_> = parts[1..].iter().map(|part| topic(bench, part)).collect();
            let is_copied = topics.iter().all(|topic| topic.is_copied(&image, &mirror));
            (!is_copied).then_some(Action::Topics(SourceTopics { topics }))
        }
        "mirror-acls" => Action::acls(&image, &mirror, &names().map(acl).collect::<Vec<_>>()),
        "mirror-quotas" => Action::quotas(&image, &mirror, &pairs(names()).map(quota).collect::<Vec<_>>()),
        // `ended TOPIC PARTITION END`
        "ended" => {
            let end = |part: &Command<'_>| PartitionEnd {
                topic_id: image.topic(part.name).unwrap().id.as_bytes().to_vec(),
                partition: part.words[0].parse().unwrap(),
                end: part.words[1].parse().unwrap(),
            };
            return Some(decide(bench, Edit::ended(parts.iter().map(end).collect())));
        }
        "mirrors" => return Some(image_text(bench)),
        _ => return None,
    };
    Some(action.map_or("nothing differs\n".to_owned(), |action| decide(bench, Edit::new(&mirror, action))))
}

fn decide(bench: &mut TestController, edit: Edit) -> String {
    let request = Request::EditMirror(edit.into(), bench.fixed.clone());
    let received = forward::decode(&forward::encode(request.clone()), &mut Default::default, &bench.fixed);
    assert_eq!(received.as_ref(), Ok(&request));

    let (reply, entries) = (bench.decide(request.clone()), bench.log.len());
    assert_eq!((bench.decide(request), bench.log.len()), (reply.clone(), entries), "a repeat changes nothing");
    reply
}

fn pairs<'a>(words: impl Iterator<Item = &'a str>) -> impl Iterator<Item = (&'a str, &'a str)> {
    words.filter_map(|word| word.split_once('='))
}

fn settings(command: &Command<'_>) -> Settings {
    let words = command.words.iter().filter_map(|word| word.strip_prefix("set:"));
    pairs(words).map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn topic(bench: &mut TestController, part: &Command<'_>) -> SourceTopic {
    SourceTopic {
        name: part.name.to_owned(),
        source_id: part.value("source").map(|id| vec![id.parse().unwrap(); 16]).unwrap_or_default(),
        new_id: bench.draw().as_bytes().to_vec(),
        partitions: part.value("partitions").map_or(1, |count| count.parse().unwrap()),
        settings: settings(part),
    }
}

/// Returns the rule that lets a user read the topic `t`.
fn acl(user: &str) -> Acl {
    Acl {
        resource_type: ResourceType::Topic,
        resource_name: "t".to_owned(),
        pattern_type: PatternType::Literal,
        principal: if user.contains(':') { user.to_owned() } else { format!("User:{user}") },
        host: "*".to_owned(),
        operation: Operation::Read,
        permission: Permission::Allow,
    }
}

fn quota((user, rate): (&str, &str)) -> (Entity, QuotaKey, f64) {
    let entity = Entity { user: Some(Name::Only(user.to_owned())), ..Entity::default() };
    (entity, QuotaKey::ProducerByteRate, rate.parse().unwrap())
}

fn image_text(bench: &TestController) -> String {
    let (image, mut out) = (bench.image(), String::new());
    for mirror in image.mirrors.iter() {
        writeln!(out, "{mirror:?}").unwrap();
        for topic in image.mirrors.topics_of(&mirror.name) {
            let config = image.topic_config(&topic.name, 1, &bench.fixed);
            let access = if config.mirror.is_some() { "read-only" } else { "writable" };
            writeln!(out, "  {} {} {access}, ends {:?}", topic.name, topic.phase().name(), topic.ends).unwrap();
        }
    }
    out
}

fn after(lines: &[&str]) -> TestController {
    let mut bench = TestController::new();
    lines.iter().for_each(|line| drop(bench.run(&Command::parse(line))));
    bench
}

#[test]
fn a_snapshot_of_level_9_is_read() {
    golden::compare(&after(LEVEL_9), "controller_level_9.snapshot");
}

#[test]
fn a_new_mirror_skips_producer_ids_for_good() {
    let mut bench = after(&["register 1", "mirror old", "delete-mirror old"]);
    let first = bench.image().first_producer_id();
    assert!((1 << 40..1 << 41).contains(&first), "{first}");
    assert!(bench.decide(Request::AllocateProducerIds).contains(&first.to_string()));
}

#[test]
fn secrets_are_not_printed() {
    let bench = after(&LEVEL_9[..2]);
    assert!(has_secrets(bench.log.last().unwrap()));
    assert!(!format!("{:?}", bench.image()).contains("s3cret"));
}

#[test]
fn mirrors_and_their_settings_are_limited() {
    let mut bench = TestController::large();
    let mut create = |line: String| bench.run(&Command::parse(&line));
    assert!(create(format!("mirror big secret={}", "x".repeat(256 << 10))).contains("the limit is 262144"));
    let replies: Vec<_> = (0..=MIRRORS).map(|number| create(format!("mirror m{number}"))).collect();
    assert_eq!(replies.iter().position(|reply| reply.contains("which is the limit")), Some(MIRRORS));
}
