//! `cluster upgrade`: what a new release may use once all brokers have it.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::admin::{Admin, Downgrade, FORMATS, Feature, TRANSACTION_VERSION};
use serde_json::{Value, json};

use super::ClusterArguments;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output};

/// The timeout for asking a broker for its feature levels.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// The newest level of `highwater.version` that this command knows.
const NEWEST_LEVEL: i16 = 17;
/// The features of Kafka that an upgrade raises too, with their names in JSON. They can be lowered again.
const KAFKA_FEATURES: [(&str, &str); 2] =
    [(TRANSACTION_VERSION, "transaction_version"), ("share.version", "share_version")];

/// Commands for upgrades.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Upgrade {
    /// Show the release of each node, the feature levels, and what stops the next step.
    Status(ClusterArguments),
    /// Let the nodes use everything that their release can do. They cannot return to an older release afterwards.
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
    /// The brokers that do not answer.
    silent: Vec<i32>,
    kafka: [KafkaFeature; 2],
}

/// One of [`KAFKA_FEATURES`].
struct KafkaFeature {
    name: &'static str,
    json_name: &'static str,
    level: i16,
    /// The highest level that all brokers support.
    highest: i16,
}

impl Levels {
    async fn read(admin: &Admin) -> Result<Self, Failure> {
        let mut brokers = Vec::new();
        let mut silent = Vec::new();
        let mut all_features = Vec::new();
        let cluster = admin.describe_cluster().await?;
        let answers = join_all(cluster.brokers.iter().map(|broker| broker_features(admin, broker.id))).await;

        for (broker, answer) in cluster.brokers.iter().zip(answers) {
            let Some(mut features) = answer else {
                silent.push(broker.id);
                continue;
            };
            let feature = features.remove(FORMATS).ok_or_else(|| {
                Failure::error(format!("broker {} does not know {FORMATS}: this is no Highwater cluster", broker.id))
            })?;
            brokers.push((broker.id, feature));
            all_features.push(features);
        }

        // A broker that has just started may not know the newest level yet.
        let level = brokers.iter().map(|(_, feature)| feature.level).max().unwrap_or(0);
        let kafka = KAFKA_FEATURES.map(|(name, json_name)| {
            let features = all_features.iter().map(|features| features.get(name));
            let level = features.clone().map(|feature| feature.map_or(0, |feature| feature.level)).max();
            let highest = features.map(|feature| feature.map_or(0, |feature| feature.highest)).min();
            KafkaFeature { name, json_name, level: level.unwrap_or(0), highest: highest.unwrap_or(0) }
        });
        Ok(Self { level, brokers, silent, kafka })
    }

    /// The highest level that all brokers support.
    fn highest(&self) -> i16 {
        self.brokers.iter().map(|(_, feature)| feature.highest).min().unwrap_or(0)
    }

    /// Returns what stops `upgrade finish`, if anything does.
    fn obstacle(&self) -> Option<String> {
        let highest = self.highest();
        let old: Vec<i32> =
            self.brokers.iter().filter(|(_, levels)| levels.highest == highest).map(|(id, _)| *id).collect();
        if old.len() < self.brokers.len() {
            Some(format!("upgrade all nodes first: {} still support only level {highest}", output::numbers(&old)))
        } else if !self.silent.is_empty() {
            let silent = output::numbers(&self.silent);
            Some(format!("first start the nodes that are down, so that their release is known: {silent}"))
        } else {
            None
        }
    }
}

/// Returns the features of a broker, or `None` if the request fails or times out.
async fn broker_features(admin: &Admin, id: i32) -> Option<BTreeMap<String, Feature>> {
    let answer = tokio::time::timeout(ANSWER_TIMEOUT, admin.describe_broker_features(id)).await;
    answer.ok().and_then(Result::ok)
}

