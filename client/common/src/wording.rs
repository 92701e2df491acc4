//! Parts of messages for people: counts, lists of numbers, and the errors of the client.

use highwater_client::{Error, Kind};
use highwater_text::terminal::escaped;

/// Joins sorted numbers, with ranges such as `0-4,7`. A long list is cut off.
pub fn ranges(numbers: &[i32]) -> String {
    /// The most ranges that are shown.
    const MAX_RANGES: usize = 10;
    let mut ranges: Vec<(i32, i32)> = Vec::new();
    for number in numbers {
        match ranges.last_mut() {
            Some((_, last)) if last.saturating_add(1) == *number => *last = *number,
            _ => ranges.push((*number, *number)),
        }
    }

    let mut shown = Vec::new();
    for (first, last) in ranges.iter().take(MAX_RANGES) {
        shown.push(if first == last { first.to_string() } else { format!("{first}-{last}") });
    }
    if ranges.len() > MAX_RANGES {
        shown.push("…".to_owned());
    }
    shown.join(",")
}

/// Formats a number of things, such as `1 record` or `3 records`.
pub fn count(number: impl TryInto<u64>, noun: &str) -> String {
    let number = number.try_into().unwrap_or_default();
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {noun}{plural}")
}

/// Formats an error of the client. Names in it come from the cluster, so control characters are escaped.
pub fn client_error(error: &Error) -> String {
    match error.kind() {
        // It has a line for each broker.
        Kind::Connect => error.to_string(),
        _ => escaped(&error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbours_are_shown_as_ranges() {
        assert_eq!(ranges(&[0, 1, 2, 5, 7, 8]), "0-2,5,7-8");
        assert_eq!(ranges(&(0..50).collect::<Vec<_>>()), "0-49");
        assert_eq!(ranges(&(0..50).step_by(2).collect::<Vec<_>>()), "0,2,4,6,8,10,12,14,16,18,…");
    }
}
