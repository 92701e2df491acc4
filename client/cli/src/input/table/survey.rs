//! Reads the rows once to choose the columns, and says what it has found.

use std::io::{Error, Result};

use highwater_common::wording::count;

use super::CsvOptions;
use super::cell::{CellType, shown};
use super::columns::{self, Column, Columns, Key};
use super::header::HeaderCheck;
use super::number::{DecimalMark, is_number, is_year};
use super::rows::Rows;
use super::schema::IfMissing;
use super::tally::{Tally, proven_mark};
use super::totals::Totals;

/// The maximum number of columns that a message lists.
const SHOWN_COLUMNS: usize = 10;

/// What was detected about a CSV file, and the warnings, to show to the user.
#[derive(Default)]
pub(super) struct Findings {
    /// The detected properties of the file, which are printed together on one line.
    pub detected: Vec<String>,
    pub warnings: Vec<String>,
}

pub(super) struct Survey<'a> {
    options: &'a CsvOptions,
    rows: Rows<'a>,
    names: Vec<String>,
    tallies: Vec<Tally>,
    header_check: HeaderCheck,
    pub longest_row_bytes: usize,
}

impl<'a> Survey<'a> {
    pub(super) fn new(rows: Rows<'a>, options: &'a CsvOptions) -> Result<Self> {
        let names = columns::names(&rows.header, options.flags.header_row.is_some())?;
        let mut tallies = Vec::new();
        for name in &names {
            let by_schema = options.value_schema.fields.get(name).and_then(|field| field.kind);
            tallies.push(Tally::new(if options.flags.strings { Some(CellType::String) } else { by_schema }));
        }

        let header_check = HeaderCheck::new(&rows.header);
        let mut survey = Self { options, rows, names, tallies, header_check, longest_row_bytes: 0 };
        for (name, kind) in &options.flags.types {
            let index = survey.index_of(name)?;
            survey.tallies[index].declared = Some(*kind);
        }
        Ok(survey)
    }

    pub(super) fn read(&mut self) -> Result<()> {
        while self.rows.advance()? {
            let number = self.rows.number();
            for (tally, cell) in self.tallies.iter_mut().zip(&self.rows.row) {
                tally.add(cell, number);
            }
            self.header_check.add(&self.rows.row);
            self.longest_row_bytes = self.longest_row_bytes.max(self.rows.row.as_slice().len());
        }
        Ok(())
    }

    pub(super) fn columns(&self, separator: u8, findings: &mut Findings) -> Result<Columns> {
        let CsvOptions { flags, key_schema, value_schema } = self.options;
        let mark = flags.decimal.or_else(|| proven_mark(&self.tallies, separator));
        if let Some(question) = self.question(mark, separator) {
            return Err(Error::other(question));
        }
        self.describe(mark, &mut findings.detected);
        findings.warnings.extend(self.header_warning());
        findings.warnings.extend(self.rows.remarks());
        findings.warnings.extend(self.type_warnings(mark));

        let mut all = Vec::new();
        for (index, name) in self.names.iter().enumerate() {
            let field = value_schema.fields.get(name).copied().unwrap_or_default();
            let if_missing = if self.is_unused(index) { IfMissing::Nothing } else { field.if_missing };
            all.push(Column::new(name.clone(), self.tallies[index].format(mark), if_missing));
        }
        let key = flags.key_column.as_deref().map(|name| self.index_of(name)).transpose()?;
        let key = key.map(|index| Key::new(index, all[index].clone(), key_schema.as_ref()));
        let timestamp = flags.timestamp_column.as_deref().map(|name| self.index_of(name)).transpose()?;
        Ok(Columns { all, key, timestamp })
    }

    fn index_of(&self, name: &str) -> Result<usize> {
        self.names.iter().position(|own| own == name).ok_or_else(|| {
            let names: Vec<_> = self.names.iter().take(SHOWN_COLUMNS).map(|name| shown(name)).collect();
            Error::other(format!(
                "it has no column {name:?}: name one of its header, which begins with {}",
                names.join(", ")
            ))
        })
    }

    /// Whether a column has neither a name nor a cell.
    fn is_unused(&self, index: usize) -> bool {
        self.rows.header[index].trim().is_empty() && !self.tallies[index].has_cells
    }

