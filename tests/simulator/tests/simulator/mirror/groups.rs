//! The offsets of the source's groups.

use futures_util::FutureExt;
use highwater_core::group::{self, SavedGroup, SavedOffset};
use highwater_core::queue::Origin;
use highwater_node::{GroupsRequest, GroupsResponse};
use highwater_protocol::message::OffsetCommitRequest;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::offset_fetch_request::OffsetFetchRequestGroup;

use super::*;

const GROUP: &str = "billing";
const SHARE_GROUP: &str = "workers";

/// Copies the offset of a group, through a node that is not its coordinator.
fn copy_offset(world: &mut World, id: &str, offset: i64) -> Result<GroupsResponse, Violation> {
    let (topic_id, topic) = (X.0.as_bytes().to_vec(), TOPIC.to_owned());
    let offsets = vec![SavedOffset { topic_id, topic, offset, leader_epoch: 57, ..SavedOffset::default() }];
    let share_origin = (id == SHARE_GROUP).then_some(Origin::Members.into());
    let coordinator = world.coordinator_of_group(id);
    let copied = vec![SavedGroup { id: id.to_owned(), share_origin, offsets }];
    let request = GroupsRequest { partition: coordinator.1, copied, ..GroupsRequest::default() };

    let host = (world.led(coordinator)? + 1) % 3;
    let pending = world
        .visit(host, |node, clock, effects| Some(Box::pin(node.ask_about_groups(request, clock, effects).map(Ok))));
    world.response(pending)?.flatten().ok_or_else(|| Violation("the coordinator does not copy the offset".to_owned()))
}

fn ask(world: &mut World, id: &str, request: group::Request) -> Result<Option<group::Reply>, Violation> {
    let (topic_id, partition) = world.coordinator_of_group(id);
    let host = world.led((topic_id, partition))?;
    let pending = world.visit(host, |node, clock, effects| {
        Some(Box::pin(node.group(topic_id, partition)?.submit(request, clock, effects)))
    });
    world.response(pending)
}

/// Checks the offset and the leader epoch that a consumer gets.
fn continues_at(world: &mut World, expected: (i64, i32)) -> Verdict {
    let request = OffsetFetchRequestGroup { group_id: GROUP.to_owned(), topics: None, ..Default::default() };
    let reply = ask(world, GROUP, group::Request::FetchOffsets { request, requires_stable: true })?;
    let Some(group::Reply::FetchOffsets(response)) = reply else { panic!("{reply:?}") };
    let partition = &response.topics[0].partitions[0];
    let found = (partition.committed_offset, partition.committed_leader_epoch);
    ensure(found == expected, &format!("the group continues at {found:?}"))
}

#[test]
fn a_copied_offset_has_no_leader_epoch() {
    check(3, &[], &[(Core::SourceEpochCommitted.into(), "(0, 57)")], |world| {
        copy_offset(world, GROUP, 0)?;
        continues_at(world, (0, -1))
    });
}

#[test]
fn groups_that_are_ahead_continue_at_the_end_of_a_promotion() {
    check(3, &[], &[(Core::CopiedOffsetNotCapped.into(), "(3, -1)")], |world| {
        let mut source = Source::default();
        source.write("a");
        copy(world, &source)?;
        promote(world)?;
        ["b", "c", "d"].into_iter().try_for_each(|value| write(world, value))?;

        copy_offset(world, GROUP, 3)?;
        continues_at(world, (1, -1))?;
        copy_offset(world, SHARE_GROUP, 3)?;
        let reply = ask(world, SHARE_GROUP, group::Request::DescribeQueues(SHARE_GROUP.to_owned()))?;
        let is_at_end = matches!(&reply, Some(group::Reply::DescribeQueues(queues)) if queues[0].start == 1);
        ensure(is_at_end, &format!("the share group has {reply:?}"))
    });
}

#[test]
fn a_copy_does_not_rewind_a_group_that_has_moved() {
    check(3, &[], &[(Core::CopyReplacesCommit.into(), "(2, -1)")], |world| {
        copy_offset(world, GROUP, 1)?;
        let partitions = vec![OffsetCommitRequestPartition { committed_offset: 5, ..Default::default() }];
        let topics = vec![OffsetCommitRequestTopic { name: TOPIC.to_owned(), topic_id: X.0, partitions }];
        let request = OffsetCommitRequest { group_id: GROUP.to_owned(), topics, ..Default::default() };
        ask(world, GROUP, group::Request::CommitOffsets { request, version: 8, transaction: None })?;
        restart(world, &[0, 1, 2])?;
        world.live(ELECTION_MS)?;

        let response = copy_offset(world, GROUP, 2)?;
        continues_at(world, (5, -1))?;
        ensure(response.moved == [GROUP], "the answer does not name the group")
    });
}
