//! `cluster info`: shows the cluster's id, bucket, brokers and features.

use std::collections::BTreeMap;

use highwater_client::Broker;
use highwater_client::admin::{Feature, RemoteDetail};
use highwater_common::remote::Remote;
use highwater_common::silence;
use serde::Serialize;

use super::ClusterArguments;
use crate::failure::Failure;
use crate::output;

/// The output of `cluster info --json`.
#[derive(Serialize)]
struct ClusterObject<'a> {
    cluster_id: &'a str,
    controller: i32,
    buckets: &'a [String],
    brokers: Vec<BrokerObject<'a>>,
    features: BTreeMap<&'a str, FeatureObject>,
}

#[derive(Serialize)]
struct BrokerObject<'a> {
    id: i32,
    host: &'a str,
    port: i32,
    rack: Option<&'a str>,
    state: &'static str,
    is_fenced: bool,
}

#[derive(Serialize)]
struct FeatureObject {
    level: i16,
    lowest: i16,
    highest: i16,
}

/// Runs `cluster info`.
pub(super) async fn run(arguments: ClusterArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let cluster = admin.describe_cluster().await?;
    let features = admin.describe_features().await?;
    let silent = silence::silent_brokers(&client, &cluster).await;

    let alive = cluster.brokers.iter().map(|broker| broker.id).filter(|id| !silent.contains_key(id));
    let remote = Remote::ask(&admin, alive, Some(&[]), RemoteDetail::WithBucket).await;
    let buckets = remote.summary().map(|summary| summary.urls).unwrap_or_default();
    let state = |broker: &Broker| silence::state(silent.contains_key(&broker.id));

    if arguments.json {
        let mut brokers = Vec::new();
        for broker in &cluster.brokers {
            brokers.push(BrokerObject {
                id: broker.id,
                host: &broker.host,
                port: broker.port,
                rack: broker.rack.as_deref(),
                state: state(broker),
                is_fenced: cluster.fenced.contains(&broker.id),
            });
        }

        let mut levels = BTreeMap::new();
        for (name, &Feature { level, lowest, highest }) in &features {
            levels.insert(name.as_str(), FeatureObject { level, lowest, highest });
        }

        return output::object(&ClusterObject {
            cluster_id: &cluster.cluster_id,
            controller: cluster.controller,
            buckets: &buckets,
            brokers,
            features: levels,
        });
    }

    output::line(&format!("cluster {}", cluster.cluster_id))?;
    for url in &buckets {
        output::line(&format!("bucket {}", output::escaped(url)))?;
    }

    let mut rows = Vec::new();
    for broker in &cluster.brokers {
        let role = if broker.id == cluster.controller { "controller" } else { "" };
        let rack = broker.rack.clone().unwrap_or_else(|| "-".to_owned());
        rows.push(vec![broker.id.to_string(), broker.address(), rack, state(broker).to_owned(), role.to_owned()]);
    }
    output::table(&["BROKER", "ADDRESS", "RACK", "STATE", "ROLE"], &rows)?;

    let mut rows = Vec::new();
    for (name, Feature { level, lowest, highest }) in &features {
        rows.push(vec![name.clone(), level.to_string(), format!("{lowest}-{highest}")]);
    }
    output::table(&["FEATURE", "LEVEL", "SUPPORTED"], &rows)
}
