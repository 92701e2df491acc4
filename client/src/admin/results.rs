//! The results of a request about several things.

use std::collections::BTreeMap;
use std::time::Duration;

use super::topics::missing_result;
use crate::error::{Error, Kind, Result};

/// Sorts the results of a response into the order of `keys`, because brokers answer in any order. A key without a
/// result gets an error.
pub(super) fn in_order<K: Ord, R: Clone>(keys: &[K], results: Vec<R>, key_of: impl Fn(&R) -> K) -> Vec<Result<R>> {
    if let ([_], [_]) = (keys, results.as_slice()) {
        return results.into_iter().map(Ok).collect();
    }
    let by_key: BTreeMap<K, R> = results.into_iter().map(|result| (key_of(&result), result)).collect();
    keys.iter().map(|key| by_key.get(key).cloned().ok_or_else(missing_result)).collect()
}

/// Returns the single result of a request that named only one resource, or an error if there is none.
pub(super) fn only<T>(results: Vec<Result<T>>) -> Result<T> {
    results.into_iter().next().ok_or_else(missing_result)?
}

/// Returns a number from a response, or `None` if it is negative, which means "unknown".
pub(super) fn known(number: i64) -> Option<i64> {
    (number >= 0).then_some(number)
}

/// Waits up to `limit` for the answer of one node.
pub(super) async fn answer_within<T>(limit: Duration, call: impl Future<Output = Result<T>>) -> Result<T> {
    match tokio::time::timeout(limit, call).await {
        Ok(answer) => answer,
        Err(_) => Err(Error::new(Kind::TimedOut, format!("no answer within {limit:?}"))),
    }
}
