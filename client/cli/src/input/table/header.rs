//! Notices a first row that is data, because one of its cells has the same form as a cell below it.

use csv::StringRecord;

use super::number::is_number;

/// A pattern that data values often match but column names rarely do, used to detect a missing header row.
#[derive(PartialEq, Eq)]
enum Form {
    Boolean,
    EmailAddress,
    Url,
    /// A text such as a date or an order number, with a `0` for each run of digits.
    WithDigits(String),
}

/// Detects a header row that is really data, by comparing its cells that look like values with later rows.
pub(super) struct HeaderCheck {
    /// The header cells that look like values: each column's index, with the pattern of its cell.
    forms: Vec<(usize, Form)>,
    /// The index of a column in which the header and a later row have the same form.
    pub(super) column_of_data: Option<usize>,
}

impl HeaderCheck {
    pub(super) fn new(header: &StringRecord) -> Self {
        let forms = header.iter().enumerate().filter_map(|(index, cell)| Some((index, Form::of(cell)?)));
        Self { forms: forms.collect(), column_of_data: None }
    }

    /// Compares a data row with the header, and records a column in which both match the same pattern.
    pub(super) fn add(&mut self, row: &StringRecord) {
        for (index, form) in &self.forms {
            if self.column_of_data.is_none() && row.get(*index).and_then(Form::of).as_ref() == Some(form) {
                self.column_of_data = Some(*index);
            }
        }
    }
}

impl Form {
    /// Classifies a cell. Returns `None` for plain text, and for numbers, because a year may be the heading of a
    /// numeric column.
    fn of(cell: &str) -> Option<Self> {
        let cell = cell.trim();
        if cell.eq_ignore_ascii_case("true") || cell.eq_ignore_ascii_case("false") {
            Some(Self::Boolean)
        } else if cell.contains("://") {
            Some(Self::Url)
        } else if cell.split_once('@').is_some_and(|(user, host)| !user.is_empty() && host.contains('.')) {
            Some(Self::EmailAddress)
        } else if cell.contains(|letter: char| letter.is_ascii_digit()) && !is_number(cell) {
            let mut letters: Vec<char> = cell.replace(|letter: char| letter.is_ascii_digit(), "0").chars().collect();
            letters.dedup_by(|letter, previous| *letter == '0' && *previous == '0');
            Some(Self::WithDigits(letters.into_iter().collect()))
        } else {
            None
        }
    }
}
