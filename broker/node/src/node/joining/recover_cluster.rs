//! Recovers a cluster that has lost most of its nodes for good, and with them the controller.
//!
//! An operator stops the remaining nodes and chooses one. Its replica of the controller's log continues alone. The
//! other remaining nodes join it again and keep their partitions. A directory that its cluster refuses rejoins in the
//! same way.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_core::controller::ControllerMachine;
use highwater_core::controller::image::{Image, SoleVoter};
use highwater_core::machine::Machine;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch};
use highwater_storage::disk::Disk;
use highwater_storage::entry::{FrameKind, LogEntry, internal_frame};
use highwater_storage::store::{OpenedLog, OpenedStore, Options, Store};
use uuid::Uuid;

use crate::base::ids::{CONTROLLER, ReplicaKey, controller_log_name, is_log_name};
use crate::cluster::identity::{Identity, random_uuid};
use crate::cluster::progress_file::ProgressFile;
use crate::error::NodeError;
use crate::peer::directories::Refusal;
use crate::replica::open::{first_snapshot, new_log};
use crate::replica::page_cache_loss::continue_alone;
use crate::replica::raft_storage::term_number;
use crate::replica::rebuild::rebuild;

/// How far a recovery raises the controller's term. The lost nodes may have led in terms that the chosen node never
/// heard of.
const TERM_GAP: u64 = 1000;

/// The data directory of a stopped node.
pub struct StoppedNode {
    disk: Arc<dyn Disk>,
    root: PathBuf,
    identity: Identity,
    progress: ProgressFile,
    store: Arc<Store>,
    controller: Option<OpenedLog>,
}

impl StoppedNode {
    /// Recovers the directory as a start does. Nothing else may use it meanwhile.
    pub fn open(disk: Arc<dyn Disk>, root: &Path, random: &mut dyn FnMut() -> u64) -> Result<Self, NodeError> {
        let identity = Identity::read(disk.as_ref(), root)?
            .ok_or_else(|| NodeError::Identity(format!("{} is not the data directory of a node", root.display())))?;
        let progress = ProgressFile::read(disk.as_ref(), root)?;
        let options = Options { is_log: is_log_name, ..Options::default() };
        let opened = Store::open(Arc::clone(&disk), root, options, random)?;
        let name = controller_log_name();
        let controller = opened.logs.into_iter().find(|opened| opened.log.name() == name);
        Ok(Self { disk, root: root.to_owned(), identity, progress, store: opened.store, controller })
    }

    /// The identity of the directory.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Returns why no node may run with this directory, if its file `progress` records a reason.
    pub fn refusal(&self) -> Option<Refusal> {
        self.progress.refused()
    }

    /// The image in this node's copy of the controller's log, and its last entry.
    pub fn image(&self) -> Result<(Arc<Image>, EntryId), NodeError> {
        let opened = self.usable()?;
        let rebuilt = rebuild::<ControllerMachine>(&opened.log, Index(opened.hard_state.commit))?;
        Ok((rebuilt.machine.view(), opened.log.last()))
    }

    /// Makes this node the only voter of the controller from its next start on, with its own copy of the controller's
    /// log.
    pub fn decide_alone(mut self, random: u64) -> Result<(), NodeError> {
        let (image, last) = self.image()?;
        let Some(broker) = image.brokers.get(&self.identity.node_id) else {
            let reason =
                "this directory's copy of it does not know this node yet; choose another remaining node".to_owned();
            return Err(NodeError::Controller { reason });
        };

        // This undoes a rejoin that no cluster has answered.
        self.identity.cluster_id = image.cluster_id;
        self.identity.directory_id = broker.directory_id;
        if self.progress.rejoins_from.take().is_some() {
            self.progress.write(self.disk.as_ref(), &self.root)?;
        }

        let replica = image.recovery_replica(self.identity.node_id);
        let opened = self.controller.as_mut().expect("the log was read above");
        let term = opened.hard_state.term.max(term_number(last)) + TERM_GAP;
        let id = EntryId { index: last.index.next(), term: LeaderEpoch(i32::try_from(term).unwrap_or(i32::MAX)) };
        let command = image.recovery_command(replica, random);
        let frame = internal_frame(FrameKind::Command, id, opened.log.next_offset(), &command);
        opened.log.append(&[LogEntry { id, frame }])?;

        let key = ReplicaKey { topic: CONTROLLER.to_owned(), topic_id: Uuid::nil(), partition: 0 };
        continue_alone(&self.store, &key, opened, SoleVoter { raft_id: replica.raft_id, term, last: id })?;
        tracing::info!(
            "this node's copy of the controller's log continues alone; once the node runs, recover partitions without a leader with `highwater partition recover`"
        );

        // The directories of the other founders belong to the old Raft group. They join this one under new ids, or not
        // at all.
        let mut founders = self.identity.founders.clone();
        let own = self.identity.node_id;
        for founder in &mut founders {
            if founder.node_id != own {
                founder.directory_id.clear();
            }
        }
        let cluster_id = self.identity.cluster_id;
        self.identity.join_cluster(self.disk.as_ref(), &self.root, cluster_id, founders, replica.raft_id)?;
        self.accept_directory()
    }

