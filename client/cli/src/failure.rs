//! Why a command failed, and its exit status.

use std::process::ExitCode;

use highwater_client::registry::{RegistryError, RegistryErrorKind};
use highwater_text::terminal::escaped;

/// Why a command failed. The variants are exit statuses.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    /// Any other failure.
    #[error("{0}")]
    Error(String),
    /// The arguments are wrong.
    #[error("{0}")]
    Usage(String),
    /// The cluster is not healthy, or a check has found a problem.
    #[error("{0}")]
    Unhealthy(String),
    /// `apply --check` has found a difference between the cluster and its files.
    #[error("the cluster differs from what is declared")]
    Drift,
    /// A topic, group, broker or file does not exist.
    #[error("{0}")]
    NotFound(String),
    /// A timeout has expired.
    #[error("{0}")]
    TimedOut(String),
    /// The signal with this number has arrived. The exit status is the one that a shell reports for it.
    #[error("interrupted by signal {0}")]
    Interrupted(u8),
    /// The reader of the output has closed it, as `head` does. That is a success.
    #[error("the output was closed")]
    OutputClosed,
}

impl Failure {
    /// Returns an error without an exit status of its own.
    pub(crate) fn error(text: impl Into<String>) -> Self {
        Self::Error(text.into())
    }

    /// Prefixes the message with context, such as a file location or a name.
    pub(crate) fn about(mut self, what: impl std::fmt::Display) -> Self {
        if let Self::Error(text)
        | Self::Usage(text)
        | Self::Unhealthy(text)
        | Self::NotFound(text)
        | Self::TimedOut(text) = &mut self
        {
            *text = format!("{what}: {text}");
        }
        self
    }

    /// Returns the exit status.
    pub(crate) fn code(&self) -> ExitCode {
        match self {
            Self::OutputClosed => ExitCode::SUCCESS,
            Self::Error(_) => ExitCode::from(1),
            Self::Usage(_) => ExitCode::from(2),
            Self::Unhealthy(_) => ExitCode::from(4),
            Self::Drift => ExitCode::from(5),
            Self::NotFound(_) => ExitCode::from(3),
            Self::TimedOut(_) => ExitCode::from(124),
            Self::Interrupted(signal) => ExitCode::from(128 + signal),
        }
    }
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        match error.kind() {
            std::io::ErrorKind::BrokenPipe => Self::OutputClosed,
            std::io::ErrorKind::TimedOut => Self::TimedOut(error.to_string()),
            _ => Self::Error(error.to_string()),
        }
    }
}

impl From<RegistryError> for Failure {
    fn from(error: RegistryError) -> Self {
        let text = escaped(&error.to_string());
        match error.kind() {
            RegistryErrorKind::Config => Self::Usage(text),
            RegistryErrorKind::NotFound => Self::NotFound(text),
            RegistryErrorKind::Login => Self::Error(format!(
                "{text}. A certificate is no login here: add --user, or the property basic.auth.user.info or bearer.auth.token. The \
                 login for Kafka is sent only over https to the host of a bootstrap server, unless you add --send-login"
            )),
            _ => Self::Error(text),
        }
    }
}

impl From<highwater_client::Error> for Failure {
    fn from(error: highwater_client::Error) -> Self {
        use highwater_client::{ErrorCode, Kind};
        let text = highwater_common::wording::client_error(&error);
        match error.kind() {
            Kind::Config => Self::Usage(text),
            Kind::TimedOut => Self::TimedOut(text),
            Kind::Broker(
                ErrorCode::UnknownTopicOrPartition
                | ErrorCode::UnknownTopicId
                | ErrorCode::GroupIdNotFound
                | ErrorCode::TransactionalIdNotFound
                | ErrorCode::ResourceNotFound,
            ) => Self::NotFound(text),
            _ => Self::Error(text),
        }
    }
}
