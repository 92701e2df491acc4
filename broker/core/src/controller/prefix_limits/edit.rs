//! AlterLimits, and the limits that a restore brings.

use highwater_protocol::capacity::check_length;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::limit::Amount;
use highwater_protocol::message::AlterLimitsRequest;

use super::bound::Bound;
use super::stored::PrefixLimits;
use crate::controller::change::{Change, Kind};
use crate::controller::errors::rejected;
use crate::controller::image::Image;
use crate::controller::item_budget::ItemBudget;
use crate::controller::topics::{check_topic_name, duplicates};
use crate::rejection::Rejection;

/// Most prefixes with limits.
const MAX_PREFIXES: usize = 10_000;

pub(in crate::controller) fn alter(
    image: &Image,
    request: &AlterLimitsRequest,
) -> (Vec<Change>, Result<(), Rejection>) {
    match altered(image, request).and_then(|limits| store(image, limits)) {
        Ok(_) if request.validate_only => (Vec::new(), Ok(())),
        Ok(changes) => (changes, Ok(())),
        Err(rejection) => (Vec::new(), rejected(rejection)),
    }
}

/// Returns the change that restores the limits of a prefix from a backup. A limit that is already set in this cluster
/// is kept.
pub(in crate::controller) fn restore(image: &Image, mut saved: PrefixLimits) -> Result<Vec<Change>, Rejection> {
    if let Some(own) = image.limits.get(&saved.prefix) {
        saved.values.extend(own.values.clone());
    }
    store(image, PrefixLimits { removed_schema_bytes: 0, ..saved })
}

fn altered(image: &Image, request: &AlterLimitsRequest) -> Result<PrefixLimits, Rejection> {
    if let Some(name) = duplicates(request.limits.iter().map(|limit| &limit.name)).first() {
        return Err(invalid(format!("the limit {name} appears more than once")));
    }

    let mut limits = image.limits.get(&request.prefix).cloned().unwrap_or_default();
    for limit in &request.limits {
        match &limit.value {
            Some(value) => limits.values.insert(limit.name.clone(), value.trim().to_owned()),
            None => limits.values.remove(&limit.name),
        };
    }
    Ok(PrefixLimits { prefix: request.prefix.clone(), ..limits })
}

fn store(image: &Image, limits: PrefixLimits) -> Result<Vec<Change>, Rejection> {
    let prefix = &limits.prefix;
    if check_topic_name(prefix).is_err() {
        let advice = "write 1 to 249 ASCII letters, digits, '.', '_' and '-'";
        return Err(invalid(format!("\"{prefix:.255}\" is not a prefix of topic names: {advice}")));
    }
    for (name, value) in &limits.values {
        check_value(name, value).map_err(|why| invalid(format!("{name:.100}={value:.100}: {why}")))?;
    }

    match image.limits.get(prefix) {
        Some(now) if *now == limits => return Ok(Vec::new()),
        Some(_) => {}
        None if limits.values.is_empty() => return Ok(Vec::new()),
        None => ItemBudget::new(image.limits.iter().count(), MAX_PREFIXES, "prefixes with limits").take()?,
    }
    Ok(vec![Kind::Limits(limits).into()])
}

fn check_value(name: &str, value: &str) -> Result<(), String> {
    check_length("the value", value)?;
    if Amount::from_name(name).is_none() {
        return Bound::parse(name, value).map(drop);
    }
    match value.parse::<u64>().map(i64::try_from) {
        Ok(Ok(_)) => Ok(()),
        _ => Err(format!("write a whole number from 0 to {}", i64::MAX)),
    }
}

fn invalid(message: String) -> Rejection {
    Rejection::new(ErrorCode::InvalidRequest, message)
}
