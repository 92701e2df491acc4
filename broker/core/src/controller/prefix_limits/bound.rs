//! The values that a topic setting or the replication factor may have.

use std::ops::RangeInclusive;

use highwater_protocol::limit::REPLICAS;

use crate::config::{ConfigDef, ConfigType, table};

/// Settings for which a negative number means that records stay forever.
const RETENTIONS: [&str; 4] = ["retention.ms", "retention.bytes", "local.retention.ms", "local.retention.bytes"];

pub(super) enum Bound<'a> {
    /// A range of numbers, written as `1..3`, `..3` or `1..`.
    Numbers(RangeInclusive<f64>),
    /// A range such as `1..3` for a retention setting, where a negative value counts as infinite.
    Retention(RangeInclusive<f64>),
    /// The allowed words, written with commas between them.
    Words(Vec<&'a str>),
}

impl<'a> Bound<'a> {
    pub(super) fn parse(name: &str, text: &'a str) -> Result<Self, String> {
        if name == REPLICAS {
            return range(text).map(Self::Numbers);
        }
        let def = table::TOPIC
            .find(name)
            .ok_or("there is no such limit: use disk, partitions, schemas, replicas, or the name of a topic setting")?;
        match def.kind {
            _ if RETENTIONS.contains(&name) => range(text).map(Self::Retention),
            ConfigType::Short | ConfigType::Int | ConfigType::Long | ConfigType::Double => {
                range(text).map(Self::Numbers)
            }
            _ => words(def, text).map(Self::Words),
        }
    }

    /// Whether a value in its canonical spelling is within the bound.
    pub(super) fn allows(&self, value: &str) -> bool {
        match (self, value.parse::<f64>()) {
            (Self::Words(allowed), _) => {
                value.split(',').all(|word| allowed.iter().any(|known| known.eq_ignore_ascii_case(word)))
            }
            (Self::Retention(range), Ok(..0.0)) => range.contains(&f64::INFINITY),
            (Self::Numbers(range) | Self::Retention(range), Ok(number)) => range.contains(&number),
            (_, Err(_)) => false,
        }
    }
}

fn range(text: &str) -> Result<RangeInclusive<f64>, String> {
    let (lowest, highest) = text.split_once("..").ok_or("write a range: LOWEST..HIGHEST, ..HIGHEST or LOWEST..")?;
    let range = end(lowest)?.unwrap_or(f64::NEG_INFINITY)..=end(highest)?.unwrap_or(f64::INFINITY);
    if range.is_empty() {
        return Err("write the lowest value first".to_owned());
    }
    Ok(range)
}

fn end(text: &str) -> Result<Option<f64>, String> {
    if text.is_empty() {
        return Ok(None);
    }
    match text.parse() {
        // Otherwise `...3` would end at 0.3.
        Ok(number) if text.starts_with(|first: char| first.is_ascii_digit()) => Ok(Some(number)),
        _ => Err(format!("{text} is not a number from 0 on: write one, or leave this end of the range out")),
    }
}

fn words<'a>(def: &ConfigDef, text: &'a str) -> Result<Vec<&'a str>, String> {
    let words: Vec<&str> = text.split(',').map(str::trim).collect();
    for word in &words {
        if word.is_empty() {
            return Err("write the allowed values, with commas between them".to_owned());
        }
        def.check(word)?;
    }
    Ok(words)
}
