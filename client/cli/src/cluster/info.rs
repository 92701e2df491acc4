//! `cluster info`: shows the cluster's id, bucket, brokers and features.

use highwater_client::Broker;
use highwater_client::admin::Feature;
use highwater_common::remote::Remote;
use highwater_common::silence;
use serde_json::{Value, json};

use super::ClusterArguments;
use crate::failure::Failure;
use crate::output;

/// Runs `cluster info`.
pub(super) async fn run(arguments: ClusterArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let cluster = admin.describe_cluster().await?;
    let features = admin.describe_features().await?;
    let silent = silence::silent_brokers(&client, &cluster).await;
    let state = |broker: &Broker| silence::state(silent.contains_key(&broker.id));
    let alive = cluster.brokers.iter().map(|broker| broker.id).filter(|id| !silent.contains_key(id));
    let buckets = Remote::ask(&admin, alive, Some(&[]), true).await.summary().map(|all| all.urls).unwrap_or_default();
    if arguments.json {
        let broker = |broker: &Broker| {
            json!({
                "id": broker.id, "host": broker.host, "port": broker.port, "rack": broker.rack,
                "state": state(broker), "is_fenced": cluster.fenced.contains(&broker.id),
            })
        };
        let feature = |(name, feature): (&String, &Feature)| {
            let Feature { level, lowest, highest } = feature;
            (name.clone(), json!({ "level": level, "lowest": lowest, "highest": highest }))
        };
        return output::object(&json!({
            "cluster_id": cluster.cluster_id, "controller": cluster.controller, "buckets": buckets,
            "brokers": cluster.brokers.iter().map(broker).collect::<Vec<_>>(),
            "features": Value::Object(features.iter().map(feature).collect()),
        }));
    }
    let row = |broker: &Broker| {
        let role = if broker.id == cluster.controller { "controller" } else { "" };
        let rack = broker.rack.clone().unwrap_or_else(|| "-".to_owned());
        vec![broker.id.to_string(), broker.address(), rack, state(broker).to_owned(), role.to_owned()]
    };
    let level = |(name, feature): (&String, &Feature)| {
        let Feature { level, lowest, highest } = feature;
        vec![name.clone(), level.to_string(), format!("{lowest}-{highest}")]
    };
    output::line(&format!("cluster {}", cluster.cluster_id))?;
    for url in &buckets {
        output::line(&format!("bucket {}", output::escaped(url)))?;
    }
    output::table(
        &["BROKER", "ADDRESS", "RACK", "STATE", "ROLE"],
        &cluster.brokers.iter().map(row).collect::<Vec<_>>(),
    )?;
    output::table(&["FEATURE", "LEVEL", "SUPPORTED"], &features.iter().map(level).collect::<Vec<_>>())
}
