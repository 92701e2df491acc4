//! `partition recover`: brings back partitions that have lost most of their replicas, or whose replicas differ.

use std::collections::BTreeMap;

use highwater_client::admin::{Admin, BackupEnd, NodeChange, RemoteDetail, ReplicaEnd, ReplicaFault};
use highwater_client::{ErrorCode, Kind, Partition, Topic, TopicPartition};
use highwater_common::remote::Remote;
use highwater_common::silence::ANSWER_TIMEOUT;
use highwater_common::units;

use super::recovery_plan::{LogEnd, RecoveryAction, RecoveryPlan, Remains, Replica};
use super::rewind::{Ends, Rewind};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output};

/// Number of partitions in one request.
const AT_A_TIME: usize = 100;
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// What is wrong with replicas, by partition and broker.
type Faults = BTreeMap<(TopicPartition, i32), ReplicaFault>;

/// Arguments of `partition recover`.
#[derive(clap::Args, Clone, Debug)]
pub struct RecoverArguments {
    #[command(flatten)]
    connect: Connect,
    /// Recover only partitions of this topic (default: all that have no leader, or replicas that differ).
    topic: Option<String>,
    /// Recover only this partition of the topic (default: all without a leader).
    #[arg(value_parser = units::number::<i32>(0))]
    partition: Option<i32>,
    /// Continue with the replica on this node (default: the replica or the backup with the newest records).
    #[arg(long, value_name = "BROKER", value_parser = units::number::<i32>(0))]
    from: Option<i32>,
    /// Start partitions empty if neither a node that answers nor the bucket has their records.
    #[arg(long)]
    empty: bool,
    /// Show what would happen without doing it.
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per partition.
    #[arg(long)]
    json: bool,
}

/// Runs `partition recover`.
pub(super) async fn run(arguments: RecoverArguments) -> Result<(), Failure> {
    if arguments.topic.as_deref() == Some("__cluster_metadata") {
        return Err(Failure::Usage(
            "the controller cannot be recovered over the network: stop a surviving node, and run `highwater recover-cluster` on its data directory"
                .to_owned(),
        ));
    }
    let admin = arguments.connect.client().await?.admin();

    let mut plans = Vec::new();
    let mut lost = 0;
    for remains in partitions_in_need(&admin, &arguments).await? {
        match remains.plan(arguments.from, arguments.empty) {
            Ok(plan) => plans.push(plan),
            // The others can still be recovered.
            Err(error) if arguments.partition.is_none() => {
                eprintln!("{error}");
                lost += 1;
            }
            Err(error) => return Err(error),
        }
    }

    let result = match lost {
        0 => Ok(()),
        count => Err(Failure::error(format!("partitions that cannot be recovered: {count}"))),
    };
    if plans.is_empty() {
        if result.is_ok() {
            match (&arguments.topic, arguments.partition) {
                (Some(topic), Some(partition)) => eprintln!("nothing to recover: {topic}-{partition} has a leader"),
                (Some(topic), None) => eprintln!("nothing to recover: every partition of {topic} has a leader"),
                (None, _) => eprintln!("nothing to recover: every partition has a leader"),
            }
        }
        return result;
    }

    for plan in &plans {
        if !arguments.dry_run {
            eprintln!("{}", plan.description());
        } else if arguments.json {
            output::object(&plan.object("planned"))?;
        } else {
            output::line(&plan.description())?;
        }
    }
    if arguments.dry_run {
        return result;
    }
    confirm::destruction("recover these partitions as described", arguments.yes)?;

    plans.sort_by_key(batch_key);

    // Coordinators come first, because groups cannot move without them.
    let (coordinators, others): (Vec<_>, Vec<_>) =
        plans.into_iter().partition(|plan| plan.remains.partition.topic == OFFSETS_TOPIC);
    carry_out_all(&admin, &coordinators, arguments.json).await?;

    // Groups move before their partitions are back: after an interruption, a second run would not know of those partitions.
    for batch in batches(&others) {
        check(&admin, batch).await?;
    }
    let ends: Ends = others.iter().filter_map(|plan| Some((plan.remains.partition.clone(), plan.end()?))).collect();
    let mut rewind = Rewind::to(ends);
    rewind.move_groups(&admin).await;
    carry_out_all(&admin, &others, arguments.json).await?;
    // A consumer may have committed meanwhile, and a coordinator may answer only now.
    rewind.move_groups(&admin).await;
    result
}

