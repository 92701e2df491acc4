//! Checks whether a member may commit or fetch offsets.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::OffsetCommitRequest;

use super::{ConsumerGroup, Member};

/// The first version of OffsetCommit that carries a member epoch.
const MEMBER_EPOCH_VERSION: i16 = 9;

impl ConsumerGroup {
    /// Checks the member id and epoch of an OffsetCommit request. An older epoch is accepted if the member has owned
    /// all the request's partitions since that epoch.
    pub(in crate::group) fn check_commit(&self, request: &OffsetCommitRequest, version: i16) -> Result<(), ErrorCode> {
        let epoch = request.generation_id_or_member_epoch;
        if epoch < 0 && self.is_empty() {
            return Ok(());
        }
        let member = self.members.get(&request.member_id).ok_or(ErrorCode::UnknownMemberId)?;
        if !member.is_classic() && version < MEMBER_EPOCH_VERSION {
            return Err(ErrorCode::UnsupportedVersion);
        }
        if epoch == member.epoch {
            return Ok(());
        }
        if epoch > member.epoch {
            return Err(member.stale_epoch_error());
        }

        for topic in &request.topics {
            for partition in &topic.partitions {
                let since = member.assigned_in_epoch(topic.topic_id, partition.partition_index);
                if since.is_none_or(|since| epoch < since) {
                    return Err(member.stale_epoch_error());
                }
            }
        }
        Ok(())
    }

    /// Checks the member id and epoch of an OffsetFetch request. A request with neither is always accepted.
    pub(in crate::group) fn check_fetch(&self, member: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        if member.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member.and_then(|id| self.members.get(id)).ok_or(ErrorCode::UnknownMemberId)?;
        if epoch == member.epoch { Ok(()) } else { Err(member.stale_epoch_error()) }
    }
}

impl Member {
    fn stale_epoch_error(&self) -> ErrorCode {
        if self.is_classic() { ErrorCode::IllegalGeneration } else { ErrorCode::StaleMemberEpoch }
    }
}
