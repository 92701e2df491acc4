//! Loads and saves with any content, in any order.

use std::collections::BTreeMap;

use highwater_core::cluster::Cluster;
use highwater_core::config::topic::TopicConfig;
use highwater_core::group::{Reply, Request};
use highwater_core::machine::{Machine, Outcome, Token};
use highwater_core::queue::{
    DelayedRecord, Fence, Generation, Origin, QueueId, Save, StoreOperation, StoreRequest, StoreResult, StoredQueue,
    StoredRange,
};
use highwater_protocol::testing::Chance;

use super::{TestGroup, leading};
use crate::transcript::{Command, Script};

/// What a queue must hold.
#[derive(Clone)]
struct Expected {
    generation: Generation,
    fence: Fence,
    queue: StoredQueue,
    delayed: BTreeMap<i64, DelayedRecord>,
}

/// A save comes from another node, and every replica of the coordinator folds it. A panic there would take all groups of
/// the partition offline. Whatever was saved last under the highest fence must come back, also from a snapshot.
#[test]
fn a_save_of_any_content_is_stored_or_rejected() {
    for seed in 0..30 {
        println!("seed {seed}");
        let (mut bench, chance) = (TestGroup::new(), &mut Chance::new(seed));
        bench.run(&Command::parse("create-topic t partitions=2"));
        let mut expected: BTreeMap<QueueId, Expected> = BTreeMap::new();
        for round in 0..25 {
            let requests: Vec<StoreRequest> =
                (0..=chance.below(4)).map(|_| any_request(&bench, &expected, round, chance)).collect();
            for (request, result) in requests.clone().into_iter().zip(bench.store(requests)) {
                compare(request, result, &mut expected);
            }
            let line = ["report", "queues a", "reload\nelect", "wait ms=10"][chance.below(4) as usize];
            line.lines().for_each(|line| drop(bench.run(&Command::parse(line))));
        }
        assert!(!expected.is_empty());
    }
}

impl TestGroup {
    fn store(&mut self, requests: Vec<StoreRequest>) -> Vec<Option<StoreResult>> {
        let (config, cluster) = (TopicConfig::default(), Cluster::new(self.controller.view(), 1, &self.fixed));
        let at = leading(self.now, self.term, self.last, &config, &cluster);
        let mut out = Outcome::default();
        self.machine.decide(&at, Request::StoreQueues(requests), Token(0), &mut out);
        let [(_, _, Reply::QueuesStored(answers))] = &out.replies[..] else { panic!("one reply") };
        let results = answers.iter().map(|answer| answer.result.clone()).collect();
        self.settle(out);
        results
    }
}

fn compare(request: StoreRequest, result: Option<StoreResult>, all: &mut BTreeMap<QueueId, Expected>) {
    let StoreRequest { id, fence, operation } = request;
    let result = result.expect("the coordinator can decide");
    let Some(expected) = all.get_mut(&id) else {
        match (operation, result) {
            (StoreOperation::Load(_), StoreResult::Loaded(loaded)) => {
                assert_eq!((&loaded.queue, loaded.delayed.len()), (&StoredQueue::not_begun(), 0));
                all.insert(
                    id,
                    Expected { generation: loaded.generation, fence, queue: loaded.queue, delayed: [].into() },
                );
            }
            (_, result) => assert_eq!(result, StoreResult::Replaced(())),
        }
        return;
    };
    match (operation, result) {
        (StoreOperation::Save(save), result) if save.generation != expected.generation => {
            assert_eq!(result, StoreResult::Replaced(()));
        }
        (_, result) if fence < expected.fence => assert_eq!(result, StoreResult::Fenced(())),
        (StoreOperation::Load(_), StoreResult::Loaded(loaded)) => {
            assert_eq!((loaded.generation, &loaded.queue), (expected.generation, &expected.queue));
            assert!(loaded.delayed.iter().eq(expected.delayed.values()));
            expected.fence = fence;
        }
        (StoreOperation::Save(_), StoreResult::Saved(())) if fence == expected.fence => {}
        (StoreOperation::Save(save), StoreResult::Saved(())) => {
            (expected.fence, expected.queue) = (fence, save.queue);
            for reason in expected.queue.unfinished.iter_mut().filter_map(|range| range.dead.as_mut()) {
                reason.truncate(reason.floor_char_boundary(1024));
            }
            expected.delayed.retain(|offset, _| !save.undelayed.contains(offset));
            expected.delayed.extend(save.delayed.iter().map(|record| (record.offset, *record)));
        }
        (operation, result) => panic!("{result:?} for {operation:?}"),
    }
}

fn any_request(bench: &TestGroup, all: &BTreeMap<QueueId, Expected>, round: u64, chance: &mut Chance) -> StoreRequest {
    let group = ["a", "b"][chance.below(2) as usize].to_owned();
    let id = QueueId { group, topic_id: bench.topic_id("t"), partition: chance.below(2) as i32 };
    let fence = Fence {
        term: (round / 8) as i32,
        sequence: [round + chance.below(3), u64::MAX][usize::from(chance.below(40) == 0)],
    };
    if chance.below(3) == 0 {
        return StoreRequest { id, fence, operation: StoreOperation::Load(Origin::Http.into()) };
    }

    let range = |chance: &mut Chance| StoredRange {
        first: any_number(chance),
        last: any_number(chance),
        attempts: any_number(chance) as u32,
        not_before: any_number(chance),
        dead: [None, Some(String::new()), Some("€".repeat(12_000))][chance.below(3) as usize].clone(),
    };
    let delayed = |chance: &mut Chance| DelayedRecord {
        offset: any_number(chance),
        attempts: any_number(chance) as u32,
        not_before: any_number(chance),
    };
    let known = all.get(&id).filter(|_| chance.below(10) > 0).map(|expected| expected.generation);
    let save = Save {
        generation: known.unwrap_or(Generation { term: -1, offset: any_number(chance) }),
        queue: StoredQueue {
            end: any_number(chance),
            epoch: any_number(chance) as i32,
            unfinished: (0..chance.below(4)).map(|_| range(chance)).collect(),
        },
        delayed: (0..chance.below(4)).map(|_| delayed(chance)).collect(),
        undelayed: (0..chance.below(4)).map(|_| any_number(chance)).collect(),
        ..Save::default()
    };
    StoreRequest { id, fence, operation: StoreOperation::Save(save) }
}

fn any_number(chance: &mut Chance) -> i64 {
    [i64::MIN, -1, 0, 1, 2, 3, i64::MAX][chance.below(7) as usize]
}
