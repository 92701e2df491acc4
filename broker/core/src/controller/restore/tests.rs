//! Backups of images, restored into other images.

use uuid::Uuid;

use super::{Phase, Step};
use crate::config::Settings;
use crate::controller::backup::{SavedState, SavedTopic};
use crate::controller::bucket::Beginning;
use crate::controller::change::{BrokerChange, Change, FeatureChange, Kind};
use crate::controller::image::{Image, ResourceType};
use crate::controller::security::stored::{MemberChange, SecretChange};
use crate::controller::supported::FORMATS;

const SOURCE: Uuid = Uuid::from_u128(7);
const RUN: u64 = 42;

fn cluster(nodes: i32) -> Image {
    let mut image = Image::default();
    image.fold(Kind::Feature(FeatureChange { name: FORMATS.to_owned(), level: 16 }).into());
    (1..=nodes).for_each(|node_id| image.fold(Kind::Broker(BrokerChange { node_id, ..Default::default() }).into()));
    image
}

fn state_with(topics: u128) -> SavedState {
    let topic = |number: u128| SavedTopic {
        id: Uuid::from_u128(number).as_bytes().to_vec(),
        name: format!("topic-{number}"),
        partitions: 2,
        replicas: 3,
        beginnings: vec![Beginning { log_start: 5, next_offset: 9, term: 1001 }; 2],
        ..SavedTopic::default()
    };
    SavedState { topics: (1..=topics).map(topic).collect(), ..SavedState::default() }
}

fn steps(state: &SavedState) -> Vec<Step> {
    [vec![Step::begin(RUN, SOURCE, state, &[], &[])], Step::after_begin(RUN, state.clone(), |_, _, offset| offset)]
        .concat()
}

fn make<'a>(image: &Image, steps: impl IntoIterator<Item = &'a Step>) -> Result<Image, String> {
    image.rehearse(steps, &Settings::new()).map(|(image, _)| image).map_err(|rejection| rejection.message)
}

#[test]
fn a_restore_that_stops_after_any_step_can_be_run_again() {
    let steps = steps(&state_with(1500));
    assert!(steps.len() > 3, "the topics need several commands");
    let whole = make(&cluster(1), &steps).expect("restores");
    assert_eq!((whole.topics().count(), whole.restore.phase()), (1500, Phase::Finished));
    assert_eq!(whole.topic("topic-1").map(|topic| topic.target_replicas), Some(3), "replicas follow with more nodes");

    for done in 1..=steps.len() {
        let stopped = make(&cluster(1), &steps[..done]).expect("begins");
        assert_eq!(stopped.check_not_restoring().is_ok(), done == steps.len());
        let mut loaded = Image::default();
        stopped.as_changes().into_iter().for_each(|change| loaded.fold(change));
        assert!(make(&loaded, &steps).is_ok_and(|again| again == whole), "after {done} steps");
    }
}

#[test]
fn steps_of_a_cancelled_or_another_restore_are_rejected() {
    let (state, steps) = (state_with(1), steps(&state_with(1)));
    let begun = make(&cluster(3), &steps[..1]).expect("begins");
    let rejection = |image: &Image, step: &Step| make(image, [step]).map(drop).expect_err("is rejected");
    assert!(rejection(&begun, &Step::begin(RUN + 1, SOURCE, &state, &[], &[])).contains("another restore"));
    assert!(rejection(&begun, &steps[2]).contains("lacks an earlier step"));

    let cancelled = make(&begun, [&Step::cancel(RUN)]).expect("cancels");
    assert!(!cancelled.is_restoring() && rejection(&cancelled, &steps[1]).contains("cancelled"));
    let with_topic = make(&cluster(3), [&Step::topic(state.topics[0].clone())]).expect("restores one");
    assert!(rejection(&with_topic, &steps[0]).contains("has just created a topic"));
}

#[test]
fn a_backup_has_no_secret_and_a_restore_takes_none() {
    let secret = Change::from(Kind::ClusterSecret(SecretChange { bytes: vec![1; 32] }));
    let set = |name, value: &str| Change::set(ResourceType::Broker, "", name, Some(value.to_owned()));
    let mut old = cluster(1);
    let changes = [secret.clone(), set("plugin.password", "s3cret"), set("log.retention.ms", "1000")];
    changes.into_iter().for_each(|change| old.fold(change));
    let mut state = SavedState::of(&old);
    assert_eq!(state.changes, [set("log.retention.ms", "1000")]);
    assert_eq!(state.omitted_settings, ["plugin.password"]);

    state.changes.push(set("log.retention.bytes", "many"));
    let (new, skipped) = cluster(1).rehearse(&steps(&state), &Settings::new()).expect("restores");
    assert_eq!((new.settings(ResourceType::Broker, "").len(), skipped.len()), (1, 1));
    state.changes.push(secret);
    assert!(make(&cluster(1), &steps(&state)).is_err_and(|why| why.contains("no backup should have")));
}

#[test]
fn an_earlier_state_gets_the_newest_members() {
    let empty = cluster(1);
    let with_member = |principal: &str| {
        let mut image = empty.clone();
        let member = MemberChange { group: "a".to_owned(), principal: principal.to_owned(), ..Default::default() };
        image.fold(Kind::GroupMember(member).into());
        image
    };
    let newest = with_member("User:new");
    let mut earlier = SavedState::of(&with_member("User:removed"));
    earlier.take_rights_of(&SavedState::of(&newest));

    let restored = make(&empty, &steps(&earlier)).expect("restores");
    assert_eq!(restored.security.user_groups, newest.security.user_groups);
}