/// Runs a command.
pub(super) async fn run(upgrade: Upgrade) -> Result<(), Failure> {
    match upgrade {
        Upgrade::Status(arguments) => status(arguments).await,
        Upgrade::Finish(arguments) => finish(arguments).await,
    }
}

async fn status(arguments: ClusterArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let levels = Levels::read(&admin).await?;
    let level = levels.level;
    let highest = levels.highest();
    let obstacle = levels.obstacle();

    // The releases are an extra, so the status does without them.
    let nodes = admin.describe_nodes().await.map(|described| described.nodes).unwrap_or_default();
    let release = |id: i32| nodes.iter().find(|node| node.id == id).and_then(|node| node.release.as_deref());

    if arguments.json {
        let mut brokers: Vec<Value> = Vec::new();
        for (id, Feature { lowest, highest, .. }) in &levels.brokers {
            brokers.push(json!({ "id": id, "lowest": lowest, "highest": highest, "release": release(*id) }));
        }
        let mut object = json!({
            "level": level, "highest": highest, "brokers": brokers, "silent": levels.silent, "obstacle": obstacle,
        });
        for feature in &levels.kafka {
            object[feature.json_name] = json!({ "level": feature.level, "highest": feature.highest });
        }
        return output::object(&object);
    }

    let next = if let Some(obstacle) = obstacle {
        obstacle
    } else if highest > level {
        format!("all nodes support {highest}: run `highwater cluster upgrade finish` to raise it")
    } else if let Some(feature) = levels.kafka.iter().find(|feature| feature.highest > feature.level) {
        format!("run `highwater cluster upgrade finish` to raise {} to {}", feature.name, feature.highest)
    } else if level < NEWEST_LEVEL {
        "that is all that the nodes support; this command is from a newer release, which they would need for more"
            .to_owned()
    } else {
        "the upgrade is finished".to_owned()
    };
    output::line(&format!("{FORMATS} is at level {level}; {next}"))?;
    for feature in &levels.kafka {
        output::line(&format!("{} is at level {}", feature.name, feature.level))?;
    }

    let mut rows = Vec::new();
    for (id, feature) in &levels.brokers {
        let supported = format!("{}-{}", feature.lowest, feature.highest);
        let release = release(*id).unwrap_or("-").to_owned();
        rows.push((*id, vec![id.to_string(), supported, release, "alive".to_owned()]));
    }
    for id in &levels.silent {
        rows.push((*id, vec![id.to_string(), "-".to_owned(), "-".to_owned(), "silent".to_owned()]));
    }
    rows.sort();
    let rows: Vec<Vec<String>> = rows.into_iter().map(|(_, row)| row).collect();
    output::table(&["BROKER", "SUPPORTED", "RELEASE", "STATE"], &rows)
}

async fn finish(arguments: FinishArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let levels = Levels::read(&admin).await?;
    let highest = levels.highest();
    if let Some(obstacle) = levels.obstacle() {
        return Err(Failure::error(obstacle));
    }
    if highest > levels.level {
        eprintln!("no node can return to an older release afterwards");
        // The previous release still serves at this level.
        if levels.level == 1 {
            eprintln!("ACLs begin to count on all nodes with authorizer.class.name");
        }
        confirm::destruction(&format!("raise {FORMATS} to {highest}"), arguments.yes)?;
        admin.set_feature(FORMATS, highest, Downgrade::Reject).await?;
    }
    let mut object = json!({ "level": highest, "was": levels.level });
    let mut reached = vec![format!("{FORMATS} is at level {highest}")];
    // These need no confirmation: they can be lowered again.
    for feature in &levels.kafka {
        if feature.highest > feature.level {
            admin.set_feature(feature.name, feature.highest, Downgrade::Reject).await?;
        }
        object[feature.json_name] = json!({ "level": feature.highest, "was": feature.level });
        reached.push(format!("{} at {}", feature.name, feature.highest));
    }
    output::changed(arguments.json, &object, &reached.join(", "))
}
