//! `partition recover`: continues partitions with one surviving replica after most of their replicas were lost.

use highwater_client::admin::Admin;
use highwater_client::{Partition, TopicPartition};
use serde_json::{Value, json};

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output, units};

/// Arguments of `partition recover`.
#[derive(clap::Args, Clone, Debug)]
pub struct RecoverArguments {
    #[command(flatten)]
    connect: Connect,
    /// Recover only partitions of this topic (default: all partitions without a leader).
    topic: Option<String>,
    /// Recover only this partition of the topic (default: all without a leader).
    #[arg(value_parser = units::number::<i32>(0))]
    partition: Option<i32>,
    /// Continue with the replica on this broker (default: the replica with the newest records that answers).
    #[arg(long, value_name = "BROKER", value_parser = units::number::<i32>(0))]
    from: Option<i32>,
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

/// A replica that answers and has records.
struct SurvivingReplica {
    broker: i32,
    end: i64,
    epoch: i32,
}

/// How to recover one partition.
struct RecoveryPlan {
    partition: TopicPartition,
    replicas: Vec<i32>,
    /// The replica to continue with comes first.
    survivors: Vec<SurvivingReplica>,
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
    let (mut plans, mut lost) = (Vec::new(), Vec::new());
    for (id, partition) in leaderless(&admin, &arguments).await? {
        match survivors(&admin, &id, &partition, arguments.from).await {
            Ok(survivors) => plans.push(RecoveryPlan { partition: id, replicas: partition.replicas, survivors }),
            // The others can still be recovered.
            Err(error) if arguments.partition.is_none() => lost.push(error.to_string()),
            Err(error) => return Err(error),
        }
    }
    lost.iter().for_each(|reason| eprintln!("{reason}"));
    let result = match lost.len() {
        0 => Ok(()),
        count => Err(Failure::error(format!("partitions that cannot be recovered: {count}"))),
    };
    if plans.is_empty() {
        if result.is_ok() {
            eprintln!("nothing to recover: every partition has a leader");
        }
        return result;
    }
    for plan in &plans {
        match arguments {
            RecoverArguments { dry_run: true, json: true, .. } => output::object(&plan.object("planned"))?,
            RecoverArguments { dry_run: true, .. } => output::line(&plan.description())?,
            _ => eprintln!("{}", plan.description()),
        }
    }
    if arguments.dry_run {
        return result;
    }
    confirm::destruction("continue these partitions with one replica each", arguments.yes)?;
    for plan in &plans {
        let order = plan.order();
        if order != plan.replicas {
            admin.reassign(&plan.partition, Some(&order)).await?;
        }
        admin.elect_unclean_leaders(std::slice::from_ref(&plan.partition)).await?;
        let done = format!("recovered {} with the replica on broker {}", plan.name(), order[0]);
        output::changed(arguments.json, &plan.object("recovered"), &done)?;
    }
    result
}

/// Finds the partitions without a leader that the arguments select.
async fn leaderless(admin: &Admin, arguments: &RecoverArguments) -> Result<Vec<(TopicPartition, Partition)>, Failure> {
    let topics = match &arguments.topic {
        Some(topic) => vec![admin.describe_topic(topic).await?],
        None => admin.list_topics().await?,
    };
    let mut found = Vec::new();
    for topic in topics {
        if let Some(wanted) = arguments.partition
            && topic.partitions.iter().all(|one| one.index != wanted)
        {
            return Err(Failure::NotFound(format!("{} has no partition {wanted}", topic.name)));
        }
        let matches = |one: &Partition| one.leader < 0 && arguments.partition.is_none_or(|wanted| wanted == one.index);
        for partition in topic.partitions.into_iter().filter(matches) {
            found.push((TopicPartition::new(topic.name.clone(), partition.index), partition));
        }
    }
    Ok(found)
}

/// Finds the surviving replicas, and puts the one to continue with first.
async fn survivors(
    admin: &Admin,
    id: &TopicPartition,
    partition: &Partition,
    from: Option<i32>,
) -> Result<Vec<SurvivingReplica>, Failure> {
    let name = format!("{}-{}", id.topic, id.partition);
    let (mut survivors, mut silent) = (Vec::new(), Vec::new());
    for broker in &partition.replicas {
        match admin.replica_log_end(id, *broker).await {
            Ok((end, epoch)) => survivors.push(SurvivingReplica { broker: *broker, end, epoch }),
            Err(error) => silent.push(format!("broker {broker}: {error}")),
        }
    }
    // A replica that was created to replace a lost one is still empty.
    survivors.retain(|replica| replica.epoch >= 0);
    survivors.sort_by_key(|replica| (Some(replica.broker) != from, -i64::from(replica.epoch), -replica.end));
    match survivors.first() {
        None => {
            let silent: String = silent.iter().map(|reason| format!("; {reason}")).collect();
            Err(Failure::error(format!(
                "no broker that answers has records of {name}: bring one back, or delete the topic{silent}"
            )))
        }
        Some(first) if from.is_some_and(|from| from != first.broker) => {
            let known = output::numbers(&survivors.iter().map(|replica| replica.broker).collect::<Vec<_>>());
            Err(Failure::NotFound(format!(
                "the broker of --from has no records of {name} or is silent; brokers with records: {known}"
            )))
        }
        Some(_) => Ok(survivors),
    }
}

impl RecoveryPlan {
    fn name(&self) -> String {
        format!("{}-{}", self.partition.topic, self.partition.partition)
    }

