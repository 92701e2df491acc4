//! Why columns of the view may differ from those of the database.

use std::collections::BTreeMap;

const SHOWN_COLUMNS: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Caveat {
    KeyChanged,
    Lacking,
    Retyped,
    LostArray,
    Base64,
}

/// The possible inaccuracies of the view of current rows, each with the columns that it affects.
#[derive(Default)]
pub(super) struct Caveats<'a>(BTreeMap<Caveat, Vec<&'a str>>);

impl<'a> Caveats<'a> {
    pub(super) fn add_if(&mut self, condition: bool, caveat: Caveat, column: &'a str) {
        if condition {
            self.0.entry(caveat).or_default().push(column);
        }
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for (caveat, columns) in &self.0 {
            let shown = &columns[..columns.len().min(SHOWN_COLUMNS)];
            let more = if shown.len() < columns.len() { " and others" } else { "" };
            warnings.push(format!("the columns {shown:?}{more} {}", caveat.text()));
        }
        warnings
    }
}

impl Caveat {
    fn text(self) -> &'static str {
        match self {
            Self::KeyChanged => {
                "are in only some keys. Older rows that lack the new key's columns may be doubled or missing: take a snapshot \
                 into a new topic"
            }
            Self::Lacking => {
                "are in only some events, as after ALTER TABLE. Other rows are null there, whatever the default, until a new \
                 snapshot"
            }
            Self::Retyped => {
                "have changed their type. Older rows do not show how the database has converted them, until a new snapshot"
            }
            Self::LostArray => {
                "have arrays that Debezium may send as null if they are long and unchanged, unless the table has REPLICA \
                 IDENTITY FULL"
            }
            Self::Base64 => {
                "may be decimals in base64, whose scale the events lack: give the converter schemas.enable=true or \
                 decimal.format=NUMERIC, and take a snapshot"
            }
        }
    }
}