    /// Makes this node join its cluster again at its next start, with its partitions. It keeps its copy of the
    /// controller's log until the cluster has admitted it, because there may be no other.
    pub fn rejoin(mut self, random: &mut dyn FnMut() -> u64) -> Result<(), NodeError> {
        let has_peers =
            self.image().is_ok_and(|(image, _)| image.brokers.len() != 1) || !self.progress.peers.is_empty();
        if self.identity.founders.len() < 2 && !has_peers && self.refusal().is_none() {
            return Err(NodeError::Identity(
                "this directory knows of no other node, so there is nothing to rejoin. If the cluster has others, keep this directory, and start the node with a new one. Otherwise restore a backup; `highwater inspect --records` prints the records".to_owned(),
            ));
        }

        // This comes first, so that a new Raft id never runs with the old log.
        self.progress.rejoins_from = Some(self.progress.rejoins_from.unwrap_or(self.identity.raft_id));
        self.progress.write(self.disk.as_ref(), &self.root)?;

        if self.refusal().is_some() {
            // To the controller, this is a new disk: all its replicas get new Raft ids, and learn before they vote
            // (rule 12).
            self.identity.directory_id = random_uuid(random);
            self.progress.conflicts.clear();
        }
        let founders = self.identity.founders.clone();
        let given_up = self.identity.raft_id;
        self.identity.join_cluster(self.disk.as_ref(), &self.root, Uuid::nil(), founders, given_up)?;

        // What this directory has seen of other nodes may belong to a history that the operator has given up.
        self.progress.peers.clear();
        self.accept_directory()
    }

    /// Clears the recorded reason why no node may run with this directory. This is the last step of a recovery, so that
    /// the directory stays unusable after a crash.
    fn accept_directory(mut self) -> Result<(), NodeError> {
        if self.progress == ProgressFile::default() {
            return Ok(());
        }
        self.progress.refusal = None;
        self.progress.evidence = String::new();
        Ok(self.progress.write(self.disk.as_ref(), &self.root)?)
    }

    fn usable(&self) -> Result<&OpenedLog, NodeError> {
        let reason = match &self.controller {
            None => "it is missing in this directory; choose another remaining node".to_owned(),
            Some(opened) => match &opened.damage {
                None => return Ok(opened),
                Some(damage) => damage.to_string(),
            },
        };
        Err(NodeError::Controller { reason })
    }
}

/// Replaces the controller's log with an empty one in a directory that has rejoined its cluster. This must happen
/// before the replica sends any message under its new Raft id.
pub(crate) fn finish_rejoin(
    disk: &dyn Disk,
    root: &Path,
    identity: &Identity,
    progress: &mut ProgressFile,
    opened: &mut OpenedStore,
) -> Result<(), NodeError> {
    let Some(old_id) = progress.rejoins_from.take() else { return Ok(()) };
    if old_id != identity.raft_id {
        let name = controller_log_name();
        for old in opened.logs.extract_if(.., |old| old.log.name() == name) {
            opened.store.keep_files(old.log.id(), &name)?;
            opened.store.delete_log(old.log.id())?;
        }
        let empty = opened.store.create_log(&name, &first_snapshot(&identity.first_voters()))?;
        opened.logs.push(new_log(empty));
    }
    Ok(progress.write(disk, root)?)
}
