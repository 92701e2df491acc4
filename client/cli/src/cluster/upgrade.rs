//! `cluster upgrade`: what a new release may use once all brokers have it.

use highwater_client::admin::{Admin, FORMATS, Feature, TRANSACTION_VERSION};
use serde_json::{Value, json};

use super::ClusterArguments;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output};

/// Commands for upgrades.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Upgrade {
    /// Show the levels of highwater.version and transaction.version, and the levels that each broker supports.
    Status(ClusterArguments),
    /// Let the brokers use everything that their release can do. They cannot return to an older release afterwards.
    Finish(FinishArguments),
}

/// Arguments of `cluster upgrade finish`.
#[derive(clap::Args, Clone, Debug)]
pub struct FinishArguments {
    #[command(flatten)]
    connect: Connect,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// The level that a cluster uses, and those that its brokers support.
struct Levels {
    level: i16,
    brokers: Vec<(i32, Feature)>,
    /// The level of `transaction.version`.
    transaction_level: i16,
    /// Its highest level that all brokers support.
    highest_transaction_level: i16,
}

impl Levels {
    async fn read(admin: &Admin) -> Result<Self, Failure> {
        let (mut brokers, mut transactions) = (Vec::new(), Vec::new());
        for broker in admin.describe_cluster().await?.brokers {
            let mut features = admin.describe_broker_features(broker.id).await?;
            transactions.push(features.get(TRANSACTION_VERSION).map_or((0, 0), |one| (one.level, one.highest)));
            let feature = features.remove(FORMATS).ok_or_else(|| {
                Failure::error(format!("broker {} does not know {FORMATS}: this is no Highwater cluster", broker.id))
            })?;
            brokers.push((broker.id, feature));
        }
        // A broker that has just started may not know the newest level yet.
        let level = brokers.iter().map(|(_, feature)| feature.level).max().unwrap_or(0);
        let transaction_level = transactions.iter().map(|(level, _)| *level).max().unwrap_or(0);
        let highest_transaction_level = transactions.iter().map(|(_, highest)| *highest).min().unwrap_or(0);
        Ok(Self { level, brokers, transaction_level, highest_transaction_level })
    }

    /// The highest level that all brokers support.
    fn highest(&self) -> i16 {
        self.brokers.iter().map(|(_, feature)| feature.highest).min().unwrap_or(0)
    }
}

/// Runs a command.
pub(super) async fn run(upgrade: Upgrade) -> Result<(), Failure> {
    match upgrade {
        Upgrade::Status(arguments) => status(arguments).await,
        Upgrade::Finish(arguments) => finish(arguments).await,
    }
}

async fn status(arguments: ClusterArguments) -> Result<(), Failure> {
    let levels = Levels::read(&arguments.connect.client().await?.admin()).await?;
    let (level, highest) = (levels.level, levels.highest());
    let Levels { transaction_level, highest_transaction_level, .. } = levels;
    if arguments.json {
        let broker = |(id, feature): &(i32, Feature)| -> Value {
            json!({ "id": id, "lowest": feature.lowest, "highest": feature.highest })
        };
        let brokers: Vec<Value> = levels.brokers.iter().map(broker).collect();
        return output::object(&json!({
            "level": level, "highest": highest, "brokers": brokers,
            "transaction_version": { "level": transaction_level, "highest": highest_transaction_level },
        }));
    }
    let newest = levels.brokers.iter().map(|(_, feature)| feature.highest).max().unwrap_or(0);
    let next = if highest > level {
        format!("all brokers support {highest}: run `highwater cluster upgrade finish`")
    } else if newest > level {
        format!("some brokers support {newest}: upgrade the others")
    } else if highest_transaction_level > transaction_level {
        format!("run `highwater cluster upgrade finish` to raise {TRANSACTION_VERSION} to {highest_transaction_level}")
    } else {
        "the upgrade is finished".to_owned()
    };
    output::line(&format!("{FORMATS} is at level {level}; {next}"))?;
    output::line(&format!("{TRANSACTION_VERSION} is at level {transaction_level}"))?;
    let row = |(id, feature): &(i32, Feature)| vec![id.to_string(), format!("{}-{}", feature.lowest, feature.highest)];
    output::table(&["BROKER", "SUPPORTED"], &levels.brokers.iter().map(row).collect::<Vec<_>>())
}

async fn finish(arguments: FinishArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let levels = Levels::read(&admin).await?;
    let highest = levels.highest();
    let old: Vec<i32> = levels.brokers.iter().filter(|(_, one)| one.highest == highest).map(|(id, _)| *id).collect();
    if old.len() < levels.brokers.len() {
        let old = output::numbers(&old);
        return Err(Failure::error(format!("upgrade all brokers first: {old} still support only level {highest}")));
    }
    if highest > levels.level {
        eprintln!(
            "no broker can return to an older release afterwards, and ACLs count on all with authorizer.class.name"
        );
        confirm::destruction(&format!("raise {FORMATS} to {highest}"), arguments.yes)?;
        admin.set_feature(FORMATS, highest, false).await?;
    }
    // This needs no confirmation: it can be lowered again.
    let transactions = levels.highest_transaction_level;
    if transactions > levels.transaction_level {
        admin.set_feature(TRANSACTION_VERSION, transactions, false).await?;
    }
    let object = json!({
        "level": highest, "was": levels.level,
        "transaction_version": { "level": transactions, "was": levels.transaction_level },
    });
    output::changed(
        arguments.json,
        &object,
        &format!("{FORMATS} is at level {highest}, {TRANSACTION_VERSION} at {transactions}"),
    )
}
