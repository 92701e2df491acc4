//! Notices a first row that is data, because one of its cells has the same form as a cell below it.

use csv::StringRecord;

use super::number::is_number;

/// A form that values have, and that the name of their column hardly has too.
#[derive(PartialEq, Eq)]
enum Form {
    Boolean,
    EmailAddress,
    Url,
    /// A text such as a date or an order number, with a `0` for each run of digits.
    WithDigits(String),
}

/// The cells of a header that have the form of values.
pub(super) struct HeaderCheck {
    /// By the index of the column.
    forms: Vec<(usize, Form)>,
    /// The index of a column in which the header and a later row have the same form.
    pub(super) column_of_data: Option<usize>,
}

impl HeaderCheck {
    pub(super) fn new(header: &StringRecord) -> Self {
        let forms = header.iter().enumerate().filter_map(|(index, cell)| Some((index, Form::of(cell)?)));
        Self { forms: forms.collect(), column_of_data: None }
    }

    /// Compares a row below the header with it.
    pub(super) fn add(&mut self, row: &StringRecord) {
        for (index, form) in &self.forms {
            if self.column_of_data.is_none() && row.get(*index).and_then(Form::of).as_ref() == Some(form) {
                self.column_of_data = Some(*index);
            }
        }
    }
}

impl Form {
    /// Returns `None` for plain text, and for numbers: a year may head a column of numbers.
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
