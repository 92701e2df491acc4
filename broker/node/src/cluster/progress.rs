//! Notices a data directory that was restored from an old copy (rule 21).
//!
//! Each heartbeat says how far the sender's directory has come, and how far the sender has seen the receiver's come. A
//! node that has not been where another one saw it has forgotten votes and acknowledgements. So a starting node takes
//! no part in Raft until it has heard from every peer, or has waited long enough for the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;
use uuid::Uuid;

use crate::cluster::progress_file::{Claim, DirectoryHistory, ProgressFile};
use crate::limits::{COMPARE_DOWN_MS, COMPARE_WAIT_MS};
use crate::peer::directories::{DirectoryReport, Mark, Refusal};

/// Tracks how far the data directories of this node and its peers have advanced, to detect a node that runs on an old
/// copy.
pub(crate) struct Progress {
    /// The mark of this directory and this process, with the journal's sequence number at the start.
    start: Mark,
    may_vote: AtomicBool,
    state: Mutex<ProgressState>,
}

#[derive(Default)]
struct ProgressState {
    file: ProgressFile,
    /// Whether the file `progress` has unsaved changes.
    is_changed: bool,
    /// The unsaved changes should not wait for the next periodic save.
    is_urgent: bool,
    /// Whether the saved file `progress` lists the run of this process. Only then may peers remember its marks.
    is_run_saved: bool,
    /// The peers that this process has compared its directory with.
    peers: BTreeMap<i32, Comparison>,
    /// When this process started, or last heard from a peer for the first time.
    last_news: Monotonic,
    /// When a peer's port last refused a connection.
    refused_at: BTreeMap<i32, Monotonic>,
    /// The cluster has registered this process, and its partitions take part in Raft.
    is_serving: bool,
    /// The controller has rejected this directory.
    is_excluded: bool,
}

impl ProgressState {
    /// Whether no peer has been heard for the first time in the last `ms`.
    fn has_waited(&self, ms: u64, now: Monotonic) -> bool {
        self.last_news.after_ms(ms) <= now
    }

    /// Whether this node need not wait for a peer to compare data directories: the peer has done so, or it is down and
    /// has had time to come back.
    fn is_done_with(&self, peer: i32, now: Monotonic) -> bool {
        if self.peers.contains_key(&peer) {
            return true;
        }
        let is_down = self.refused_at.get(&peer).is_some_and(|at| at.after_ms(COMPARE_DOWN_MS) > now);
        is_down && self.has_waited(COMPARE_DOWN_MS, now)
    }
}

/// The result of the newest comparison with a peer.
#[derive(Clone, Copy, Default)]
struct Comparison {
    /// The peer's mark of this directory, if it is of an earlier process.
    replaced: Option<Mark>,
    /// This data directory never reached the mark that the peer remembers, so it is an old copy.
    is_old_copy: bool,
    /// Why the peer exits, if it has said so.
    refusal: Option<Refusal>,
}

impl Progress {
    /// Begins the run of a process whose first journal record has this sequence number.
    pub(crate) fn new(
        mut file: ProgressFile,
        directory: Uuid,
        incarnation: u64,
        sequence: u64,
        now: Monotonic,
    ) -> Self {
        file.begin_run(incarnation, sequence);
        Self {
            start: Mark { directory: directory.as_u64_pair().1, incarnation, sequence },
            may_vote: AtomicBool::new(false),
            state: Mutex::new(ProgressState { file, last_news: now, ..ProgressState::default() }),
        }
    }

    /// Whether the replicas of this node may send and receive Raft messages.
    pub(crate) fn may_vote(&self) -> bool {
        self.may_vote.load(Ordering::Acquire)
    }

    /// Decides again whether this node's replicas may send and receive Raft messages. Returns whether this call allowed
    /// it.
    pub(crate) fn decide(&self, peers: impl FnOnce() -> Vec<i32>, now: Monotonic) -> bool {
        let state = self.state.lock();
        let mut is_compared = state.is_serving
            || state.has_waited(COMPARE_WAIT_MS, now)
            || peers().into_iter().all(|peer| state.is_done_with(peer, now));
        if planted!(VotesBeforeComparing) {
            is_compared = true;
        }

        // The flag changes under the lock, so that it cannot undo a refusal (safety rule 21).
        let may_vote = is_compared && state.file.refusal.is_none();
        let could_vote = self.may_vote.swap(may_vote, Ordering::AcqRel);
        may_vote && !could_vote
    }

