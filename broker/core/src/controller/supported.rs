//! The feature levels that a release supports.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::change::LevelsChange;

/// The feature that versions peer messages and files. Its level cannot be lowered, because data stays in its format.
pub(super) const FORMATS: &str = "highwater.version";
/// The highest level of `highwater.version` that this release supports.
const HIGHEST_LEVEL: i16 = 17;
/// The feature that enables share groups at level 1, and their dead letters at level 2.
pub(super) const SHARE: &str = "share.version";

/// The features of this release, with the levels that it supports.
pub const FEATURES: &[(&str, RangeInclusive<i16>)] =
    &[("group.version", 0..=1), (FORMATS, 1..=HIGHEST_LEVEL), (SHARE, 0..=2), ("transaction.version", 0..=2)];

/// The levels that a broker's release supports, by feature. The default is this release's.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Supported(pub BTreeMap<String, RangeInclusive<i16>>);

impl Default for Supported {
    fn default() -> Self {
        Self(FEATURES.iter().map(|(name, levels)| ((*name).to_owned(), levels.clone())).collect())
    }
}

impl Supported {
    pub(super) fn from_change(levels: Vec<LevelsChange>) -> Self {
        let mut supported = BTreeMap::new();
        for range in levels {
            let lowest = i16::try_from(range.lowest).unwrap_or(0);
            let highest = i16::try_from(range.highest).unwrap_or(0);
            supported.insert(range.feature, lowest..=highest);
        }
        Self(supported)
    }

    pub(super) fn as_change(&self) -> Vec<LevelsChange> {
        let mut changes = Vec::new();
        for (feature, levels) in &self.0 {
            let lowest = i32::from(*levels.start());
            let highest = i32::from(*levels.end());
            changes.push(LevelsChange { feature: feature.clone(), lowest, highest });
        }
        changes
    }
}
