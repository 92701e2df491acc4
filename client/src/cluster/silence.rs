//! What the client does while a broker does not answer. A frozen broker or a cut cable closes no connection, so a
//! request would otherwise wait for its whole time limit, long after the cluster has replaced that broker.
//!
//! A request that any broker can answer is *hedged*: after `SILENT_BROKER`, the next broker gets it too, and the first
//! answer wins. A request for a leader has nowhere else to go, so it races against a poll of the metadata, and fails as
//! soon as that names another leader. Overdue requests share the poll of a topic, so that their number does not
//! multiply the load.
//!
//! Neither gives up on silence alone, as a shorter timeout would: a broker that is only slow still gets its whole time.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

use highwater_protocol::message::Request;
use tokio::time::{Instant, sleep, timeout};

use super::{ASK_LAST, Client, SILENT_BROKER};
use crate::error::{Error, Kind, Result};

/// How often the leaders of a topic are looked up while one of them does not respond.
const LOOKUP_INTERVAL: Duration = Duration::from_millis(500);

impl Client {
    /// Awaits a leader's response, which the leader may delay for up to `wait`. Once the response is overdue, this
    /// polls other brokers for the leaders of the request's `partitions`, and fails when one of those partitions has a
    /// new leader.
    ///
    /// After that failure the request is still unanswered, so later requests on its connection would be blocked behind
    /// it.
    pub(crate) async fn unless_leader_changes<T>(
        &self,
        leader: i32,
        wait: Duration,
        partitions: impl FnOnce() -> Vec<(String, i32)>,
        response: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let change = async {
            sleep(wait.saturating_add(SILENT_BROKER)).await;
            // In a box, so that the future of each request stays small.
            Box::pin(self.wait_for_new_leader(leader, partitions())).await
        };
        tokio::select! {
            biased;
            response = response => response,
            error = change => Err(error),
        }
    }

    async fn wait_for_new_leader(&self, silent: i32, partitions: Vec<(String, i32)>) -> Error {
        loop {
            self.note_silence(silent);
            let topics = self.take_due_lookups(&partitions);
            if !topics.is_empty()
                && let Err(error) = self.refresh_metadata(Some(&topics), false).await
            {
                tracing::debug!(%error, "failed to refresh the metadata");
            }

            for (topic, partition) in &partitions {
                if let Some((leader, _)) = self.leader(topic, *partition)
                    && leader != silent
                {
                    let message =
                        format!("broker {silent} does not respond, and broker {leader} now leads {topic}-{partition}");
                    return Error::new(Kind::TimedOut, message);
                }
            }
            sleep(LOOKUP_INTERVAL).await;
        }
    }

    /// Returns the topics whose leaders should be looked up: those that no other overdue request has just looked up.
    fn take_due_lookups<'a>(&self, partitions: &'a [(String, i32)]) -> Vec<&'a str> {
        let mut lookups = self.shared.leader_lookups.lock();
        lookups.retain(|_, started| started.elapsed() < LOOKUP_INTERVAL);

        let mut topics = Vec::new();
        for (topic, _) in partitions {
            if !lookups.contains_key(topic) {
                lookups.insert(topic.clone(), Instant::now());
                topics.push(topic.as_str());
            }
        }
        topics
    }

    /// Notes that a broker does not respond, so that requests which any broker can handle go to the others first.
    pub(crate) fn note_silence(&self, broker: i32) {
        self.shared.silent.lock().insert(broker, Instant::now() + ASK_LAST);
    }

    /// Sends a request to the known brokers one after another, and returns the first answer. Returns `None` if no
    /// broker answers, with the reasons in `failures`. A request that is overdue stays open while the next broker is
    /// asked, because all brokers may just be slow.
    pub(super) async fn call_known_brokers<R: Request>(
        &self,
        request: &impl Fn(i16) -> R,
        failures: &mut Vec<Error>,
    ) -> Option<Result<R::Response>> {
        let mut unasked = self.brokers_round_robin().into_iter();
        let mut calls = Vec::new();
        while unasked.len() > 0 || !calls.is_empty() {
            let asked = unasked.next();
            if let Some(broker) = asked {
                calls.push(Box::pin(async move { self.connection(broker).await?.call_versioned(request).await }));
            }

            let time_limit = if asked.is_some() { SILENT_BROKER } else { Duration::MAX };
            match timeout(time_limit, first_to_end(&mut calls)).await {
                Ok(Err(error)) if error.is_unanswered() => failures.push(error),
                Ok(answer) => return Some(answer),
                Err(_) => self.note_silence(asked?),
            }
        }
        None
    }
}

/// Waits for the first of these futures that ends, and removes it.
async fn first_to_end<F: Future>(futures: &mut Vec<Pin<Box<F>>>) -> F::Output {
    poll_fn(|context| {
        for index in 0..futures.len() {
            if let Poll::Ready(output) = futures[index].as_mut().poll(context) {
                drop(futures.swap_remove(index));
                return Poll::Ready(output);
            }
        }
        Poll::Pending
    })
    .await
}