    /// Notes that nobody listens on the address of a peer.
    pub(crate) fn peer_is_down(&self, node_id: i32, now: Monotonic) {
        self.state.lock().refused_at.insert(node_id, now);
    }

    /// Restarts the timeout of the wait for peers to compare data directories, because a peer has information that its
    /// heartbeats cannot deliver yet.
    pub(crate) fn wait_again(&self, now: Monotonic) {
        self.state.lock().last_news = now;
    }

    /// Returns the history of this directory. `sequence` is that of the journal's newest durable record.
    pub(crate) fn history(&self, sequence: u64) -> DirectoryHistory {
        DirectoryHistory { runs: self.state.lock().file.runs.clone(), now: Mark { sequence, ..self.start } }
    }

    /// The newest mark of a peer's directory.
    pub(crate) fn mark_of(&self, node_id: i32) -> Option<Mark> {
        self.state.lock().file.peers.get(&node_id).copied()
    }

    /// The nodes whose directories this one has ever seen. Those that have left the cluster stay among them.
    pub(crate) fn seen_peers(&self) -> BTreeSet<i32> {
        self.state.lock().file.peers.keys().copied().collect()
    }

    /// Notes that the partitions of this node are about to run. Returns `false` if they must not.
    pub(crate) fn begin_serving(&self) -> bool {
        let mut state = self.state.lock();
        state.is_serving |= self.may_vote();
        state.is_serving && state.file.refusal.is_none()
    }

    /// Returns the report on data directories for a heartbeat to the peer `to`. `sequence` is the number of the
    /// journal's newest durable record.
    pub(crate) fn report(&self, to: i32, sequence: u64) -> DirectoryReport {
        let state = self.state.lock();
        debug_assert!(state.file.refusal.is_none() || !self.may_vote(), "a refused directory votes (safety rule 21)");

        let comparison = state.peers.get(&to).copied().unwrap_or_default();
        // An old copy that is stopped in time must leave no mark, or the newer directory would look like the old one.
        let has_mark = state.is_run_saved && state.is_serving && state.file.refusal.is_none();
        DirectoryReport {
            sender: has_mark.then_some(Mark { sequence, ..self.start }),
            receiver: state.file.peers.get(&to).copied(),
            replaces: comparison.replaced,
            is_old_copy: comparison.is_old_copy,
            refusal: state.file.refusal.or(state.is_excluded.then_some(Refusal::Excluded.into())),
        }
    }

    /// Handles the report on data directories in a peer's heartbeat.
    pub(crate) fn receive(&self, from: i32, report: DirectoryReport, sequence: u64, now: Monotonic) {
        let state = &mut *self.state.lock();
        self.compare(state, from, report, sequence, now);
        self.remember(state, from, report);
    }

    /// Compares this directory with what a peer has seen of it.
    fn compare(&self, state: &mut ProgressState, from: i32, report: DirectoryReport, sequence: u64, now: Monotonic) {
        let own = Mark { sequence, ..self.start };
        let lost =
            report.receiver.filter(|seen| seen.directory == own.directory && !state.file.has_reached(*seen, own));
        let before = state.peers.get(&from).copied();

        if let Some(seen) = lost {
            // Once the cluster has continued with this directory, to stop would undo nothing: the peer has to. But a
            // peer that agreed earlier shows that the running process itself was set back, with a snapshot of its
            // virtual machine.
            let is_too_late = state.is_serving && before.is_none_or(|before| before.is_old_copy);
            if !is_too_late {
                let evidence = format!(
                    "node {from} has seen it at record {} of its journal, which this copy lacks",
                    seen.sequence
                );
                return self.refuse_locked(state, Refusal::OldCopy, evidence);
            }
            if before.is_none() {
                tracing::error!(
                    node_id = from,
                    "this node was started from an old copy of its data directory, and the only nodes that could tell were away. Acknowledged records may be missing; see `highwater cluster health`"
                );
            }
        }

        if before.is_none() {
            // Nodes often start together. The one that knows better may be just behind this peer.
            state.last_news = now;
        }
        let comparison = Comparison {
            replaced: report.receiver.filter(|seen| seen.incarnation != own.incarnation),
            is_old_copy: lost.is_some(),
            refusal: report.refusal.and_then(|number| Refusal::try_from(number).ok()),
        };
        state.peers.insert(from, comparison);
    }

