//! The limits of a prefix, as people write and read them.

use highwater_protocol::limit::{Amount, Fullness};

use crate::units;

const TIME_UNITS: [(&str, u64); 4] = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1000)];
const SIZE_UNITS: [(&str, u64); 4] = [("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];

/// Parses a prefix, which may be written as in an ACL: `topic:shop.*`.
pub fn prefix(text: &str) -> Result<String, String> {
    let text = text.trim();
    let pattern = text.strip_prefix("topic:").unwrap_or(text);
    match pattern.strip_suffix('*').unwrap_or(pattern) {
        "" => Err("a prefix needs at least one character, as in shop-".to_owned()),
        prefix => Ok(prefix.to_owned()),
    }
}

/// Converts the units in the value of a limit. The cluster checks everything else.
pub fn value(name: &str, text: &str) -> Result<String, String> {
    let text = text.trim();
    Ok(match (Amount::from_name(name), text.split_once("..")) {
        (Some(Amount::Disk | Amount::Schemas), _) => units::size(text)?.to_string(),
        (Some(Amount::Partitions), _) => units::number::<u64>(0)(text)?.to_string(),
        (None, Some((lowest, highest))) => {
            format!("{}..{}", units::setting(name, lowest)?, units::setting(name, highest)?)
        }
        (None, None) => text.split(',').map(str::trim).collect::<Vec<_>>().join(","),
    })
}

/// Returns the value of a limit with the largest units that keep it exact, so that [`value`] reads it back.
pub fn with_units(name: &str, value: &str) -> String {
    let units = match Amount::from_name(name) {
        Some(Amount::Disk | Amount::Schemas) => SIZE_UNITS,
        None if name.ends_with(".bytes") => SIZE_UNITS,
        None if name.ends_with(".ms") => TIME_UNITS,
        Some(Amount::Partitions) | None => return value.to_owned(),
    };
    let ends = value.split("..").map(|end| with_unit(end, &units).unwrap_or_else(|| end.to_owned()));
    ends.collect::<Vec<_>>().join("..")
}

/// Returns what to do about an amount that is near its limit or at it. Partitions do not grow by themselves, and have none.
pub fn warning(prefix: &str, amount: Amount, used: u64, limit: u64) -> Option<String> {
    let (what, rejected, advice) = match amount {
        Amount::Disk => (
            "disk",
            "records",
            "trim or delete topics, or lower their retention; `highwater topic list --size` shows the largest",
        ),
        Amount::Schemas => ("schemas", "schemas", "delete versions permanently"),
        Amount::Partitions => return None,
    };
    let (state, effect) = match Fullness::of(used, limit) {
        Fullness::Low => return None,
        Fullness::Near => ("near", format!("new {rejected} will be rejected there")),
        Fullness::Full => ("at", format!("new {rejected} are rejected")),
    };
    let [used, limit] = [used, limit].map(|bytes| units::human_size(bytes.cast_signed()));
    Some(format!(
        "the prefix \"{prefix}\" is {state} its limit for {what}, with {used} of {limit}, and {effect}: {advice}"
    ))
}

fn with_unit(text: &str, units: &[(&str, u64)]) -> Option<String> {
    let number: u64 = text.parse().ok()?;
    let (unit, size) = units.iter().find(|(_, size)| number > 0 && number.is_multiple_of(*size))?;
    Some(format!("{}{unit}", number / size))
}
