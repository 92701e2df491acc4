//! What one step of the doctor found.

use crate::output;

/// The result of a step.
#[derive(Clone, Debug, serde::Serialize)]
pub(super) struct Finding {
    /// What was checked, in one word.
    pub(super) step: &'static str,
    pub(super) outcome: Outcome,
    pub(super) text: String,
    /// What to change.
    pub(super) advice: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Outcome {
    Ok,
    /// The step could not be checked.
    Skipped,
    /// A client works, but perhaps not as its user expects.
    Warning,
    /// A client fails.
    Problem,
}

impl Finding {
    pub(super) fn ok(step: &'static str, text: String) -> Self {
        Self { step, outcome: Outcome::Ok, text, advice: None }
    }

    pub(super) fn skipped(step: &'static str, text: String) -> Self {
        Self { outcome: Outcome::Skipped, ..Self::ok(step, text) }
    }

    pub(super) fn warning(step: &'static str, text: String) -> Self {
        Self { outcome: Outcome::Warning, ..Self::ok(step, text) }
    }

    pub(super) fn problem(step: &'static str, text: String) -> Self {
        Self { outcome: Outcome::Problem, ..Self::ok(step, text) }
    }

    pub(super) fn advice(self, advice: impl Into<String>) -> Self {
        Self { advice: Some(advice.into()), ..self }
    }
}

/// One line, and another for the advice. Brokers choose parts of both, which must not control a terminal.
impl std::fmt::Display for Finding {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let outcome = match self.outcome {
            Outcome::Ok => "ok",
            Outcome::Skipped => "skipped",
            Outcome::Warning => "warning",
            Outcome::Problem => "PROBLEM",
        };
        write!(to, "{outcome:<8} {:<12} {}", self.step, output::escaped(&self.text))?;
        self.advice.iter().try_for_each(|advice| write!(to, "\n{:22}{}", "", output::escaped(advice)))
    }
}