    /// Records the newest mark of a peer's data directory. The mark of a new process is accepted only after that
    /// process has seen the mark that it replaces.
    fn remember(&self, state: &mut ProgressState, from: i32, report: DirectoryReport) {
        let known = state.file.peers.get(&from).copied();
        if report.is_old_copy && report.replaces == known {
            let evidence =
                format!("node {from} was started from an old copy while this node was away, and the cluster continued");
            return self.refuse_locked(state, Refusal::Conflict, evidence);
        }

        let Some(mark) = report.sender else { return };
        match known {
            Some(known) if known.incarnation == mark.incarnation && known.sequence >= mark.sequence => return,
            Some(known) if known.incarnation == mark.incarnation => {}
            Some(_) if report.replaces != known => return,
            _ => state.is_urgent = true,
        }
        state.file.peers.insert(from, mark);
        state.is_changed = true;
    }

    /// Marks this data directory as unusable, so that the node takes no part in Raft, even after a restart. `evidence`
    /// is shown to the operator.
    pub(crate) fn refuse(&self, refusal: Refusal, evidence: String) {
        self.refuse_locked(&mut self.state.lock(), refusal, evidence);
    }

    fn refuse_locked(&self, state: &mut ProgressState, refusal: Refusal, evidence: String) {
        self.may_vote.store(false, Ordering::Release);
        if state.file.refusal.is_none() {
            state.file.refusal = Some(refusal.into());
            state.file.evidence = evidence;
            state.is_changed = true;
            state.is_urgent = true;
        }
    }

    /// Notes that the controller has rejected this directory, so that the peers hear of it.
    pub(crate) fn exclude(&self) {
        self.state.lock().is_excluded = true;
    }

    /// Why a peer has exited, if its last heartbeat said so.
    pub(crate) fn refusal_of(&self, node_id: i32) -> Option<Refusal> {
        self.state.lock().peers.get(&node_id)?.refusal
    }

    /// Whether a replica has stopped because its committed entries differ from its leader's, in this process or an
    /// earlier one.
    pub(crate) fn has_conflict(&self, raft_id: u64) -> bool {
        self.state.lock().file.conflicts.contains(&raft_id)
    }

    /// Records that a replica's committed entries differ from its leader's, or with `false` that the replica is gone.
    pub(crate) fn set_conflict(&self, raft_id: u64, has_conflict: bool) {
        let mut state = self.state.lock();
        if state.file.conflicts.contains(&raft_id) == has_conflict {
            return;
        }

        if has_conflict {
            state.file.conflicts.push(raft_id);
        } else {
            state.file.conflicts.retain(|other| *other != raft_id);
        }
        state.is_changed = true;
    }

    /// The other cluster that has this node's id and address, if this process or an earlier one has heard of it.
    pub(crate) fn claim(&self) -> Option<Claim> {
        self.state.lock().file.claim.clone()
    }

    /// Remembers another cluster that has this node's id and address, or forgets it with `None`.
    pub(crate) fn set_claim(&self, claim: Option<Claim>) {
        let mut state = self.state.lock();
        if state.file.claim != claim {
            state.file.claim = claim;
            state.is_changed = true;
            state.is_urgent = true;
        }
    }

    /// Returns the contents of the file `progress` if it should be saved now. `is_due` says that the periodic save of
    /// non-urgent changes is due, and `has_marks` that the cluster exchanges marks.
    pub(crate) fn unsaved(&self, is_due: bool, has_marks: bool) -> Option<ProgressFile> {
        let mut state = self.state.lock();
        let is_changed = state.is_changed || (has_marks && !state.is_run_saved);
        let is_time = is_due || state.is_urgent;
        if !is_changed || !is_time {
            return None;
        }

        state.is_changed = false;
        state.is_urgent = false;
        Some(state.file.clone())
    }

