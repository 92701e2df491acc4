//! Notices rows of totals, by their label or by their sums. Only a person can be sure, so it skips none.

use csv::StringRecord;
use highwater_common::wording::count;

use super::notes::filled;
use super::number::{DecimalMark, Number};
use super::tally::Cells;

/// The labels that mark a row of totals. ASCII letters match in any case.
const LABELS: [&str; 22] = [
    "total",
    "totals",
    "grand total",
    "subtotal",
    "sum",
    "summe",
    "gesamt",
    "insgesamt",
    "gesamtsumme",
    "gesamtergebnis",
    "zusammen",
    "totaal",
    "totale",
    "totalt",
    "total général",
    "total general",
    "suma",
    "razem",
    "Итого",
    "Всего",
    "合計",
    "合计",
];
/// The maximum number of rows that are summed to detect a row of totals. Summing longer tables would slow down reading.
const SUMMED_ROWS: u64 = 10_000;
/// The minimum number of non-zero values in a sum that indicates a row of totals. Fewer values could add up to the next
/// one by chance.
const LEAST_ADDENDS: u64 = 3;
const MARKS: [DecimalMark; 2] = [DecimalMark::Point, DecimalMark::Comma];

#[derive(Default)]
pub(super) struct Totals {
    labelled: Cells,
    rows: u64,
    /// The running sum of each column, once for each decimal mark.
    sums: Vec<[Sum; 2]>,
    /// The number of the last row, if it has the sum of a column.
    summing_row: Option<u64>,
    /// Whether the first cell of the last row is empty.
    lacks_first_cell: bool,
}

#[derive(Clone, Copy, Default)]
struct Sum {
    value: f64,
    addends: u64,
}

impl Totals {
    pub(super) fn add(&mut self, row: &StringRecord, number: u64) {
        if let Some(label) = filled(row).take(2).find(|cell| is_label(cell)) {
            self.labelled.add(label, number);
        }

        self.rows += 1;
        self.summing_row = None;
        self.lacks_first_cell = row.get(0).is_some_and(|cell| cell.trim().is_empty());
        if self.rows > SUMMED_ROWS {
            return;
        }
        self.sums.resize(row.len(), Default::default());
        for (sums, cell) in self.sums.iter_mut().zip(row) {
            for (sum, mark) in sums.iter_mut().zip(MARKS) {
                let Some(value) = Number::parse(cell.trim(), mark).map(|number| number.value()) else { continue };
                if sum.addends >= LEAST_ADDENDS && (sum.value - value).abs() < value.abs() * 1e-9 {
                    self.summing_row = Some(number);
                }
                sum.value += value;
                sum.addends += u64::from(value != 0.0);
            }
        }
    }

    /// Returns a message that asks the user whether to skip an apparent row of totals: one with a label such as
    /// "total", or a last row with a column's sum and an empty first cell. A sum in a complete row may be a
    /// coincidence.
    pub(super) fn question(&self) -> Option<String> {
        let sign = match &self.labelled.first {
            Some(label) => label.to_string(),
            None => format!("the sum in row {}", self.summing_row.filter(|_| self.lacks_first_cell)?),
        };
        Some(format!(
            "{sign} suggests a row of totals: skip the last rows with --footer-rows N, \
             or send all with --footer-rows 0"
        ))
    }

    pub(super) fn warning(&self) -> Option<String> {
        let finding = match &self.labelled.first {
            Some(first) => format!("{} may have totals, as {first} suggests", count(self.labelled.count, "row")),
            None => format!("row {} may have totals, since it has the sum of a column", self.summing_row?),
        };
        Some(format!("{finding}. Such a row is sent as a record, unless --footer-rows skips it and all below"))
    }
}

fn is_label(cell: &str) -> bool {
    let word = cell.trim().trim_end_matches(':');
    LABELS.iter().any(|label| word.eq_ignore_ascii_case(label))
}
