//! The confirmation prompt of commands that destroy something.

use std::io::{BufRead, IsTerminal};

use crate::failure::Failure;

/// Succeeds with `--yes` or after a yes at the terminal. `what` begins with a verb, as in "delete topic t".
pub(crate) fn destruction(what: &str, yes: bool) -> Result<(), Failure> {
    if yes {
        return Ok(());
    }
    let what = crate::output::escaped(what);
    if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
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