    /// Records whether the write of the file `progress` has succeeded. After a failure, its changes count as unsaved
    /// again.
    pub(crate) fn saved(&self, is_saved: bool, has_marks: bool) {
        let mut state = self.state.lock();
        state.is_run_saved |= is_saved && has_marks;
        state.is_changed |= !is_saved;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The node under test is 2, and its directory is at sequence 50.
    fn started(file: ProgressFile) -> Progress {
        let progress = Progress::new(file, Uuid::from_u128(2), 22, 50, Monotonic(0));
        progress.saved(true, true);
        progress
    }

    fn mark(directory: u64, incarnation: u64, sequence: u64) -> Mark {
        Mark { directory, incarnation, sequence }
    }

    fn has_seen(receiver: Mark) -> DirectoryReport {
        DirectoryReport { receiver: Some(receiver), ..DirectoryReport::default() }
    }

    fn may_vote(progress: &Progress, ms: u64) -> bool {
        progress.decide(|| vec![1, 3], Monotonic(ms));
        progress.may_vote()
    }

    fn refusal(progress: &Progress) -> Option<Refusal> {
        progress.state.lock().file.refused()
    }

    #[test]
    fn a_node_votes_once_all_peers_agree_or_the_rest_stays_away() {
        let progress = started(ProgressFile::default());
        assert!(!may_vote(&progress, 0));
        assert!(may_vote(&progress, COMPARE_WAIT_MS));

        progress.receive(3, DirectoryReport::default(), 50, Monotonic(10_000));
        assert!(!may_vote(&progress, 10_001), "node 1 may be starting, too");
        assert!(!progress.begin_serving());
        progress.receive(1, has_seen(mark(2, 21, 49)), 50, Monotonic(10_002));
        assert!(may_vote(&progress, 10_002));
    }

    #[test]
    fn a_node_waits_less_for_a_peer_that_is_known_to_be_down() {
        let progress = started(ProgressFile::default());
        progress.receive(3, DirectoryReport::default(), 50, Monotonic(0));
        progress.peer_is_down(1, Monotonic(100));
        assert!(!may_vote(&progress, 100));
        assert!(may_vote(&progress, COMPARE_DOWN_MS));
        assert!(!may_vote(&progress, 100 + COMPARE_DOWN_MS), "it listens now, and is recovering its logs");
    }

    #[test]
    fn an_old_copy_is_refused_and_does_not_replace_the_mark_that_shows_it() {
        let progress = started(ProgressFile::default());
        progress.receive(1, has_seen(mark(2, 21, 70)), 50, Monotonic(0));
        assert!(!may_vote(&progress, 60_000));
        assert_eq!(progress.unsaved(false, true).and_then(|file| file.refused()), Some(Refusal::OldCopy));
        let report = progress.report(1, 90);
        assert_eq!((report.sender, report.replaces), (None, None));
    }

    #[test]
    fn a_mark_of_another_directory_says_nothing() {
        let progress = started(ProgressFile::default());
        progress.receive(1, has_seen(mark(99, 21, 70)), 50, Monotonic(0));
        assert_eq!((refusal(&progress), progress.report(1, 50).replaces), (None, Some(mark(99, 21, 70))));
    }

    #[test]
    fn the_peer_stops_if_the_cluster_has_continued_with_the_old_copy() {
        let seen = mark(2, 21, 70);
        let copy = started(ProgressFile::default());
        assert!(may_vote(&copy, COMPARE_WAIT_MS) && copy.begin_serving());
        let file = ProgressFile { peers: [(2, seen)].into(), ..ProgressFile::default() };
        let peer = Progress::new(file, Uuid::from_u128(1), 11, 500, Monotonic(0));

        peer.receive(2, copy.report(1, 80), 500, Monotonic(0));
        assert_eq!(peer.report(2, 500).receiver, Some(seen), "the copy has not compared yet");
        for _ in 0..2 {
            copy.receive(1, peer.report(2, 500), 80, Monotonic(0));
        }
        peer.receive(2, copy.report(1, 80), 500, Monotonic(0));
        assert_eq!((refusal(&copy), refusal(&peer)), (None, Some(Refusal::Conflict)));
    }

    /// A virtual machine was set back with its memory. Its peers have all data, and must not be the ones that stop.
    #[test]
    fn a_running_process_that_was_set_back_is_refused() {
        for later in [mark(2, 22, 70), mark(2, 23, 70)] {
            let progress = started(ProgressFile::default());
            for peer in [1, 3] {
                progress.receive(peer, has_seen(mark(2, 22, 50)), 50, Monotonic(0));
            }
            assert!(may_vote(&progress, 0) && progress.begin_serving());
            progress.receive(1, has_seen(later), 60, Monotonic(1));
            assert_eq!(refusal(&progress), Some(Refusal::OldCopy));
        }
    }
}
