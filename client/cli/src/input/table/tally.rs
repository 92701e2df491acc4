//! Counts what the cells of a column can be read as. That chooses its type, and the decimal mark of the file.

use super::amount::Amount;
use super::cell::{self, CellFormat, CellType, shown};
use super::number::{self, DecimalMark, Number};

/// Once a column's non-numeric cells vary and outnumber its numbers by more than this, it is certainly text, and
/// further cells are not analyzed.
const ENOUGH_TEXTS: u64 = 100;

#[derive(Default)]
pub(super) struct Tally {
    pub declared: Option<CellType>,
    pub has_cells: bool,
    booleans: Cells,
    /// The number of cells that parse as a number, with either decimal mark.
    numbers: u64,
    /// The numbers that may as well be telephone numbers or IP addresses.
    addresses: Cells,
    codes: Cells,
    /// The cells that could be telephone numbers, such as `+49`. They count as numbers if the column also has a number
    /// that can only be a quantity.
    dialled: Cells,
    has_quantities: bool,
    texts: Cells,
    /// The first non-numeric cell. If all such cells are equal, the text may be a placeholder for a missing number.
    first_text: Option<String>,
    has_different_texts: bool,
    /// The texts that are a number with a unit.
    amounts: Cells,
    /// Whether any number with a unit has a decimal comma. The `*_beside_unit` fields record which decimal marks occur
    /// with a known unit.
    has_comma_in_amount: bool,
    has_comma_beside_unit: bool,
    has_point_beside_unit: bool,
    pub missing: Cells,
    /// The numbers that parse only with a decimal point.
    with_point: Cells,
    with_comma: Cells,
    /// The numbers such as `1.200`, whose point may be a decimal mark or a thousands separator.
    unclear_points: Cells,
    unclear_commas: Cells,
    /// Whether the column has integers other than 0. A program that writes `950` would not write a fraction as `1.200`,
    /// so that point is probably a thousands separator.
    has_whole_numbers: bool,
    has_unclear_zero: bool,
    has_decimal_comma: bool,
    /// Whether any number with a decimal comma is clearly a fraction, and not a list such as `1,2`.
    has_clear_decimal_comma: bool,
    pub has_thousands: bool,
}

/// A count of one kind of cell in a column, with the first as an example.
#[derive(Default)]
pub(super) struct Cells {
    pub count: u64,
    /// The first such cell, quoted with its row number for messages.
    pub first: Option<String>,
}

impl Cells {
    pub(super) fn add(&mut self, cell: &str, row: u64) {
        self.count += 1;
        self.first.get_or_insert_with(|| format!("{} in row {row}", shown(cell)));
    }
}

impl Tally {
    pub(super) fn new(declared: Option<CellType>) -> Self {
        Self { declared, ..Self::default() }
    }

    pub(super) fn add(&mut self, cell: &str, row: u64) {
        self.has_cells |= !cell.is_empty();
        let plain_texts = self.texts.count - self.amounts.count;
        if self.has_different_texts && plain_texts > self.numbers + self.amounts.count + ENOUGH_TEXTS {
            return;
        }
        let cell = cell.trim();
        if cell.is_empty() || self.add_number(cell, row) {
            return;
        }

        if number::special(cell).is_some() {
            self.numbers += 1;
        } else if cell::boolean(cell, false).is_some() {
            self.booleans.add(cell, row);
        } else if number::is_missing(cell) {
            self.missing.add(cell, row);
        } else {
            self.add_text(cell, row);
        }
    }

    fn add_text(&mut self, cell: &str, row: u64) {
        self.texts.add(cell, row);
        self.has_different_texts |= self.first_text.get_or_insert_with(|| cell.to_owned()) != cell;

        let Some(Amount { mark, has_known_unit }) = Amount::parse(cell) else { return };
        self.amounts.add(cell, row);
        self.has_comma_in_amount |= mark == Some(DecimalMark::Comma);
        self.has_comma_beside_unit |= has_known_unit && mark == Some(DecimalMark::Comma);
        self.has_point_beside_unit |= has_known_unit && mark == Some(DecimalMark::Point);
    }

    /// Counts a cell if it parses as a number, and returns whether it does.
    fn add_number(&mut self, cell: &str, row: u64) -> bool {
        let number = match Number::parse(cell, DecimalMark::Point) {
            Some(number) => {
                let is_unclear = || Number::parse(cell, DecimalMark::Comma).is_some();
                match (number.group_mark == Some(','), number.fraction.len()) {
                    (false, 0) => self.has_whole_numbers |= cell != "0",
                    (true, 0) if is_unclear() => self.unclear_commas.add(cell, row),
                    (false, 3) if is_unclear() => {
                        self.unclear_points.add(cell, row);
                        self.has_unclear_zero |= cell.ends_with('0');
                    }
                    _ => self.with_point.add(cell, row),
                }
                number
            }
            None => {
                let Some(number) = Number::parse(cell, DecimalMark::Comma) else { return false };
                self.with_comma.add(cell, row);
                self.has_decimal_comma |= !number.fraction.is_empty();
                self.has_clear_decimal_comma |= number.has_clear_fraction();
                number
            }
        };
        self.numbers += 1;
        if number.may_be_address() {
            self.addresses.add(cell, row);
        }
        if number.is_code() {
            self.codes.add(cell, row);
        }
        if number.may_be_dialled() {
            self.dialled.add(cell, row);
        }
        self.has_quantities |= number.is_quantity();
        self.has_thousands |= number.group_mark.is_some();
        true
    }

