//! Turns a row into a record.

use std::collections::HashSet;
use std::io::{Error, Result};

use bytes::Bytes;
use csv::StringRecord;
use highwater_common::record::CliRecord;

use super::cell::{self, CellFormat, Outcome, shown};
use super::schema::{IfMissing, SchemaTypes};

#[derive(Clone)]
pub(super) struct Columns {
    pub all: Vec<Column>,
    pub key: Option<Key>,
    /// The index of the column that provides the record's timestamp, if any.
    pub timestamp: Option<usize>,
}

#[derive(Clone)]
pub(super) struct Column {
    pub name: String,
    /// The column's name as a JSON string, followed by a colon.
    pub label: Vec<u8>,
    pub format: CellFormat,
    if_missing: IfMissing,
    has_warned: bool,
}

#[derive(Clone)]
pub(super) struct Key {
    index: usize,
    column: Column,
    form: KeyForm,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum KeyForm {
    Text,
    /// The key is a single JSON value, for a key schema without fields.
    Value,
    /// The key is a JSON object, for a key schema with a field named like the column.
    Object,
}

/// Returns the name of each column. With `numbers_repeats`, a duplicate name is made unique with the index of its
/// column.
pub(super) fn names(header: &StringRecord, numbers_repeats: bool) -> Result<Vec<String>> {
    let mut taken = HashSet::new();
    let mut names = Vec::new();
    for (index, cell) in header.iter().map(str::trim).enumerate() {
        let mut name = if cell.is_empty() { format!("column{index}") } else { cell.to_owned() };
        while !taken.insert(name.clone()) {
            if !numbers_repeats {
                return Err(Error::other(format!(
                    "the header has {} twice: rename one, or name the --header-row, which gives the second a number; 0 is for a \
                     file without a header",
                    shown(&name)
                )));
            }
            name = format!("{name}_{index}");
        }
        names.push(name);
    }
    Ok(names)
}

impl Columns {
    /// Converts a CSV row to a record whose value is a JSON object. `number` is the row number, for error messages.
    pub(super) fn record(&mut self, row: &StringRecord, number: u64) -> Result<CliRecord> {
        /// The extra bytes to reserve per cell: for quotes and a comma, or for `null`.
        const CELL_BYTES: usize = 5;
        let label_bytes: usize = self.all.iter().map(|column| column.label.len() + CELL_BYTES).sum();
        let mut json = Vec::with_capacity(row.as_slice().len() + label_bytes + 1);
        json.push(b'{');
        for (column, cell) in self.all.iter_mut().zip(row) {
            column.write_member(cell, number, &mut json)?;
        }
        json.pop_if(|last| *last == b',');
        json.push(b'}');

        let mut record = CliRecord { value: Some(json.into()), ..CliRecord::default() };
        if let Some(key) = &mut self.key {
            record.key = key.read(&row[key.index], number)?;
        }
        if let Some(index) = self.timestamp {
            let problem = "no time from 1970 on: write 2026-11-24, 2026-11-24 12:00:00+01:00, or seconds or milliseconds since 1970";
            let timestamp = cell::timestamp(&row[index]);
            record.timestamp = Some(timestamp.ok_or_else(|| self.all[index].mistake(&row[index], number, problem))?);
        }
        Ok(record)
    }
}

impl Column {
    pub(super) fn new(name: String, format: CellFormat, if_missing: IfMissing) -> Self {
        let mut label = Vec::new();
        cell::write_string(&name, &mut label);
        label.push(b':');
        Self { name, label, format, if_missing, has_warned: false }
    }

    /// Writes the name, the value and a comma.
    fn write_member(&mut self, cell: &str, row: u64, json: &mut Vec<u8>) -> Result<()> {
        let start = json.len();
        json.extend_from_slice(&self.label);
        match (self.write_value(cell, row, json)?, self.if_missing) {
            (true, _) => json.push(b','),
            (false, IfMissing::Null) => json.extend_from_slice(b"null,"),
            (false, IfMissing::EmptyString) => json.extend_from_slice(b"\"\","),
            (false, IfMissing::Nothing) => json.truncate(start),
        }
        Ok(())
    }

    /// Appends a cell's value to `json`. Returns false if the cell has no value.
    fn write_value(&mut self, cell: &str, row: u64, json: &mut Vec<u8>) -> Result<bool> {
        let outcome = self.format.write(cell, json);
        if outcome != Outcome::OtherType {
            return Ok(outcome == Outcome::Written);
        }

        let kind = self.format.kind.name();
        if self.format.is_declared {
            let flag = if super::number::is_number(cell.trim()) { ", or name the --decimal mark" } else { "" };
            return Err(self.mistake(cell, row, &format!("no {kind}: correct it{flag}")));
        }
        // Only the first rows of a pipe have chosen the type.
        if !std::mem::replace(&mut self.has_warned, true) {
            let problem =
                format!("no {kind}, unlike those before, and is sent as text: --type and --decimal say how to read it");
            eprintln!("highwater: {}", self.mistake(cell, row, &problem));
        }
        cell::write_string(cell, json);
        Ok(true)
    }

    fn mistake(&self, cell: &str, row: u64, problem: &str) -> Error {
        Error::other(format!("{} in row {row} of the column {} is {problem}", shown(cell), shown(&self.name)))
    }
}

impl Key {
    pub(super) fn new(index: usize, mut column: Column, schema: Option<&SchemaTypes>) -> Self {
        let (form, kind) = match schema {
            None => (KeyForm::Text, None),
            Some(schema) if schema.fields.is_empty() => (KeyForm::Value, schema.whole),
            Some(schema) => (KeyForm::Object, schema.fields.get(&column.name).and_then(|field| field.kind)),
        };
        if let Some(kind) = kind {
            column.format = CellFormat { kind, is_declared: true, ..column.format };
        }
        Self { index, column, form }
    }

    fn read(&mut self, cell: &str, row: u64) -> Result<Option<Bytes>> {
        let mut json = Vec::new();
        if !self.column.write_value(cell, row, &mut json)? {
            return Ok(None);
        }
        let key = match self.form {
            KeyForm::Text if json.starts_with(b"\"") => cell.as_bytes().to_vec(),
            KeyForm::Text | KeyForm::Value => json,
            KeyForm::Object => [b"{", &self.column.label[..], &json, b"}"].concat(),
        };
        Ok(Some(key.into()))
    }
}