async fn carry_out_all(admin: &Admin, plans: &[RecoveryPlan], json: bool) -> Result<(), Failure> {
    for batch in batches(plans) {
        carry_out(admin, batch).await?;
        for plan in batch {
            output::changed(json, &plan.object("recovered"), &plan.result())?;
        }
    }
    Ok(())
}

/// Splits sorted recovery plans into batches that can each be sent in one request.
fn batches(plans: &[RecoveryPlan]) -> Vec<&[RecoveryPlan]> {
    let groups = plans.chunk_by(|plan, next| batch_key(plan) == batch_key(next));
    groups.flat_map(|alike| alike.chunks(AT_A_TIME)).collect()
}

/// Returns the key by which recovery plans are batched. Plans with the same key can share their requests.
fn batch_key(plan: &RecoveryPlan) -> (RecoveryAction, i32, Vec<i32>) {
    (plan.action, plan.chosen, plan.remains.conflicting())
}

/// Returns the requests for plans that differ only in their partitions.
fn changes(plans: &[RecoveryPlan]) -> Vec<NodeChange> {
    let first = &plans[0];
    let partitions = plans.iter().map(|plan| plan.remains.partition.clone()).collect();
    match first.action {
        RecoveryAction::Continue => vec![NodeChange::Recover(first.chosen, partitions)],
        RecoveryAction::StartEmpty => vec![NodeChange::RecoverEmpty(first.chosen, partitions)],
        RecoveryAction::Restore => vec![NodeChange::RecoverFromBucket(first.chosen, partitions)],
        RecoveryAction::KeepLeader => {
            let mut changes = Vec::new();
            for broker in first.remains.conflicting() {
                changes.push(NodeChange::ReplaceConflicting(broker, partitions.clone()));
            }
            changes
        }
    }
}

/// Fails if the cluster would reject the plans.
async fn check(admin: &Admin, plans: &[RecoveryPlan]) -> Result<(), Failure> {
    for change in changes(plans) {
        if let Err(error) = admin.alter_nodes(change, true).await
            && !is_unknown_request(&error)
        {
            return Err(error.into());
        }
    }
    Ok(())
}

