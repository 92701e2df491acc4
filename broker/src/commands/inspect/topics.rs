//! Finds topic names in the controller's log, because the directories of logs are named by topic id.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use highwater_core::controller::ControllerMachine;
use highwater_core::machine::{Entry, Machine};
use highwater_node::CONTROLLER;
use highwater_protocol::ids::Index;
use highwater_storage::disk::Disk;
use highwater_storage::entry::{Frame, FrameKind};
use highwater_storage::inspect::{self, RecoveredLog, Replay};
use highwater_storage::log::Batches;
use uuid::Uuid;

/// Topic names by id.
#[derive(Default)]
pub(super) struct Topics(BTreeMap<Uuid, String>);

impl Topics {
    /// Rebuilds the controller's state from its log, as a start would. Returns no names if that fails.
    pub(super) fn read(disk: &Arc<dyn Disk>, logs: &Path, replay: &Replay) -> Self {
        Self::folded(disk, logs, replay).unwrap_or_default()
    }

    fn folded(disk: &Arc<dyn Disk>, logs: &Path, replay: &Replay) -> Option<Self> {
        let dir = logs.join(format!("{CONTROLLER}-0"));
        let id = inspect::log_id(disk.as_ref(), &dir).ok()?;
        // If the journal is lost, the segments still have most names.
        let nothing = Default::default();
        let replayed = replay.logs.get(&id).unwrap_or(&nothing);
        let RecoveredLog { log, .. } = inspect::recovered(disk, &dir, id, replayed, replay.all_damaged).ok()?;
        let snapshot = log.load_snapshot(log.last().index).ok().flatten();
        let mut machine = match snapshot.as_ref().filter(|snapshot| !snapshot.machine.is_empty()) {
            Some(snapshot) => ControllerMachine::load(&snapshot.machine).ok()?,
            None => ControllerMachine::default(),
        };
        let from = snapshot.map_or(Index(0), |snapshot| snapshot.id.index).next();
        if from <= log.last().index {
            let scanned = log.scan(from, log.last().index, Batches::Headers, &mut |id, frame| {
                // `fold` panics on a command that does not decode.
                if let Frame::Internal { kind: FrameKind::Command, payload, .. } = frame
                    && ControllerMachine::load(payload).is_ok()
                {
                    machine.fold(id, Entry::Command(payload));
                }
            });
            scanned.ok()?;
        }
        Some(Self(machine.view().topics().map(|topic| (topic.id, topic.name.clone())).collect()))
    }

    /// Returns the topic and partition of a log's directory.
    pub(super) fn name(&self, folder: &str) -> Option<String> {
        let (id, partition) = folder.rsplit_once('-')?;
        let topic = self.0.get(&id.parse().ok()?)?;
        Some(format!("{topic}-{partition}"))
    }
}
