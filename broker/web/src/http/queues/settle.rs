//! Tells the leaders what became of received records, and returns an outcome for each receipt.

use std::collections::HashSet;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use highwater_client::queue::{Receipt, Settlement};
use highwater_common::json::api::{ReceiptText, SettleOutcome, SettleResult, SettleResults};
use highwater_core::queue::MAX_REASON_BYTES;
use highwater_kafka::api::limits::{SETTLE_DELAY_MS, SETTLE_RECORDS};
use highwater_protocol::api::ApiKey;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::{check_group, lock_time, number};
use crate::http::Port;
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::{Json, Query, Sorted};

/// The body of a settle request, with one list for each outcome. Each item is a receipt, or an object with a receipt.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::http) struct SettleBody {
    done: Option<Vec<Value>>,
    retry: Option<Vec<Value>>,
    reject: Option<Vec<Value>>,
    renew: Option<Vec<Value>>,
}

/// The list of a settle request that a receipt is in, which decides what happens to its record.
#[derive(Clone, Copy)]
enum SettleList {
    Done,
    Retry,
    Reject,
    Renew,
}

/// One parsed item of a settle request.
struct Item {
    list: SettleList,
    receipt: Receipt,
    settlement: Settlement,
}

/// Handles `POST /v1/queues/{group}/settle`: acknowledges, retries, rejects or renews received records, and returns an
/// outcome for each receipt.
pub(in crate::http) async fn settle(
    State(port): State<Port>,
    caller: Caller,
    Path(group): Path<String>,
    query: Query,
    Json(body): Json<SettleBody>,
) -> Result<Response, HttpError> {
    check_group(&caller, ApiKey::SettleRecords, &group)?;
    query.allow(&[])?;
    let items = body.parse(&group)?;
    let settlements: Vec<Settlement> = items.iter().map(|item| item.settlement.clone()).collect();
    let results = port.queues.get(&caller, &group).await?.settle(&settlements).await;

    let failures = results.iter().filter(|result| result.is_err()).count();
    let status = match results.first() {
        Some(Err(first)) if failures == results.len() => return Err(first.clone().into()),
        _ if failures > 0 => StatusCode::MULTI_STATUS,
        _ => StatusCode::OK,
    };

    let mut outcomes = Vec::new();
    for (item, result) in items.iter().zip(results) {
        let receipt = ReceiptText(item.receipt.to_string());
        outcomes.push(match result.map_err(HttpError::from) {
            Ok(()) => SettleResult::Settled { receipt, outcome: item.list.outcome() },
            Err(error) => SettleResult::Failed { receipt, error: error.body() },
        });
    }
    Ok((status, Json(Sorted(SettleResults { results: outcomes }))).into_response())
}

impl SettleBody {
    /// Parses all items. One mistake rejects the request.
    fn parse(self, group: &str) -> Result<Vec<Item>, HttpError> {
        let Self { done, retry, reject, renew } = self;
        let lists = [
            (SettleList::Done, done),
            (SettleList::Retry, retry),
            (SettleList::Reject, reject),
            (SettleList::Renew, renew),
        ];
        let count: usize = lists.iter().flat_map(|(_, values)| values).map(Vec::len).sum();
        if count > SETTLE_RECORDS {
            return Err(HttpError::invalid(format!("{count} receipts: send at most {SETTLE_RECORDS} in one request")));
        }

        let mut items = Vec::with_capacity(count);
        let mut seen = HashSet::new();
        for (list, values) in lists {
            for (value, number) in values.into_iter().flatten().zip(1..) {
                let wrong = |why: &str| HttpError::invalid(format!("item {number} of {}: {why}", list.name()));
                let item = list.parse(value).map_err(|error| wrong(&error.message))?;
                if !item.receipt.is_of_group(group) {
                    return Err(wrong(&format!("the receipt belongs to another group than {group}")));
                }
                if !seen.insert(item.receipt.clone()) {
                    return Err(wrong("the request has this receipt twice: give each record one outcome"));
                }
                items.push(item);
            }
        }
        Ok(items)
    }
}

impl SettleList {
    fn name(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Retry => "retry",
            Self::Reject => "reject",
            Self::Renew => "renew",
        }
    }

    fn outcome(self) -> SettleOutcome {
        match self {
            Self::Done => SettleOutcome::Done,
            Self::Retry => SettleOutcome::Retry,
            Self::Reject => SettleOutcome::Reject,
            Self::Renew => SettleOutcome::Renew,
        }
    }

    fn fields(self) -> &'static [&'static str] {
        match self {
            Self::Done => &["receipt"],
            Self::Retry => &["receipt", "delay_ms", "reason"],
            Self::Reject => &["receipt", "reason"],
            Self::Renew => &["receipt", "lock_ms"],
        }
    }

    fn parse(self, item: Value) -> Result<Item, HttpError> {
        let mut fields = match item {
            Value::Object(fields) => fields,
            receipt => Map::from_iter([("receipt".to_owned(), receipt)]),
        };
        if let Some(name) = fields.keys().find(|name| !self.fields().contains(&name.as_str())) {
            return Err(HttpError::invalid(format!("unknown field {name:.30}: it has {}", self.fields().join(", "))));
        }
        let mut take = |name| fields.remove(name).filter(|value| !value.is_null());
        let Some(Value::String(receipt)) = take("receipt") else {
            return Err(HttpError::invalid(r#"write a receipt in quotes, or {"receipt":"…"}"#));
        };

        let receipt: Receipt = receipt.parse()?;
        let settlement = match self {
            Self::Done => Settlement::accept(receipt.clone()),
            Self::Retry => {
                let delay = number("delay_ms", take("delay_ms"), 0..=SETTLE_DELAY_MS)?;
                Settlement::release(receipt.clone(), delay.map(Duration::from_millis))
            }
            Self::Reject => Settlement::reject(receipt.clone()),
            Self::Renew => Settlement::renew(receipt.clone(), lock_time(take("lock_ms"))?),
        };
        let reason = reason(take("reason"))?;
        Ok(Item { list: self, receipt, settlement: settlement.reason(reason) })
    }
}

fn reason(value: Option<Value>) -> Result<String, HttpError> {
    match value {
        None => Ok(String::new()),
        // Workers pass the text of an exception, and its length must not keep their records from being settled.
        Some(Value::String(mut reason)) => {
            reason.truncate(reason.floor_char_boundary(MAX_REASON_BYTES));
            Ok(reason)
        }
        Some(_) => Err(HttpError::invalid("reason is not a text")),
    }
}