    /// Returns the replicas with the chosen one first, which makes it the preferred leader.
    fn order(&self) -> Vec<i32> {
        let chosen = self.survivors.first().map(|replica| replica.broker);
        let others = self.replicas.iter().copied().filter(|broker| Some(*broker) != chosen);
        chosen.into_iter().chain(others).collect()
    }

    fn object(&self, result: &str) -> Value {
        let TopicPartition { topic, partition } = &self.partition;
        let replica = |SurvivingReplica { broker, end, epoch }: &SurvivingReplica| json!({ "broker": broker, "end": end, "leader_epoch": epoch });
        let survivors: Vec<Value> = self.survivors.iter().map(replica).collect();
        json!({
            "topic": topic, "partition": partition, "from": self.survivors.first().map(|replica| replica.broker),
            "copies": survivors, "result": result,
        })
    }

    /// Explains which records survive.
    fn description(&self) -> String {
        let Some((chosen, others)) = self.survivors.split_first() else { return String::new() };
        let SurvivingReplica { broker, end, epoch } = chosen;
        let mut text =
            format!("{}: broker {broker} continues alone from offset {end} (leader epoch {epoch}).", self.name());
        for SurvivingReplica { broker, end, epoch } in others {
            text +=
                &format!(" The log of broker {broker} ends at offset {end} (leader epoch {epoch}) and is replaced.");
        }
        let is_silent = |broker: &&i32| self.survivors.iter().all(|replica| replica.broker != **broker);
        let silent: Vec<i32> = self.replicas.iter().filter(is_silent).copied().collect();
        if self.replicas.len() <= 2 && others.is_empty() {
            // With two replicas, both must have a record before it is acknowledged.
            text += " No record is lost that was acknowledged with acks=all and flush.mode=fsync.";
        } else if !silent.is_empty() {
            text += &format!(
                " Records that were only on brokers {} are lost, including acknowledged ones.",
                output::numbers(&silent)
            );
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(replicas: &[i32], survivors: &[(i32, i64)]) -> RecoveryPlan {
        let survivors =
            survivors.iter().map(|(broker, end)| SurvivingReplica { broker: *broker, end: *end, epoch: 4 }).collect();
        RecoveryPlan { partition: TopicPartition::new("t", 0), replicas: replicas.to_vec(), survivors }
    }

    #[test]
    fn the_plan_says_which_records_are_lost() {
        let two = plan(&[1, 2], &[(2, 50)]);
        assert_eq!(two.order(), [2, 1]);
        assert_eq!(
            two.description(),
            "t-0: broker 2 continues alone from offset 50 (leader epoch 4). No record is lost that was acknowledged with acks=all and flush.mode=fsync."
        );
        let three = plan(&[1, 2, 3], &[(3, 50)]).description();
        assert!(
            three.ends_with("Records that were only on brokers 1,2 are lost, including acknowledged ones."),
            "{three}"
        );
        let five = plan(&[1, 2, 3, 4, 5], &[(3, 50), (1, 40)]).description();
        assert!(five.contains("The log of broker 1 ends at offset 40 (leader epoch 4) and is replaced."), "{five}");
    }
}
