//! Which followers of a partition are in sync. A follower is in sync if it has everything that was committed a short
//! while ago. The leader announces changes to every node.

use std::collections::BTreeMap;

use highwater_core::machine::Machine;
use highwater_protocol::ids::Monotonic;

use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::replica::{Inner, Replica};

/// For this long, plus the time that a response takes, a new leader may not know what a follower has. Until then it
/// repeats what the previous leader announced.
const UNKNOWN_MS: u64 = 1000;

/// What a leader remembers of its followers during one term.
#[derive(Default)]
pub(crate) struct Followers {
    term: u64,
    since: Monotonic,
    followers: BTreeMap<u64, Follower>,
    /// The out-of-sync nodes that were last announced.
    reported: Vec<i32>,
}

/// A commit index and when it was seen. A follower that has this entry had everything at that time.
#[derive(Clone, Copy)]
struct CommitTime {
    index: u64,
    at: Monotonic,
}

/// The leader's record of how far a follower has caught up, and when.
struct Follower {
    /// The commit that the follower has to reach next. It is kept until then, so that a follower which is always
    /// slightly behind still counts as caught up.
    target: CommitTime,
    /// The commit index at the last check.
    last: CommitTime,
    caught_up_at: Option<Monotonic>,
}

/// The current replication state of a follower, as its leader sees it.
struct FollowerStatus {
    raft_id: u64,
    matched: u64,
    is_alive: bool,
    /// How long the follower's responses may take.
    patience_ms: u64,
}

impl Follower {
    /// Returns a follower that has yet to catch up with this commit.
    fn unknown(newest: CommitTime) -> Self {
        Self { target: newest, last: newest, caught_up_at: None }
    }
}

impl Followers {
    pub(super) fn is_in_sync(&self, node_id: i32) -> bool {
        !self.reported.contains(&node_id)
    }

    /// Whether a follower lacks records that were committed `lag_ms` ago, or has not caught up since its node was away.
    fn is_behind(&mut self, status: &FollowerStatus, committed: u64, now: Monotonic, lag_ms: u64) -> bool {
        let newest = CommitTime { index: committed, at: now };
        let follower = self.followers.entry(status.raft_id).or_insert_with(|| Follower::unknown(newest));
        if !status.is_alive && status.matched < committed {
            *follower = Follower::unknown(newest);
        }

        // There are no checks while the partition hibernates, and a follower that had everything then lacked nothing
        // until now.
        if follower.last.at.after_ms(UNKNOWN_MS) < now {
            follower.last.at = now;
        }

        for commit in [follower.target, follower.last] {
            if status.matched >= commit.index {
                follower.caught_up_at = follower.caught_up_at.max(Some(commit.at));
            }
        }
        if status.matched >= follower.target.index {
            follower.target = newest;
        }
        follower.last = newest;

        match follower.caught_up_at {
            Some(at) => at.after_ms(lag_ms) < now,
            None if status.is_alive && self.since.after_ms(UNKNOWN_MS).after_ms(status.patience_ms) >= now => {
                self.reported.contains(&node_of(status.raft_id))
            }
            None => true,
        }
    }
}

impl<M: Machine> Inner<M> {
    /// The number of voters that are in sync, including this leader.
    pub(super) fn in_sync_voters(&self) -> usize {
        let raft = &self.raft;

        let mut count = 0;
        for (raft_id, progress) in raft.voters() {
            // A follower that has just caught up is announced only at the next tick.
            let has_everything = raft_id == raft.id() || progress.matched >= raft.committed();
            count += usize::from(has_everything || self.leadership.is_in_sync(node_of(raft_id)));
        }
        count
    }
}

impl<M: Machine> Replica<M> {
    /// Announces to every node which followers are out of sync, if that has changed.
    pub(crate) fn report_followers(&self, inner: &mut Inner<M>, now: Monotonic, outbox: &mut dyn Outbox) {
        if inner.why_not_serving().is_some() {
            return;
        }
        let context = self.context();
        let raft = &inner.raft;
        let committed = raft.committed();
        let followers = inner.leadership.followers_mut();
        if followers.term != raft.term() {
            let announced = context.leaders.out_of_sync(self.key().partition_id());
            *followers = Followers { term: raft.term(), since: now, followers: BTreeMap::new(), reported: announced };
        }
        let mut behind = Vec::new();
        for (raft_id, progress) in raft.replicas().filter(|(raft_id, _)| *raft_id != raft.id()) {
            let is_alive = context.heartbeats.is_alive(node_of(raft_id));
            let patience_ms = context.delays.of(node_of(raft_id)).patience_ms();
            let status = FollowerStatus { raft_id, matched: progress.matched, is_alive, patience_ms };
            if followers.is_behind(&status, committed, now, context.lag_ms) {
                behind.push(node_of(raft_id));
            }
        }
        behind.sort_unstable();
        if behind != followers.reported {
            followers.reported.clone_from(&behind);
            context.leaders.announce_out_of_sync(self.key(), inner.epoch(), behind, &context.peers, outbox);
            context.leader_watchers.wake(outbox);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAG_MS: u64 = 30_000;

    fn is_behind(followers: &mut Followers, (matched, committed): (u64, u64), is_alive: bool, now: u64) -> bool {
        followers.is_behind(
            &FollowerStatus { raft_id: 2 << 32 | 1, matched, is_alive, patience_ms: 0 },
            committed,
            Monotonic(now),
            LAG_MS,
        )
    }

    #[test]
    fn a_follower_that_is_always_a_little_late_is_in_sync_until_it_falls_behind() {
        let mut followers = Followers::default();
        for tick in 0..100 {
            assert!(!is_behind(&mut followers, (tick * 10, tick * 10 + 25), true, tick * 50), "tick {tick}");
        }
        assert!(!is_behind(&mut followers, (990, 50_000), true, 30_000));
        assert!(is_behind(&mut followers, (990, 90_000), true, 36_000), "it has received nothing for 31 s");
        assert!(!is_behind(&mut followers, (90_000, 90_010), true, 36_050));
    }

    /// `cluster health` failed for a moment after the first write to a partition that had been idle.
    #[test]
    fn a_follower_is_in_sync_when_its_partition_wakes_up() {
        let mut followers = Followers::default();
        assert!(!is_behind(&mut followers, (10, 10), true, 0));
        assert!(!is_behind(&mut followers, (10, 11), true, 2 * LAG_MS));
        assert!(is_behind(&mut followers, (10, 11), true, 4 * LAG_MS), "it never got the new entry");
    }

    #[test]
    fn a_node_that_was_away_is_in_sync_once_it_has_what_was_written_meanwhile() {
        let mut followers = Followers::default();
        assert!(!is_behind(&mut followers, (10, 10), true, 0));
        assert!(!is_behind(&mut followers, (10, 10), false, 2000), "nothing was written, so it lacks nothing");
        assert!(is_behind(&mut followers, (10, 20), false, 3000));
        assert!(is_behind(&mut followers, (10, 20), true, 4000), "it is back, but has not caught up");
        assert!(is_behind(&mut followers, (15, 20), true, 4050));
        assert!(!is_behind(&mut followers, (20, 20), true, 4100));
    }

    #[test]
    fn a_new_leader_repeats_what_the_one_before_said_until_it_knows() {
        for announced in [vec![], vec![2]] {
            let was_behind = !announced.is_empty();
            let mut followers = Followers { reported: announced, ..Followers::default() };
            assert_eq!(is_behind(&mut followers, (0, 20), true, 0), was_behind);
            assert!(is_behind(&mut followers, (0, 20), true, UNKNOWN_MS + 1), "it has not responded");
        }
    }
}
