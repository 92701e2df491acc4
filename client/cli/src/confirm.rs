//! The confirmation prompt of commands that destroy something.

use std::io::{BufRead, IsTerminal};

use highwater_common::cleanup::PartitionWarnings;

use crate::failure::Failure;

/// Asks the user to confirm a destructive action. Succeeds with `--yes`, or if the user answers yes at the terminal.
/// `what` begins with a verb, as in "delete topic t".
pub(crate) fn destruction(what: &str, yes: bool) -> Result<(), Failure> {
    if yes {
        return Ok(());
    }
    let what = crate::output::escaped(what);
    if !has_terminal() {
        return Err(Failure::Usage(format!("add --yes to {what} without a confirmation prompt")));
    }
    eprint!("Really {what}? [y/N] ");
    let mut answer = String::new();
    std::io::stdin().lock().read_line(&mut answer)?;
    if matches!(answer.trim(), "y" | "Y" | "yes") {
        Ok(())
    } else {
        Err(Failure::error("not confirmed: nothing was changed"))
    }
}

/// Prints the warnings about records that a change deletes. If there are any, the change is a [`destruction`].
pub(crate) fn deletion(warnings: &[String], what: &str, yes: bool) -> Result<(), Failure> {
    warn(warnings);
    destruction(what, yes || warnings.is_empty())
}

/// Prints the warnings about added partitions. They count as a [`deletion`] if a topic is compacted.
pub(crate) fn growth(warnings: &PartitionWarnings, what: &str, yes: bool) -> Result<(), Failure> {
    if warnings.needs_consent { deletion(&warnings.texts, what, yes) } else { despite(&warnings.texts, what, yes) }
}

/// Prints the warnings about a non-destructive change. If there are any, asks for confirmation at a terminal; without a
/// terminal, it continues.
pub(crate) fn despite(warnings: &[String], what: &str, yes: bool) -> Result<(), Failure> {
    warn(warnings);
    destruction(what, yes || warnings.is_empty() || !has_terminal())
}

pub(crate) fn warn(warnings: &[String]) {
    for warning in warnings {
        eprintln!("highwater: warning: {}", crate::output::escaped(warning));
    }
}

fn has_terminal() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}
