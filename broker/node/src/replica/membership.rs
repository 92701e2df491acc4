//! The voters and learners of a Raft group, as snapshots and membership entries store them.

use bytes::Bytes;
use prost::Message;
use protobuf::ProtobufEnum;
use raft::eraftpb::{ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2, ConfState};

/// The replicas of a Raft group, by Raft id.
#[derive(Clone, PartialEq, Message)]
pub struct Membership {
    /// Voters.
    #[prost(uint64, repeated, tag = "1")]
    pub voters: Vec<u64>,
    /// Learners.
    #[prost(uint64, repeated, tag = "2")]
    pub learners: Vec<u64>,
    /// Voters of the old membership, until the change is complete.
    #[prost(uint64, repeated, tag = "3")]
    pub voters_outgoing: Vec<u64>,
    /// Voters that become learners when the change is complete.
    #[prost(uint64, repeated, tag = "4")]
    pub learners_next: Vec<u64>,
    /// Whether Raft completes the change by itself.
    #[prost(bool, tag = "5")]
    pub auto_leave: bool,
}

/// A membership change as log entries store it. This is Raft's own message, decoded here because it comes from peers.
#[derive(Clone, PartialEq, Message)]
struct MembershipChange {
    #[prost(int32, tag = "1")]
    transition: i32,
    #[prost(message, repeated, tag = "2")]
    changes: Vec<MemberChange>,
    #[prost(bytes = "vec", tag = "3")]
    context: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct MemberChange {
    #[prost(int32, tag = "1")]
    kind: i32,
    #[prost(uint64, tag = "2")]
    raft_id: u64,
}

/// Decodes a membership change. Returns `None` if Raft does not know its kind.
pub(crate) fn decode_change(bytes: &[u8]) -> Option<ConfChangeV2> {
    let change = MembershipChange::decode(bytes).ok()?;
    let mut decoded = ConfChangeV2::default();
    decoded.set_transition(ConfChangeTransition::from_i32(change.transition)?);
    let mut singles = Vec::new();
    for member in change.changes {
        let mut single = ConfChangeSingle::default();
        single.set_change_type(ConfChangeType::from_i32(member.kind)?);
        single.node_id = member.raft_id;
        singles.push(single);
    }
    decoded.set_changes(singles.into());
    Some(decoded)
}

/// Builds a membership change from lists of Raft ids, each with what happens to them.
pub(crate) fn conf_change(transition: ConfChangeTransition, parts: &[(&[u64], ConfChangeType)]) -> ConfChangeV2 {
    let mut singles = Vec::new();
    for (ids, kind) in parts {
        singles.extend(ids.iter().map(|id| {
            let mut single = ConfChangeSingle::default();
            single.set_change_type(*kind);
            single.node_id = *id;
            single
        }));
    }
    let mut change = ConfChangeV2::default();
    change.set_transition(transition);
    change.set_changes(singles.into());
    change
}

/// Splits a membership change into changes of one replica each.
pub(crate) fn one_by_one(change: &ConfChangeV2) -> impl Iterator<Item = ConfChangeV2> {
    change.get_changes().iter().map(|single| {
        let mut separate = ConfChangeV2::default();
        separate.set_changes(vec![single.clone()].into());
        separate
    })
}

impl Membership {
    /// A membership with these voters and no learners.
    pub(crate) fn of_voters(voters: &[u64]) -> Self {
        Self { voters: voters.to_vec(), ..Self::default() }
    }

    /// The changes that leave this replica as the only voter.
    pub(crate) fn changes_to_single_voter(&self, raft_id: u64) -> Vec<ConfChangeV2> {
        let Self { voters, learners, learners_next, voters_outgoing, .. } = self;
        let mut others: Vec<u64> = voters.iter().chain(learners).chain(learners_next).copied().collect();
        others.retain(|id| *id != raft_id);
        let leave_joint = ConfChangeV2::default;
        let mut changes = Vec::new();
        if !voters_outgoing.is_empty() {
            changes.push(leave_joint());
        }
        if !(others.is_empty() && *voters == [raft_id]) {
            let parts = [(&[raft_id][..], ConfChangeType::AddNode), (&others[..], ConfChangeType::RemoveNode)];
            // Explicit, because most old voters are gone and could not agree to the second step.
            changes.extend([conf_change(ConfChangeTransition::Explicit, &parts), leave_joint()]);
        }
        changes
    }

    pub(crate) fn to_bytes(&self) -> Bytes {
        Bytes::from(self.encode_to_vec())
    }

    /// Decodes what snapshots and membership entries store.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, prost::DecodeError> {
        Self::decode(bytes)
    }
}

impl From<&Membership> for ConfState {
    fn from(membership: &Membership) -> Self {
        let mut state = Self::default();
        state.set_voters(membership.voters.clone());
        state.set_learners(membership.learners.clone());
        state.set_voters_outgoing(membership.voters_outgoing.clone());
        state.set_learners_next(membership.learners_next.clone());
        state.set_auto_leave(membership.auto_leave);
        state
    }
}

impl From<&ConfState> for Membership {
    fn from(state: &ConfState) -> Self {
        Self {
            voters: state.get_voters().to_vec(),
            learners: state.get_learners().to_vec(),
            voters_outgoing: state.get_voters_outgoing().to_vec(),
            learners_next: state.get_learners_next().to_vec(),
            auto_leave: state.get_auto_leave(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_decoded_as_raft_writes_it() {
        let mut wanted = ConfChangeV2::default();
        wanted.set_transition(ConfChangeTransition::Implicit);
        let mut single = ConfChangeSingle::default();
        single.set_change_type(ConfChangeType::AddLearnerNode);
        single.node_id = 7 << 32 | 9;
        wanted.set_changes(vec![single].into());
        let bytes = protobuf::Message::write_to_bytes(&wanted).expect("a small message encodes");
        assert_eq!(decode_change(&bytes), Some(wanted));
        assert_eq!(
            decode_change(&[]),
            Some(ConfChangeV2::default()),
            "the empty change, with which Raft leaves a joint configuration"
        );
        assert_eq!(decode_change(&[8, 77]), None);
    }

    #[test]
    fn a_membership_survives_raft_and_bytes() {
        let membership = Membership {
            voters: vec![1, 4, 5],
            learners: vec![7],
            voters_outgoing: vec![1, 2, 3],
            learners_next: vec![2],
            auto_leave: true,
        };
        let bytes = membership.to_bytes();
        assert_eq!(Membership::from_bytes(&bytes).expect("decodes"), membership);
        assert_eq!(Membership::from(&ConfState::from(&membership)), membership);
    }
}
