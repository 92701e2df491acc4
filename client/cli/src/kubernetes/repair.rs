//! `kubernetes repair`: deletes broken pods that have outdated values, and notes when the cluster has formed.
//!
//! A StatefulSet replaces its last pod, and waits until that one is ready. If the others are broken, it never will be. This step
//! never deletes a pod that is ready, and each deleted pod still runs its hook that waits for a majority.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::api::KubernetesApi;
use crate::failure::Failure;

/// The annotation on the node list's ConfigMap which records that the cluster has formed, so that its pods have data.
const HAS_FORMED: &str = "highwater/has-formed";
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// How long to watch outdated pods that are not ready. After that, they are left to the rollout.
const WATCH_TIME: Duration = Duration::from_secs(120);
/// The maximum number of times that one outdated pod is deleted. A StatefulSet recreates a pod with its old values
/// while enough other pods have them, so one deletion may not be enough, and deleting may never help.
const MAX_DELETIONS: u32 = 3;

pub(super) async fn run(api: &KubernetesApi, namespace: &str, name: &str) -> Result<(), Failure> {
    delete_broken_pods(api, namespace, name).await?;

    // If all pods are down later, only this tells the chart that they have data. The job has a time limit.
    while api.get(&set_path(namespace, name)).await?["status"]["readyReplicas"].as_u64().unwrap_or_default() == 0 {
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
    api.annotate(&node_list_path(namespace, name), HAS_FORMED, "true").await
}

fn set_path(namespace: &str, name: &str) -> String {
    format!("/apis/apps/v1/namespaces/{namespace}/statefulsets/{name}")
}

fn node_list_path(namespace: &str, name: &str) -> String {
    format!("/api/v1/namespaces/{namespace}/configmaps/{name}-nodes")
}

async fn delete_broken_pods(api: &KubernetesApi, namespace: &str, name: &str) -> Result<(), Failure> {
    let started = Instant::now();
    let mut deletions: BTreeMap<String, u32> = BTreeMap::new();
    while started.elapsed() < WATCH_TIME {
        let rollout = Rollout::read(api, namespace, name).await?;
        if rollout.needs_no_help() {
            if !deletions.is_empty() {
                schedule_again(api, &rollout).await?;
            }
            eprintln!("no broken pod has outdated values");
            return Ok(());
        }

        for (path, pod) in rollout.pods.iter().filter(|(_, pod)| rollout.should_delete(pod)) {
            let count = deletions.entry(path.clone()).or_default();
            if *count < MAX_DELETIONS && api.delete_unchanged(path, pod).await? {
                *count += 1;
                eprintln!("deleted the pod {}, which was not ready and had outdated values", pod["metadata"]["name"]);
            }
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
    eprintln!("some pods are still missing or not ready: see `kubectl -n {namespace} describe pod {name}`");
    Ok(())
}

/// Deletes the unscheduled pods, so that they are recreated and scheduled at once. If the anti-affinity of an old pod
/// has blocked them, the scheduler would retry only after five minutes.
async fn schedule_again(api: &KubernetesApi, rollout: &Rollout) -> Result<(), Failure> {
    for (path, pod) in rollout.pods.iter().filter(|(_, pod)| pod["spec"]["nodeName"].is_null()) {
        api.delete_unchanged(path, pod).await?;
    }
    Ok(())
}

/// A StatefulSet with its pods.
struct Rollout {
    set: Value,
    /// The StatefulSet's pods, by their paths in the API.
    pods: BTreeMap<String, Value>,
    /// The ConfigMap with the list of nodes.
    node_list: Value,
}

impl Rollout {
    async fn read(api: &KubernetesApi, namespace: &str, name: &str) -> Result<Self, Failure> {
        let set = api.get(&set_path(namespace, name)).await?;
        let node_list = api.get(&node_list_path(namespace, name)).await?;
        let mut rollout = Self { set, pods: BTreeMap::new(), node_list };
        for ordinal in 0..rollout.size() {
            let path = format!("/api/v1/namespaces/{namespace}/pods/{name}-{ordinal}");
            if let Some(pod) = api.find(&path).await? {
                rollout.pods.insert(path, pod);
            }
        }
        Ok(rollout)
    }

    fn size(&self) -> u64 {
        self.set["spec"]["replicas"].as_u64().unwrap_or_default()
    }

    fn ready_pods(&self) -> u64 {
        self.pods.values().filter(|pod| is_ready(pod)).count() as u64
    }

    /// Whether the revisions in the status are those of the newest values.
    fn has_current_status(&self) -> bool {
        self.set["status"]["observedGeneration"] == self.set["metadata"]["generation"]
    }

    fn needs_no_help(&self) -> bool {
        self.has_current_status()
            && self.pods.len() as u64 == self.size()
            && self.pods.values().all(|pod| is_ready(pod) || !self.is_outdated(pod))
    }

    fn should_delete(&self, pod: &Value) -> bool {
        let is_stopping = !pod["metadata"]["deletionTimestamp"].is_null();
        self.has_current_status()
            && !is_ready(pod)
            && !is_stopping
            && self.is_outdated(pod)
            && !self.may_be_catching_up(pod)
    }

    /// Whether a pod has an old revision, or an old node list while the cluster has not formed yet. An old list matters
    /// only then, because the nodes wait for all nodes on it.
    fn is_outdated(&self, pod: &Value) -> bool {
        *revision(pod) != self.set["status"]["updateRevision"] || (!self.has_formed() && self.has_old_list(pod))
    }

    fn has_formed(&self) -> bool {
        self.ready_pods() > 0 || self.node_list["metadata"]["annotations"][HAS_FORMED] == "true"
    }

    fn has_old_list(&self, pod: &Value) -> bool {
        // All times are in UTC and in one format, so they compare as text.
        let created = pod["metadata"]["creationTimestamp"].as_str();
        elements(&self.node_list["metadata"]["managedFields"]).any(|change| change["time"].as_str() > created)
    }

    /// Whether a pod runs in a working cluster, with the values of the last finished rollout.
    fn may_be_catching_up(&self, pod: &Value) -> bool {
        let node = elements(&pod["status"]["containerStatuses"]).find(|container| container["name"] == "highwater");
        let is_running = node.is_some_and(|container| container["state"]["running"].is_object());
        is_running && self.ready_pods() > 0 && *revision(pod) == self.set["status"]["currentRevision"]
    }
}

fn is_ready(pod: &Value) -> bool {
    elements(&pod["status"]["conditions"])
        .any(|condition| condition["type"] == "Ready" && condition["status"] == "True")
}

fn revision(pod: &Value) -> &Value {
    &pod["metadata"]["labels"]["controller-revision-hash"]
}

/// Iterates over a JSON array. A missing array counts as empty, because Kubernetes omits empty arrays.
fn elements(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const BEFORE_THE_PODS: &str = "2026-01-01T09:00:00Z";
    const AFTER_THE_PODS: &str = "2026-01-01T11:00:00Z";

    /// Takes a revision and a state, as in "old ready".
    fn pod(description: &str) -> Value {
        let (revision, state) = description.split_once(' ').expect("two words");
        let container_state = if state == "waiting" { "waiting" } else { "running" };
        json!({
            "metadata": { "creationTimestamp": "2026-01-01T10:00:00Z", "labels": { "controller-revision-hash": revision } },
            "status": {
                "conditions": [{ "type": "Ready", "status": if state == "ready" { "True" } else { "False" } }],
                "containerStatuses": [{ "name": "highwater", "state": { container_state: {} } }],
            },
        })
    }

    fn check(pods: [&str; 3], list_changed: &str, expected: [bool; 3]) {
        let status = json!({ "observedGeneration": 2, "currentRevision": "old", "updateRevision": "new" });
        let mut rollout = Rollout {
            set: json!({ "metadata": { "generation": 2 }, "spec": { "replicas": 3 }, "status": status }),
            pods: pods.iter().enumerate().map(|(ordinal, text)| (ordinal.to_string(), pod(text))).collect(),
            node_list: json!({ "metadata": { "managedFields": [{ "time": list_changed }] } }),
        };
        assert_eq!(pods.map(|text| rollout.should_delete(&pod(text))), expected, "{pods:?}");

        rollout.set["metadata"]["generation"] = json!(3);
        assert!(!rollout.needs_no_help() && !rollout.pods.values().any(|pod| rollout.should_delete(pod)));
    }

    /// After a mistyped value, the corrected upgrade replaced only the last pod, which waited for the others forever.
    #[test]
    fn the_pods_of_a_failed_install_are_replaced() {
        check(["old running", "old waiting", "new running"], BEFORE_THE_PODS, [true, true, false]);
        check(["new running", "new running", "new waiting"], AFTER_THE_PODS, [true; 3]);
    }

    #[test]
    fn a_working_cluster_loses_only_broken_pods() {
        check(["old running", "old ready", "new running"], AFTER_THE_PODS, [false; 3]);
        check(["old waiting", "old ready", "old ready"], AFTER_THE_PODS, [true, false, false]);
        check(["old ready", "failed running", "failed ready"], AFTER_THE_PODS, [false, true, false]);
    }
}
