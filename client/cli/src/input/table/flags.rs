//! The flags that say how to read CSV.

use clap::ValueEnum;
use encoding_rs::Encoding;
use highwater_common::units;

use super::cell::CellType;
use super::number::DecimalMark;

#[derive(clap::Args, Clone, Debug)]
pub(crate) struct CsvFlags {
    /// Divide the rows of CSV at this character [default: the comma, semicolon, tab or | that fits the first rows].
    #[arg(long, value_name = "CHARACTER", value_parser = separator)]
    pub(super) separator: Option<u8>,
    /// Read CSV that is not UTF-8 in this encoding, such as windows-1252, macintosh or shift_jis [default: detect it].
    #[arg(long, value_name = "NAME", value_parser = encoding)]
    pub(super) encoding: Option<&'static Encoding>,
    /// Take this row of CSV as the header, and skip those above; 0 is for a file without one [default: detect it].
    #[arg(long, value_name = "N", value_parser = units::number::<u64>(0))]
    pub(super) header_row: Option<u64>,
    /// Skip this many rows at the end of CSV, up to 255 and not counting empty ones [default: those that can only be notes].
    #[arg(long, value_name = "N", value_parser = units::number::<u8>(0))]
    pub(super) footer_rows: Option<u8>,
    /// Add or drop empty cells at the end of each row of CSV, so that it is as long as the header.
    #[arg(long)]
    pub(super) pad_rows: bool,
    /// Read the numbers of CSV with this decimal mark [default: the one that the file proves, or else the point].
    #[arg(long, value_enum, value_name = "MARK", ignore_case = true)]
    pub(super) decimal: Option<DecimalMark>,
    /// Send all cells of CSV as strings, also in columns of numbers or booleans.
    #[arg(long)]
    pub(super) strings: bool,
    /// Read a column of CSV as string, number or boolean; repeat for several [default: by --schema, or else by its cells].
    #[arg(long = "type", value_name = "COLUMN:TYPE", value_parser = column_type)]
    pub(super) types: Vec<(String, CellType)>,
    /// Take the key of each record from this column of CSV.
    #[arg(long, value_name = "COLUMN")]
    pub(super) key_column: Option<String>,
    /// Take the timestamp of each record from this column of CSV; a time without an offset is in UTC.
    #[arg(long, value_name = "COLUMN")]
    pub(super) timestamp_column: Option<String>,
}

impl CsvFlags {
    /// Returns the name of a flag that was given.
    pub(crate) fn first_given(&self) -> Option<&'static str> {
        let flags = [
            ("--separator", self.separator.is_some()),
            ("--encoding", self.encoding.is_some()),
            ("--header-row", self.header_row.is_some()),
            ("--footer-rows", self.footer_rows.is_some()),
            ("--pad-rows", self.pad_rows),
            ("--decimal", self.decimal.is_some()),
            ("--strings", self.strings),
            ("--type", !self.types.is_empty()),
            ("--key-column", self.key_column.is_some()),
            ("--timestamp-column", self.timestamp_column.is_some()),
        ];
        flags.into_iter().find_map(|(name, is_given)| is_given.then_some(name))
    }
}

fn separator(text: &str) -> Result<u8, String> {
    match text.as_bytes() {
        b"\\t" | b"tab" => Ok(b'\t'),
        [byte] if !b"\"\r\n".contains(byte) => Ok(*byte),
        _ => Err("write one ASCII character, or tab".to_owned()),
    }
}

fn encoding(text: &str) -> Result<&'static Encoding, String> {
    let advice =
        "write a name that browsers know, such as windows-1250, latin1 or gbk, or convert the file with `iconv`";
    Encoding::for_label_no_replacement(text.as_bytes()).ok_or_else(|| advice.to_owned())
}

fn column_type(text: &str) -> Result<(String, CellType), String> {
    let advice = "write COLUMN:string, COLUMN:number or COLUMN:boolean";
    let (name, kind) = text.rsplit_once([':', '=']).ok_or(advice)?;
    let kind = CellType::from_str(kind.trim(), true).map_err(|_| advice)?;
    Ok((name.trim().to_owned(), kind))
}
