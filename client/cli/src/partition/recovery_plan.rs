//! How `partition recover` brings one partition back, and what that costs.

use std::cmp::Reverse;

use highwater_client::TopicPartition;
use highwater_client::admin::{BackupEnd, ReplicaFault};
use serde_json::{Value, json};

use crate::failure::Failure;
use crate::output;

/// The surviving state of a partition that needs recovery: its replicas and its backup.
pub(super) struct Remains {
    pub(super) partition: TopicPartition,
    pub(super) has_leader: bool,
    pub(super) backup: Option<BackupEnd>,
    /// The partition's assigned replicas, with the preferred leader first.
    pub(super) replicas: Vec<Replica>,
}

/// One replica of a partition that needs recovery.
pub(super) struct Replica {
    pub(super) broker: i32,
    pub(super) fault: Option<ReplicaFault>,
    /// The end of the replica's log, or the reason why its broker did not report it.
    pub(super) end: Result<LogEnd, String>,
}

/// Where the log of a replica ends.
#[derive(Clone, Copy)]
pub(super) struct LogEnd {
    pub(super) offset: i64,
    pub(super) leader_epoch: i32,
}

/// A replica with which the partition can continue.
struct Survivor {
    broker: i32,
    end: LogEnd,
}

/// What is done about a partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum RecoveryAction {
    /// The chosen replica continues alone, and all others copy it.
    Continue,
    /// The partition starts again without records.
    StartEmpty,
    /// The partition is restored from the records in the bucket.
    Restore,
    /// The leader continues, and the replicas that differ from it copy it.
    KeepLeader,
}

/// How to recover one partition.
pub(super) struct RecoveryPlan {
    pub(super) remains: Remains,
    pub(super) action: RecoveryAction,
    /// The broker whose replica becomes authoritative.
    pub(super) chosen: i32,
}

impl Replica {
    /// Returns the end of this replica's log if the partition can continue from it, or `None` if the replica is
    /// offline, unreachable or empty. A replica that was created to replace a lost one is still empty.
    fn usable_end(&self) -> Option<LogEnd> {
        if self.fault == Some(ReplicaFault::Offline) {
            return None;
        }
        let Ok(end) = self.end else { return None };
        let is_empty = end.offset <= 0 && end.leader_epoch < 0;
        if is_empty { None } else { Some(end) }
    }
}

impl Remains {
    /// Chooses what to do. `from` and `may_empty` are the flags `--from` and `--empty`.
    pub(super) fn plan(self, from: Option<i32>, may_empty: bool) -> Result<RecoveryPlan, Failure> {
        let survivors = self.survivors();
        let Some(newest) = survivors.first() else {
            let has_backup = self.backup.is_some();
            let action = if has_backup { RecoveryAction::Restore } else { RecoveryAction::StartEmpty };
            let chosen = self.broker_to_start_on(from, has_backup || may_empty)?;
            return Ok(RecoveryPlan { remains: self, action, chosen });
        };

        let name = &self.partition;
        let conflicting = self.conflicting();
        let Some(chosen) = from else {
            if !conflicting.is_empty() {
                let ends: String = survivors.iter().map(describe_end).collect();
                return Err(Failure::error(format!(
                    "{name}: the committed records on {} differ from the others.{ends} Choose whose records count with --from; the files of the other logs are kept",
                    brokers(&conflicting)
                )));
            }
            let is_backup_longer = self.is_backup_longer(newest.end.offset);
            let action = if is_backup_longer { RecoveryAction::Restore } else { RecoveryAction::Continue };
            return Ok(RecoveryPlan { remains: self, action, chosen: newest.broker });
        };

        let with_records: Vec<i32> = survivors.iter().map(|survivor| survivor.broker).collect();
        if !with_records.contains(&chosen) {
            return Err(Failure::NotFound(format!(
                "the node of --from has no records of {name} or is down; nodes with records: {}",
                output::numbers(&with_records)
            )));
        }
        let agrees_with_leader = self.has_leader && !conflicting.contains(&chosen);
        let action = if agrees_with_leader { RecoveryAction::KeepLeader } else { RecoveryAction::Continue };
        Ok(RecoveryPlan { remains: self, action, chosen })
    }