    fn describe(&self, mark: Option<DecimalMark>, detected: &mut Vec<String>) {
        if self.rows.empty_rows > 0 {
            detected.push(format!("skipped {}", count(self.rows.empty_rows, "empty row")));
        }
        let unused = (0..self.names.len()).filter(|index| self.is_unused(*index)).count();
        if unused > 0 {
            detected.push(format!("skipped {}", count(unused, "empty column")));
        }

        let numeric = || self.tallies.iter().filter(|tally| tally.format(mark).kind == CellType::Number);
        if self.options.flags.decimal.is_none() {
            if mark == Some(DecimalMark::Comma) && numeric().next().is_some() {
                detected.push("read decimal commas, as in 1.234,5 (--decimal)".to_owned());
            } else if numeric().any(|tally| tally.has_thousands) {
                detected.push("read marks between thousands, as in 1,234.5 (--decimal)".to_owned());
            }
        }
        if let Some(first) = numeric().find_map(|tally| tally.missing.first.as_ref()) {
            let missing: u64 = numeric().map(|tally| tally.missing.count).sum();
            detected.push(format!("read {} as null, such as {first}", count(missing, "missing number")));
        }
    }

    fn header_warning(&self) -> Option<String> {
        if self.options.flags.header_row.is_some() {
            return None;
        }
        let header = &self.rows.header;
        let mut used = (1..header.len()).filter(|index| !self.is_unused(*index));
        let oddity = match header.iter().map(str::trim).find(|name| is_number(name)) {
            Some(number) => format!("the number {number}"),
            None if used.any(|index| header[index].trim().is_empty()) => "empty cells".to_owned(),
            None => return None,
        };
        Some(format!(
            "the first row is taken as the header, although it has {oddity}: --header-row names it, or 0 for none"
        ))
    }

    /// Describes a cell of the header that looks like a value.
    fn value_in_header(&self) -> Option<String> {
        let header = &self.rows.header;
        // A year may well head a column.
        if let Some(number) = header.iter().map(str::trim).find(|name| is_number(name) && !is_year(name)) {
            return Some(format!("the number {number}"));
        }
        let cell = &header[self.header_check.column_of_data?];
        Some(format!("{}, which looks like the cells below it", shown(cell)))
    }

    /// Returns a message about an ambiguity that only the user can resolve, because a wrong guess would lose a row,
    /// count one twice or change a number.
    fn question(&self, mark: Option<DecimalMark>, separator: u8) -> Option<String> {
        let flags = &self.options.flags;
        if let Some(value) = self.value_in_header().filter(|_| flags.header_row.is_none()) {
            let row = self.rows.header_row();
            return Some(format!(
                "row {row} has {value}: add --header-row {row} if it is the header, or --header-row 0 if there is none"
            ));
        }
        if let Some(question) =
            self.rows.totals.as_ref().and_then(Totals::question).filter(|_| flags.footer_rows.is_none())
        {
            return Some(question);
        }

        let has_signs = self.tallies.iter().any(Tally::suggests_decimal_commas);
        let suspects_commas = match mark {
            None => has_signs || separator != b',' || self.tallies.iter().any(Tally::has_unclear_commas),
            Some(DecimalMark::Point) => has_signs && self.options.flags.decimal.is_none(),
            Some(DecimalMark::Comma) => false,
        };
        let mut columns = self.names.iter().zip(&self.tallies).filter(|_| suspects_commas);
        columns.find_map(|(name, tally)| Some(format!("the column {} {}", shown(name), tally.question(mark)?)))
    }

    fn type_warnings(&self, mark: Option<DecimalMark>) -> Vec<String> {
        let mut warnings = Vec::new();
        for (name, tally) in self.names.iter().zip(&self.tallies) {
            warnings.extend(tally.warning(mark).map(|warning| format!("the column {} {warning}", shown(name))));
        }
        if warnings.len() > SHOWN_COLUMNS {
            let others = warnings.drain(SHOWN_COLUMNS..).len();
            warnings.push(format!(
                "there are such doubts about {}: --dry-run shows all types",
                count(others, "more column")
            ));
        }
        warnings
    }
}