    /// Chooses the type and the decimal mark with which the column's cells are read. `mark` is the decimal mark of the
    /// file.
    pub(super) fn format(&self, mark: Option<DecimalMark>) -> CellFormat {
        let mark = self.own_mark(mark);
        let has_only_booleans = self.booleans.count > 0 && self.numbers + self.missing.count + self.texts.count == 0;
        let kind = match self.declared {
            Some(kind) => kind,
            None if has_only_booleans => CellType::Boolean,
            None if self.is_numeric() && self.misfit(mark).is_none() => CellType::Number,
            None => CellType::String,
        };
        CellFormat { kind, is_declared: self.declared.is_some(), mark }
    }

    /// Returns a warning if the column is read as text although it may be meant as numbers. The warning completes the
    /// sentence "the column …".
    pub(super) fn warning(&self, mark: Option<DecimalMark>) -> Option<String> {
        let mark = self.own_mark(mark);
        if !self.is_numeric() {
            return self.why_text();
        }
        // With a declared type, that cell is an error.
        let misfit = self.misfit(mark).filter(|_| self.declared.is_none())?;
        Some(format!(
            "is text, because the decimal mark of {misfit} is unclear: name the --decimal mark, or its --type"
        ))
    }

    /// Returns a message that asks the user to choose the decimal mark, if the column has a number such as `1.200` and
    /// no other number shows what its point means.
    pub(super) fn question(&self, mark: Option<DecimalMark>) -> Option<String> {
        let unclear = self.unclear_points.first.as_ref()?;
        let is_open = self.is_numeric() && self.misfit(self.own_mark(mark)).is_none() && self.with_point.count == 0;
        is_open.then(|| {
            format!("has {unclear}: add --decimal point if that is a fraction, or --decimal comma if it has thousands")
        })
    }

    /// Completes "the column …" if it is text although it has many numbers.
    fn why_text(&self) -> Option<String> {
        if self.declared.is_some() {
            return None;
        }
        let others = self.texts.count + self.booleans.count;
        if self.amounts.count >= self.numbers && 2 * self.amounts.count > others {
            let amount = self.amounts.first.as_ref()?;
            return Some(format!(
                "is text, because {amount} is no plain number: save it without that format, or name its --type"
            ));
        }

        let has_few_numbers = self.numbers < others && self.has_different_texts;
        if has_few_numbers || self.numbers <= 2 * self.codes.count {
            return None;
        }
        if let Some(text) = self.texts.first.as_ref().or(self.booleans.first.as_ref()) {
            return Some(format!(
                "is text, because it has {text} beside its numbers: correct that, or name its --type"
            ));
        }
        let code = [&self.codes, &self.dialled, &self.addresses].into_iter().find_map(|cells| cells.first.as_ref())?;
        Some(format!("is text, because {code} may be a code: if it is a number, name its --type"))
    }

    /// Whether any cell suggests that points stand between thousands, also in a column of text.
    pub(super) fn suggests_decimal_commas(&self) -> bool {
        let has_commas =
            self.has_decimal_comma || self.with_comma.count > self.addresses.count || self.has_comma_in_amount;
        has_commas || self.has_whole_numbers && self.has_unclear_zero && self.with_point.count == 0
    }

    pub(super) fn has_unclear_commas(&self) -> bool {
        self.unclear_commas.count > 0
    }

    /// Returns the decimal mark for this column: that of the file, if it has one. Otherwise, as when the columns
    /// contradict each other, a column with decimal points uses the point.
    fn own_mark(&self, of_file: Option<DecimalMark>) -> Option<DecimalMark> {
        of_file.or((self.with_point.count > 0).then_some(DecimalMark::Point))
    }

    fn is_numeric(&self) -> bool {
        if let Some(kind) = self.declared {
            return kind == CellType::Number;
        }
        let has_codes = self.codes.count > 0 || self.dialled.count > 0 && !self.has_quantities;
        self.numbers > self.addresses.count && self.texts.count + self.booleans.count == 0 && !has_codes
    }

    /// Quotes a number that cannot be read with this mark.
    fn misfit(&self, mark: Option<DecimalMark>) -> Option<&String> {
        match mark {
            Some(DecimalMark::Comma) => self.with_point.first.as_ref(),
            Some(DecimalMark::Point) => self.with_comma.first.as_ref(),
            None => self.with_comma.first.as_ref().or(self.unclear_commas.first.as_ref()),
        }
    }
}

/// Returns the decimal mark that a column proves, unless another one contradicts it.
pub(super) fn proven_mark(tallies: &[Tally], separator: u8) -> Option<DecimalMark> {
    let numeric = || tallies.iter().filter(|tally| tally.is_numeric());
    let has_points = numeric().any(|tally| tally.with_point.count > 0);
    let has_commas = numeric().any(|tally| {
        let may_have_lists = separator == b',' && tally.declared.is_none();
        if may_have_lists { tally.has_clear_decimal_comma } else { tally.has_decimal_comma }
    });
    match (has_points, has_commas) {
        (true, false) => Some(DecimalMark::Point),
        (false, true) => Some(DecimalMark::Comma),
        (true, true) => None,
        (false, false) => mark_of_amounts(tallies),
    }
}

/// Infers the decimal mark from columns of prices or percentages, if they agree. It is the fallback when no column of
/// plain numbers determines the mark.
fn mark_of_amounts(tallies: &[Tally]) -> Option<DecimalMark> {
    let of_amounts = || tallies.iter().filter(|tally| 2 * tally.amounts.count > tally.texts.count);
    let has_points = of_amounts().any(|tally| tally.has_point_beside_unit);
    let has_commas = of_amounts().any(|tally| tally.has_comma_beside_unit);
    match (has_points, has_commas) {
        (true, false) => Some(DecimalMark::Point),
        (false, true) => Some(DecimalMark::Comma),
        _ => None,
    }
}