    /// The brokers whose replicas differ from the leader.
    pub(super) fn conflicting(&self) -> Vec<i32> {
        self.brokers(|replica| replica.fault == Some(ReplicaFault::Conflict))
    }

    fn is_backup_longer(&self, end: i64) -> bool {
        self.backup.is_some_and(|backup| backup.is_whole && backup.offset > end)
    }

    fn broker_to_start_on(&self, from: Option<i32>, may_start: bool) -> Result<i32, Failure> {
        let name = &self.partition;
        let mut answering = self.brokers(|replica| replica.end.is_ok());
        if let Some(from) = from {
            answering.retain(|broker| *broker == from);
        }

        let reasons = self.replicas.iter().map(why_no_records).collect::<Vec<_>>().join("; ");
        match answering.first() {
            Some(broker) if may_start => Ok(*broker),
            Some(_) => Err(Failure::error(format!(
                "no node that answers has records of {name} ({reasons}). If a data directory with them still exists, start its node with it. If all are lost for good, add --empty"
            ))),
            None => Err(Failure::error(format!(
                "no node that answers has records of {name} ({reasons}). Start one of its nodes, with a new data directory if the disk is lost"
            ))),
        }
    }

    /// The replicas whose logs can be used, the one with the newest records first.
    fn survivors(&self) -> Vec<Survivor> {
        let mut survivors = Vec::new();
        for replica in &self.replicas {
            if let Some(end) = replica.usable_end() {
                survivors.push(Survivor { broker: replica.broker, end });
            }
        }
        survivors.sort_by_key(|survivor| Reverse((survivor.end.leader_epoch, survivor.end.offset)));
        survivors
    }

    fn brokers(&self, is_meant: impl Fn(&Replica) -> bool) -> Vec<i32> {
        self.replicas.iter().filter(|replica| is_meant(replica)).map(|replica| replica.broker).collect()
    }
}

fn why_no_records(replica: &Replica) -> String {
    match (&replica.end, replica.fault) {
        (Err(error), _) => format!("node {}: {error}", replica.broker),
        (_, Some(ReplicaFault::Offline)) => format!("the log on node {} cannot be used", replica.broker),
        _ => format!("the log on node {} is empty", replica.broker),
    }
}

impl RecoveryPlan {
    /// Returns the brokers of the replicas with the chosen one first.
    pub(super) fn order(&self) -> Vec<i32> {
        let mut order = vec![self.chosen];
        order.extend(self.remains.brokers(|replica| replica.broker != self.chosen));
        order
    }

    /// Returns the offset at which the partition continues, unless it keeps its leader.
    pub(super) fn end(&self) -> Option<i64> {
        match self.action {
            RecoveryAction::Continue => {
                let survivors = self.remains.survivors();
                let chosen = survivors.iter().find(|survivor| survivor.broker == self.chosen)?;
                Some(chosen.end.offset)
            }
            RecoveryAction::StartEmpty => Some(0),
            RecoveryAction::Restore => self.remains.backup.map(|backup| backup.offset),
            RecoveryAction::KeepLeader => None,
        }
    }

    /// Returns the plan for `--json`.
    pub(super) fn object(&self, result: &str) -> Value {
        let TopicPartition { topic, partition } = &self.remains.partition;
        let mut survivors = self.remains.survivors();
        survivors.sort_by_key(|survivor| survivor.broker != self.chosen);
        let mut copies = Vec::new();
        for Survivor { broker, end } in survivors {
            copies.push(json!({ "broker": broker, "end": end.offset, "leader_epoch": end.leader_epoch }));
        }

        let action = match self.action {
            RecoveryAction::Continue => "continue",
            RecoveryAction::StartEmpty => "start_empty",
            RecoveryAction::Restore => "restore",
            RecoveryAction::KeepLeader => "keep_leader",
        };
        json!({
            "topic": topic, "partition": partition, "from": self.chosen, "action": action,
            "copies": copies, "result": result,
            "backup_end": self.remains.backup.map(|backup| backup.offset),
        })
    }

