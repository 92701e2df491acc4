//! What the client does while a broker does not answer. A frozen broker or a cut cable closes no connection, so a
//! request would otherwise wait for its whole time limit, long after the cluster has replaced that broker.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

use highwater_protocol::message::Request;
use tokio::time::{Instant, timeout};

use super::{ASK_LAST, Client, SILENT_BROKER};
use crate::error::Result;

impl Client {
    /// Makes requests that any broker can handle go to the others first.
    pub(crate) fn note_silence(&self, broker: i32) {
        self.shared.silent.lock().insert(broker, Instant::now() + ASK_LAST);
    }

    /// Asks the known brokers in turn, and returns the first answer. Notes in `failures` why there is none.
    ///
    /// A request to a silent broker stays open while the next one is asked, because all of them may just be slow.
    pub(super) async fn call_known_brokers<R: Request>(
        &self,
        request: &impl Fn(i16) -> R,
        failures: &mut Vec<String>,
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
                Ok(Err(error)) if error.is_unanswered() => failures.push(error.to_string()),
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
