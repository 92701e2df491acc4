//! Silent brokers: finds them, and gets answers from the others without waiting for them.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use highwater_client::admin::ClusterDescription;
use highwater_client::{Broker, Client};
use tokio::time::{sleep, timeout};

use crate::wording;

/// A broker that takes longer than this to answer a small request counts as unreachable.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// How long [`first_answer`] waits for a broker before it asks the next one, too.
const ASK_NEXT: Duration = Duration::from_millis(500);

/// Returns the word for the state of a broker.
pub fn state(is_silent: bool) -> &'static str {
    if is_silent { "silent" } else { "alive" }
}

/// Returns the brokers that are fenced or do not answer, each with the reason.
pub async fn silent_brokers(client: &Client, cluster: &ClusterDescription) -> BTreeMap<i32, String> {
    let reasons = join_all(cluster.brokers.iter().map(|broker| why_silent(client, cluster, broker))).await;

    let mut silent = BTreeMap::new();
    for (broker, reason) in cluster.brokers.iter().zip(reasons) {
        if let Some(reason) = reason {
            silent.insert(broker.id, reason);
        }
    }
    silent
}

async fn why_silent(client: &Client, cluster: &ClusterDescription, broker: &Broker) -> Option<String> {
    if cluster.fenced.contains(&broker.id) {
        return Some("the controller does not receive its heartbeats".to_owned());
    }
    match timeout(ANSWER_TIMEOUT, client.admin().describe_broker_features(broker.id)).await {
        Ok(Ok(_)) => None,
        Ok(Err(error)) => Some(error.to_string()),
        Err(_) => Some(format!("no answer from {} within {ANSWER_TIMEOUT:?}", broker.address())),
    }
}

/// Sends a hedged request that any broker can answer: repeats it while no response has arrived, and returns the first
/// response. The client sends each attempt to another broker, so a paused broker adds only a little latency.
pub(crate) async fn first_answer<T, F: Future<Output = highwater_client::Result<T>>>(
    within: Duration,
    ask: impl Fn() -> F,
) -> Result<T, String> {
    let asking = async {
        let mut attempts = FuturesUnordered::new();
        loop {
            attempts.push(ask());
            tokio::select! {
                Some(answer) = attempts.next() => return answer.map_err(|error| wording::client_error(&error)),
                () = sleep(ASK_NEXT) => {}
            }
        }
    };
    match timeout(within, asking).await {
        Ok(answer) => answer,
        Err(_) => Err(format!("no node answered within {within:?}")),
    }
}
