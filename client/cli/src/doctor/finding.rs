//! What one step of the doctor found.

use crate::output;

/// The result of one check by `doctor`.
#[derive(Clone, Debug, serde::Serialize)]
pub(super) struct Finding {
    pub(super) step: Check,
    pub(super) outcome: Outcome,
    pub(super) text: String,
    /// Advice on how to fix the problem.
    pub(super) advice: Option<String>,
}

/// What a step checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Check {
    Name,
    Port,
    Protocol,
    Certificate,
    Login,
    Versions,
    Cluster,
    Broker,
    Memory,
    Clock,
    Topic,
    Leaders,
    Records,
    Rights,
    Bucket,
    Group,
    Members,
    Rebalances,
    Offsets,
    DeadLetters,
}

impl Check {
    /// Returns the name of the check, as shown in text and in JSON.
    fn name(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::Port => "port",
            Self::Protocol => "protocol",
            Self::Certificate => "certificate",
            Self::Login => "login",
            Self::Versions => "versions",
            Self::Cluster => "cluster",
            Self::Broker => "broker",
            Self::Memory => "memory",
            Self::Clock => "clock",
            Self::Topic => "topic",
            Self::Leaders => "leaders",
            Self::Records => "records",
            Self::Rights => "rights",
            Self::Bucket => "bucket",
            Self::Group => "group",
            Self::Members => "members",
            Self::Rebalances => "rebalances",
            Self::Offsets => "offsets",
            Self::DeadLetters => "letters",
        }
    }
}

impl serde::Serialize for Check {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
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
    pub(super) fn ok(step: Check, text: String) -> Self {
        Self { step, outcome: Outcome::Ok, text, advice: None }
    }

    pub(super) fn skipped(step: Check, text: String) -> Self {
        Self { outcome: Outcome::Skipped, ..Self::ok(step, text) }
    }

    pub(super) fn warning(step: Check, text: String) -> Self {
        Self { outcome: Outcome::Warning, ..Self::ok(step, text) }
    }

    pub(super) fn problem(step: Check, text: String) -> Self {
        Self { outcome: Outcome::Problem, ..Self::ok(step, text) }
    }

    pub(super) fn advice(self, advice: impl Into<String>) -> Self {
        Self { advice: Some(advice.into()), ..self }
    }
}

/// Formats the finding as one line, plus another for the advice. Both contain text from brokers, which must not be able
/// to send control characters to the terminal.
impl std::fmt::Display for Finding {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let outcome = match self.outcome {
            Outcome::Ok => "ok",
            Outcome::Skipped => "skipped",
            Outcome::Warning => "warning",
            Outcome::Problem => "PROBLEM",
        };
        write!(to, "{outcome:<8} {:<12} {}", self.step.name(), output::escaped(&self.text))?;
        self.advice.iter().try_for_each(|advice| write!(to, "\n{:22}{}", "", output::escaped(advice)))
    }
}