    /// Says what was done.
    pub(super) fn result(&self) -> String {
        let name = &self.remains.partition;
        let chosen = self.chosen;
        match self.action {
            RecoveryAction::Continue => format!("recovered {name} with the replica on node {chosen}"),
            RecoveryAction::StartEmpty => format!("started {name} empty on node {chosen}"),
            RecoveryAction::Restore => format!(
                "node {chosen} restores {name} from the bucket; `highwater cluster health --wait 60` waits for it"
            ),
            RecoveryAction::KeepLeader => {
                format!("replaced the replica of {name} on {}", brokers(&self.remains.conflicting()))
            }
        }
    }

    /// Explains which records survive.
    pub(super) fn description(&self) -> String {
        let name = &self.remains.partition;
        let chosen = self.chosen;
        match self.action {
            RecoveryAction::Continue => self.describe_continuation(),
            RecoveryAction::Restore => self.describe_restore(),
            RecoveryAction::StartEmpty => format!(
                "{name}: node {chosen} starts it empty, at offset 0. All its records are lost. A log of it that is damaged or comes back moves to the folder `kept` of its data directory."
            ),
            RecoveryAction::KeepLeader => format!(
                "{name}: the leader continues. The log on {} is replaced, and its files move to the folder `kept` of its data directory.",
                brokers(&self.remains.conflicting())
            ),
        }
    }

    fn describe_restore(&self) -> String {
        let backup = self.remains.backup.expect("a plan to restore has a backup");
        let mut text = format!(
            "{}: node {} restores it from the bucket, up to offset {}.",
            self.remains.partition, self.chosen, backup.offset
        );
        text.extend(self.remains.survivors().iter().map(describe_end));
        if !backup.is_whole {
            text += " Some objects are gone, and their records with them.";
        }
        text + " Later records are lost: if a data directory with them still exists, start its node with it instead. Once the partition is restored, such a log only moves to the folder `kept`."
    }

    fn describe_continuation(&self) -> String {
        let remains = &self.remains;
        let chosen = self.chosen;
        let (own, others): (Vec<_>, Vec<_>) =
            remains.survivors().into_iter().partition(|survivor| survivor.broker == chosen);

        let mut text = format!("{}:", remains.partition);
        for Survivor { broker, end: LogEnd { offset, leader_epoch } } in own {
            text += &format!(" node {broker} continues alone from offset {offset} (leader epoch {leader_epoch}).");
        }
        for Survivor { broker, end: LogEnd { offset, leader_epoch } } in &others {
            text += &format!(
                " The log of node {broker} ends at offset {offset} (leader epoch {leader_epoch}) and is replaced."
            );
        }
        if let Some(backup) = remains.backup {
            let holes = if backup.is_whole { "" } else { ", and lacks some objects" };
            text += &format!(
                " The backup ends at offset {}{holes}; records that only it has are kept as a history.",
                backup.offset
            );
        }

        let replaced = remains.brokers(|replica| replica.fault == Some(ReplicaFault::Replaced));
        let silent = remains.brokers(|replica| replica.usable_end().is_none());
        if replaced.contains(&chosen) {
            text += " Its log is from an earlier data directory, or an unfinished copy: any later records are lost.";
        } else if remains.replicas.len() <= 2 && others.is_empty() && remains.conflicting().is_empty() {
            // With two replicas, both must have a record before it is acknowledged.
            text += " No record is lost that was acknowledged with acks=all and flush.mode=fsync.";
        } else if !silent.is_empty() {
            text += &format!(
                " Records that were only on nodes {} are lost, including acknowledged ones.",
                output::numbers(&silent)
            );
        }
        text
    }
}

fn describe_end(survivor: &Survivor) -> String {
    let Survivor { broker, end: LogEnd { offset, leader_epoch } } = survivor;
    format!(" The log of node {broker} ends at offset {offset} (leader epoch {leader_epoch}).")
}

