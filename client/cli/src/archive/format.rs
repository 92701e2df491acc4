//! The arguments that choose a table's columns, and the proposal of columns for JSON.

use std::io::{BufRead, IsTerminal};

use highwater_archive::reader::{Preview, Source};
use highwater_archive::rows::{DeclaredColumn, Format, unmatched};
use highwater_common::wording::count;

use crate::failure::Failure;
use crate::output::escaped;

/// How values become columns.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct FormatFlags {
    /// Keep values as bytes, as JSON with columns, or with a column for each field of their schemas.
    #[arg(long, value_name = "FORMAT", ignore_case = true)]
    format: Option<FormatName>,
    /// Add a column for a field of JSON values, as in total:double or city:string=/address/city; repeat for several.
    #[arg(long = "column", value_name = "NAME:TYPE[=/POINTER]")]
    columns: Vec<DeclaredColumn>,
}

#[derive(clap::ValueEnum, Clone, Copy, Debug)]
enum FormatName {
    Raw,
    Json,
    Schema,
}

impl FormatFlags {
    /// Returns the format, if the flags name one.
    pub(crate) fn chosen(&self) -> Result<Option<Format>, Failure> {
        let format = match (self.format, self.columns.is_empty()) {
            (None, true) => return Ok(None),
            (None | Some(FormatName::Json), _) => Format::Json(self.columns.clone()),
            (Some(FormatName::Raw), true) => Format::Raw,
            (Some(FormatName::Schema), true) => Format::Schema,
            (Some(_), false) => return Err(Failure::Usage("--column needs --format json".to_owned())),
        };
        format.first_schema().map_err(Failure::Usage)?;
        Ok(Some(format))
    }
}

/// Prints the columns that the records suggest, and returns them if the user takes them.
pub(super) async fn proposed_columns(source: &Source, yes: bool) -> Result<Vec<DeclaredColumn>, Failure> {
    let proposal = source.proposal().await?;
    let columns = proposal.columns_with_headroom();
    if columns.is_empty() {
        eprintln!(
            "highwater: found no JSON fields to propose as columns; --column adds one later, for the rows from then on"
        );
        return Ok(columns);
    }

    eprintln!("Columns for the fields of {}:", count(proposal.values(), "record"));
    for column in &columns {
        let text = column.to_string();
        eprintln!("  --column {}", escaped(&shlex::try_quote(&text).unwrap_or_default()));
    }
    if yes || is_confirmed()? {
        return Ok(columns);
    }
    eprintln!(
        "highwater: the table keeps the JSON in `value` alone; these flags add columns later, for the rows from then on"
    );
    Ok(Vec::new())
}

/// Warns about new columns that the newest records have no value for, as after a typing mistake.
pub(super) async fn check_pointers(
    source: &Source,
    wanted: Option<&Format>,
    stored: Option<&Format>,
) -> Result<(), Failure> {
    let Some(Format::Json(wanted)) = wanted else { return Ok(()) };
    let is_known =
        |name: &str| matches!(stored, Some(Format::Json(known)) if known.iter().any(|column| column.name() == name));
    let new: Vec<_> = wanted.iter().filter(|column| !is_known(column.name())).collect();
    if new.is_empty() {
        return Ok(());
    }

    let sample = source.sample().await?;
    let sample = sample.values();
    for column in unmatched(new, &sample) {
        eprintln!(
            "highwater: found nothing in the newest {} for --column {}. A pointer is written as in /user/id, and its case counts",
            count(sample.len(), "record"),
            escaped(&column.to_string())
        );
    }
    Ok(())
}

/// Fails if nine in ten of the newest values do not fit, since a table keeps its format and its types.
pub(super) async fn check_fit(source: &Source, format: &Format) -> Result<(), Failure> {
    if *format == Format::Raw {
        return Ok(());
    }
    let Preview { values, misfits, first_error, .. } = source.preview(format).await?;
    if values == 0 || 10 * misfits < 9 * values {
        return Ok(());
    }
    Err(Failure::Unhealthy(format!(
        "{misfits} of the newest {} would not fit, so no table was created: {}. Choose another --format or other types for \
         --column, or add --accept-loss to archive them with nulls and their bytes",
        count(values, "record"),
        escaped(&first_error.unwrap_or_default())
    )))
}

fn is_confirmed() -> Result<bool, Failure> {
    if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
        return Ok(false);
    }
    eprint!("Create the table with these columns? [Y/n] ");
    let mut answer = String::new();
    let has_answered = std::io::stdin().lock().read_line(&mut answer)? > 0;
    if has_answered && matches!(answer.trim().to_ascii_lowercase().as_str(), "" | "y" | "yes") {
        return Ok(true);
    }
    Err(Failure::error("not confirmed: nothing was changed. Choose the columns with --column"))
}