async fn carry_out(admin: &Admin, plans: &[RecoveryPlan]) -> Result<(), Failure> {
    for change in changes(plans) {
        match admin.alter_nodes(change, false).await {
            Ok(_) => {}
            Err(error) if plans[0].action == RecoveryAction::Continue && is_unknown_request(&error) => {
                return elect_unclean(admin, plans).await;
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

fn is_unknown_request(error: &highwater_client::Error) -> bool {
    error.kind() == Kind::Protocol || error.code() == Some(ErrorCode::InvalidRequest)
}

/// Recovers partitions of Apache Kafka and of older releases, where the first live replica wins an unclean election.
async fn elect_unclean(admin: &Admin, plans: &[RecoveryPlan]) -> Result<(), Failure> {
    for plan in plans {
        let partition = &plan.remains.partition;
        if plan.remains.replicas.first().is_some_and(|first| first.broker != plan.chosen) {
            admin.reassign(partition, Some(&plan.order())).await?;
        }
        admin.elect_unclean_leaders(std::slice::from_ref(partition)).await?;
    }
    eprintln!(
        "the chosen replicas are the preferred leaders now: once all are in sync, run `highwater cluster balance`"
    );
    Ok(())
}

/// Finds the partitions that the arguments select, if they have no leader or a replica that differs from it.
async fn partitions_in_need(admin: &Admin, arguments: &RecoverArguments) -> Result<Vec<Remains>, Failure> {
    let topics = match &arguments.topic {
        Some(topic) => vec![admin.describe_topic(topic).await?],
        None => admin.list_topics().await?,
    };

    let faults = replica_faults(admin).await?;

    let mut in_need = Vec::new();
    let mut silent = BTreeMap::new();
    for topic in topics {
        if let Some(index) = arguments.partition
            && topic.partitions.iter().all(|partition| partition.index != index)
        {
            return Err(Failure::NotFound(format!("{} has no partition {index}", topic.name)));
        }

        let backups = backup_ends(admin, &topic, arguments).await?;
        for partition in &topic.partitions {
            if arguments.partition.is_some_and(|index| index != partition.index) {
                continue;
            }

            let id = TopicPartition::new(topic.name.clone(), partition.index);
            if partition.leader < 0 || has_conflict(&id, partition, &faults) {
                let replicas = replicas(admin, &id, partition, &faults, &mut silent).await;
                let backup = backups.get(&partition.index).copied();
                in_need.push(Remains { partition: id, has_leader: partition.leader >= 0, backup, replicas });
            }
        }
    }
    Ok(in_need)
}

/// Returns no faults if the cluster does not know the request.
async fn replica_faults(admin: &Admin) -> Result<Faults, Failure> {
    let unusable = match admin.describe_nodes().await {
        Ok(nodes) => nodes.unusable_replicas,
        Err(error) if is_unknown_request(&error) => Vec::new(),
        Err(error) => return Err(error.into()),
    };

    let mut faults = Faults::new();
    for replica in unusable {
        faults.insert((replica.partition, replica.node), replica.fault);
    }
    Ok(faults)
}

/// Whether a replica of the partition differs from the leader.
fn has_conflict(id: &TopicPartition, partition: &Partition, faults: &Faults) -> bool {
    partition.replicas.iter().any(|broker| faults.get(&(id.clone(), *broker)) == Some(&ReplicaFault::Conflict))
}

/// Returns where each partition's backup in the bucket ends, if any partition of the topic has no leader. If the bucket
/// does not answer, the operator has to choose a replica with `--from`.
async fn backup_ends(
    admin: &Admin,
    topic: &Topic,
    arguments: &RecoverArguments,
) -> Result<BTreeMap<i32, BackupEnd>, Failure> {
    let all_have_leaders = topic.partitions.iter().all(|partition| partition.leader >= 0);
    if topic.is_internal || all_have_leaders || !has_bucket(admin).await {
        return Ok(BTreeMap::new());
    }

    let name = &topic.name;
    match admin.backup_ends(name).await {
        Ok(ends) => return Ok(ends.into_iter().map(|end| (end.partition, end)).collect()),
        Err(error) if error.code() != Some(ErrorCode::KafkaStorageError) => eprintln!(
            "The bucket is not compared ({error}). It may have newer records. To save them first, run \
             `highwater restore --topic {name} --as NEW`"
        ),
        Err(error) if arguments.from.is_some() => {
            eprintln!(
                "The bucket is not compared ({error}). If it has newer records of {name}, they are kept as a history"
            );
        }
        Err(error) => {
            return Err(Failure::error(format!(
                "the bucket may have newer records of {name} than its replicas ({error}): try again, or choose a node with --from"
            )));
        }
    }
    Ok(BTreeMap::new())
}

async fn has_bucket(admin: &Admin) -> bool {
    let Ok(cluster) = admin.describe_cluster().await else { return false };
    let remote = Remote::ask(admin, [cluster.controller], Some(&[]), RemoteDetail::WithBucket).await;
    remote.buckets.values().any(|bucket| bucket.url.is_some())
}

/// Asks each replica where its log ends. `silent` has the brokers that did not answer in time before, and are not asked again.
async fn replicas(
    admin: &Admin,
    id: &TopicPartition,
    partition: &Partition,
    faults: &Faults,
    silent: &mut BTreeMap<i32, String>,
) -> Vec<Replica> {
    let mut replicas = Vec::new();
    for &broker in &partition.replicas {
        let end = log_end(admin, id, broker, silent).await;
        let fault = faults.get(&(id.clone(), broker)).copied();
        replicas.push(Replica { broker, fault, end });
    }
    replicas
}

/// Returns where the log of a replica ends, or why that is unknown. Adds the broker to `silent` if it does not answer in time.
async fn log_end(
    admin: &Admin,
    id: &TopicPartition,
    broker: i32,
    silent: &mut BTreeMap<i32, String>,
) -> Result<LogEnd, String> {
    if let Some(reason) = silent.get(&broker) {
        return Err(reason.clone());
    }

    let limit = 2 * ANSWER_TIMEOUT;
    let Ok(answer) = tokio::time::timeout(limit, admin.replica_log_end(id, broker)).await else {
        let reason = format!("no answer within {limit:?}");
        silent.insert(broker, reason.clone());
        return Err(reason);
    };
    let ReplicaEnd { offset, leader_epoch } = answer.map_err(|error| error.to_string())?;
    Ok(LogEnd { offset, leader_epoch })
}