fn brokers(ids: &[i32]) -> String {
    format!("node{} {}", if ids.len() == 1 { "" } else { "s" }, output::numbers(ids))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SILENT: i64 = -1;
    const EMPTY: i64 = 0;

    /// The replicas are on brokers 1, 2 and so on, each with the end of its log.
    fn remains(has_leader: bool, logs: &[(i64, Option<ReplicaFault>)]) -> Remains {
        let mut replicas = Vec::new();
        for (broker, &(offset, fault)) in (1..).zip(logs) {
            let end = match offset {
                SILENT => Err("silent".to_owned()),
                EMPTY => Ok(LogEnd { offset, leader_epoch: -1 }),
                _ => Ok(LogEnd { offset, leader_epoch: 4 }),
            };
            replicas.push(Replica { broker, fault, end });
        }
        Remains { partition: TopicPartition::new("t", 0), has_leader, backup: None, replicas }
    }

    /// Only broker 3 answers, and the backup ends at offset 70.
    fn with_backup(end: i64, is_whole: bool) -> Remains {
        let mut backup = BackupEnd::default();
        backup.offset = 70;
        backup.is_whole = is_whole;
        Remains { backup: Some(backup), ..remains(false, &[(SILENT, None), (SILENT, None), (end, None)]) }
    }

    #[track_caller]
    fn check(remains: Remains, from: Option<i32>, may_empty: bool, expected: &str) {
        let text = remains.plan(from, may_empty).map_or_else(|error| error.to_string(), |plan| plan.description());
        assert!(text.contains(expected), "{text}");
    }

    #[test]
    fn the_plan_says_which_records_are_lost() {
        let two = remains(false, &[(SILENT, None), (50, None)]).plan(None, false).expect("node 2 has records");
        assert_eq!(two.order(), [2, 1]);
        assert_eq!(
            two.description(),
            "t-0: node 2 continues alone from offset 50 (leader epoch 4). No record is lost that was acknowledged with acks=all and flush.mode=fsync."
        );
        let three = remains(false, &[(SILENT, None), (SILENT, None), (50, None)]);
        check(three, None, false, "Records that were only on nodes 1,2 are lost, including acknowledged ones.");
        let five = remains(false, &[(40, None), (SILENT, None), (50, None), (SILENT, None), (SILENT, None)]);
        check(five, None, false, "The log of node 1 ends at offset 40 (leader epoch 4) and is replaced.");
    }

    /// The plan promised that nothing was lost, and the recovery then failed.
    #[test]
    fn a_log_of_an_earlier_directory_may_lack_records() {
        check(remains(false, &[(50, Some(ReplicaFault::Replaced))]), None, false, "any later records are lost");
    }

    #[test]
    fn a_partition_starts_empty_only_on_request_and_without_any_records() {
        let lost = || remains(false, &[(SILENT, None), (EMPTY, Some(ReplicaFault::Replaced))]);
        check(lost(), None, false, "If all are lost for good, add --empty");
        check(lost(), None, true, "node 2 starts it empty");
        check(remains(false, &[(50, Some(ReplicaFault::Offline))]), None, true, "node 1 starts it empty");
        check(remains(false, &[(SILENT, None)]), None, true, "Start one of its nodes");
        check(remains(false, &[(EMPTY, None), (50, None)]), None, true, "node 2 continues alone");
    }

    #[test]
    fn a_backup_is_taken_if_it_reaches_further_than_the_replicas() {
        check(with_backup(50, true), None, false, "up to offset 70. The log of node 3 ends at offset 50");
        check(
            with_backup(50, true),
            Some(3),
            false,
            "continues alone from offset 50 (leader epoch 4). The backup ends at offset 70",
        );
        check(with_backup(70, true), None, false, "continues alone");
        check(with_backup(50, false), None, false, "and lacks some objects");
        check(with_backup(EMPTY, false), None, true, "Some objects are gone");
    }

    #[test]
    fn only_an_operator_chooses_between_two_histories() {
        let split = || remains(true, &[(90, Some(ReplicaFault::Conflict)), (50, None), (50, None)]);
        check(split(), None, true, "Choose whose records count with --from");
        check(split(), Some(1), false, "node 1 continues alone from offset 90");
        check(split(), Some(3), false, "the leader continues. The log on node 1 is replaced");
    }
}
