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

/// A broker that takes longer to answer a small request is silent.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// How long [`first_answer`] waits for a broker before it asks the next one, too.
const ASK_NEXT: Duration = Duration::from_millis(500);

/// Returns the word for the state of a broker.
pub fn state(is_silent: bool) -> &'static str {
    if is_silent { "silent" } else { "alive" }
}

/// Returns the brokers that are fenced or do not answer, each with the reason.
pub async fn silent_brokers(client: &Client, cluster: &ClusterDescription) -> BTreeMap<i32, String> {
    let ask = |broker: &Broker| {
        let id = broker.id;
        let address = broker.address();
        let is_fenced = cluster.fenced.contains(&broker.id);
        async move {
            if is_fenced {
                return Some((id, "the controller does not receive its heartbeats".to_owned()));
            }
            match timeout(ANSWER_TIMEOUT, client.admin().describe_broker_features(id)).await {
                Ok(answer) => answer.err().map(|error| (id, error.to_string())),
                Err(_) => Some((id, format!("no answer from {address} within {ANSWER_TIMEOUT:?}"))),
            }
        }
    };
    join_all(cluster.brokers.iter().map(ask)).await.into_iter().flatten().collect()
}

/// Repeats a request that any broker can answer while there is no answer, and returns the first. The client sends each to
/// another broker, so a paused one delays the answer only a little.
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
    let late = |_| Err(format!("no node answered within {within:?}"));
    timeout(within, asking).await.unwrap_or_else(late)
}
