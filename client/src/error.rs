//! Errors, sorted by what the caller can do about them.

use std::fmt;
use std::ops::Range;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;

use crate::denial::{Denial, denied_type};

/// The result of a call to the cluster.
pub type Result<T> = std::result::Result<T, Error>;

/// An error of any type.
pub(crate) type AnyError = Box<dyn std::error::Error + Send + Sync>;

/// What went wrong.
///
/// ```no_run
/// # use highwater_client::*;
/// # async fn example(client: Client) -> Result<()> {
/// if let Err(error) = client.admin().delete_topic("orders").await {
///     match error.kind() {
///         Kind::Broker(ErrorCode::UnknownTopicOrPartition) => println!("the topic does not exist"),
///         Kind::Login | Kind::Denied => eprintln!("check the login and its ACLs: {error}"),
///         _ => return Err(error),
///     }
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Kind {
    /// No broker was reachable.
    Connect,
    /// The connection closed while a request was unanswered.
    Disconnected,
    /// No response arrived in time.
    TimedOut,
    /// The broker responded with an error.
    Broker(ErrorCode),
    /// The broker rejected the login of this client, or wants one.
    Login,
    /// This client may not do that: see [`Error::code`] for the kind of resource.
    Denied,
    /// The broker sent an invalid response, or lacks a request that is needed.
    Protocol,
    /// A property or an argument is invalid.
    Config,
    /// A record batch is damaged.
    Corrupt,
    /// The group has no committed offset for a partition, and no other start is configured.
    NoOffset,
    /// The partition now belongs to another consumer, or the group removed this one.
    Lost,
    /// The producer or consumer was closed.
    Closed,
    /// The transaction was aborted for a reason that may pass. Repeat its work in a new one.
    Aborted,
    /// The producer has lost its transactional id, usually to a newer instance. Stop this one.
    Fenced,
    /// The function of a worker has failed for one record too often. That record is not committed.
    Handler,
}

/// An error of the client.
///
/// Its text is complete, and includes the text of its cause. If another error caused it, such as one of I/O, TLS or
/// decoding, [`source`](std::error::Error::source) returns that error.
///
/// ```no_run
/// # use highwater_client::*;
/// # async fn example(producer: Producer) -> Result<()> {
/// match producer.send(Record::new("orders").value("paid")).await {
///     Ok(meta) => println!("offset {}", meta.offset),
///     Err(error) if error.possibly_written() => eprintln!("sending it again may write it twice: {error}"),
///     Err(error) if error.is_retriable() => eprintln!("send it again later: {error}"),
///     Err(error) => eprintln!("{:?}, with the code {:?}: {error}", error.kind(), error.code()),
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct Error {
    kind: Kind,
    message: String,
    /// The last error code from a broker, if `kind` does not hold it.
    code: Option<ErrorCode>,
    possibly_written: bool,
    denial: Option<Arc<Denial>>,
    unreadable: Option<Arc<UnreadableBatch>>,
    /// Clones share the source. It is only read, so it does not keep the error from being `UnwindSafe`.
    source: Option<Arc<AssertUnwindSafe<AnyError>>>,
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        let AssertUnwindSafe(source) = self.source.as_deref()?;
        Some(source.as_ref())
    }
}

/// For the archive: a stored batch that a consumer has to skip to get any further. Not a stable API.
#[derive(Debug)]
pub struct UnreadableBatch {
    /// The partition number.
    pub partition: i32,
    /// The offsets of the batch, from the consumer's position on.
    pub offsets: Range<i64>,
    /// Why the batch cannot be read.
    pub reason: String,
}

impl Error {
    pub(crate) fn new(kind: Kind, message: impl Into<String>) -> Self {
        Self {
            kind,
            message: message.into(),
            code: None,
            possibly_written: false,
            denial: None,
            unreadable: None,
            source: None,
        }
    }

    /// Joins the texts of failed attempts, without repetitions in a row. The last attempt with a source provides it.
    pub(crate) fn joined(kind: Kind, failures: &[Self]) -> Self {
        let mut reasons: Vec<&str> = failures.iter().map(|failure| failure.message.as_str()).collect();
        reasons.dedup();
        let source = failures.iter().rev().find_map(|failure| failure.source.clone());
        Self { source, ..Self::new(kind, reasons.join("; ")) }
    }

    /// Sets the error that caused this one. The text does not change.
    pub(crate) fn with_source(mut self, source: impl Into<AnyError>) -> Self {
        self.source = Some(Arc::new(AssertUnwindSafe(source.into())));
        self
    }

    /// Takes the source of an error that this one replaces.
    pub(crate) fn with_source_of(mut self, replaced: &Self) -> Self {
        self.source.clone_from(&replaced.source);
        self
    }

    pub(crate) fn broker(code: ErrorCode, what: &str, detail: Option<&str>) -> Self {
        let message = match detail {
            Some(detail) if !detail.is_empty() => format!("{what}: {code}: {detail}"),
            _ if code == ErrorCode::UnknownTopicOrPartition => format!("{what}: {code}: it does not exist"),
            _ => format!("{what}: {code}"),
        };
        if denied_type(code).is_some() {
            return Self { code: Some(code), ..Self::new(Kind::Denied, message) };
        }
        Self::new(Kind::Broker(code), message)
    }

    pub(crate) fn with_denial(mut self, denial: Denial) -> Self {
        self.denial = Some(Arc::new(denial));
        self
    }

    pub(crate) fn with_unreadable_batch(mut self, batch: UnreadableBatch) -> Self {
        self.unreadable = Some(Arc::new(batch));
        self
    }

    /// Rewords an authorization error to name `operation` as the missing permission, as in "orders may not write to
    /// topic payments". Other errors are unchanged.
    ///
    /// For example, a program that looks up a topic in order to write to it may be denied the lookup already, although
    /// the permission that it needs is WRITE.
    #[must_use]
    pub fn needing(mut self, operation: Operation) -> Self {
        if let Some(denial) = &self.denial {
            self.message = denial.explain(operation);
        }
        self
    }

    /// Creates an error that includes the message and the error code of `cause`, which is usually the error of the last
    /// retry.
    pub(crate) fn with_cause(kind: Kind, message: &str, cause: Option<&Self>) -> Self {
        match cause {
            Some(cause) => {
                let error = Self::new(kind, format!("{message}: {cause}")).with_source(cause.clone());
                Self { code: cause.code(), ..error }
            }
            None => Self::new(kind, message),
        }
    }

    pub(crate) fn with_possibly_written(mut self, possibly: bool) -> Self {
        self.possibly_written = possibly;
        self
    }

    /// Returns what went wrong.
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// Returns the broker's error code. After a timeout it is the code of the last response, if there was one.
    pub fn code(&self) -> Option<ErrorCode> {
        match self.kind {
            Kind::Broker(code) => Some(code),
            _ => self.code,
        }
    }

    /// Returns whether the same call may succeed later.
    pub fn is_retriable(&self) -> bool {
        match self.kind {
            Kind::Connect | Kind::Disconnected | Kind::TimedOut | Kind::Aborted => true,
            Kind::Broker(code) => code.is_retriable(),
            Kind::Login
            | Kind::Denied
            | Kind::Protocol
            | Kind::Config
            | Kind::Corrupt
            | Kind::NoOffset
            | Kind::Lost
            | Kind::Fenced
            | Kind::Handler
            | Kind::Closed => false,
        }
    }

    /// Returns whether the request got no response.
    pub(crate) fn is_unanswered(&self) -> bool {
        matches!(self.kind, Kind::Connect | Kind::Disconnected | Kind::TimedOut)
    }

    /// Returns whether a record may be in the log although it was not acknowledged, or a transaction may be committed
    /// although its commit failed.
    pub fn possibly_written(&self) -> bool {
        self.possibly_written
    }
}

/// Internal methods of [`Error`] that return details of a failed fetch.
pub trait ErrorExt {
    /// Returns the batch at which a consumer has stopped, if that is the error.
    fn unreadable_batch(&self) -> Option<&UnreadableBatch>;
}

impl ErrorExt for Error {
    fn unreadable_batch(&self) -> Option<&UnreadableBatch> {
        self.unreadable.as_deref()
    }
}

/// Turns a broker's error code into a result.
pub(crate) fn check_code(code: i16, what: impl FnOnce() -> String, detail: Option<&str>) -> Result<()> {
    let code = ErrorCode::from_number(code);
    if code.is_none() { Ok(()) } else { Err(Error::broker(code, &what(), detail)) }
}

/// The error for a partition number that a topic does not have.
pub(crate) fn no_partition(topic: &str, partitions: usize, partition: i32) -> Error {
    let count = count(partitions, "partition");
    Error::new(Kind::Config, format!("topic {topic} has {count}: there is no partition {partition}"))
}

/// Says why a request has not succeeded yet, given the error of its last attempt.
pub(crate) fn describe_cause(last_error: Option<&Error>) -> String {
    last_error.map_or_else(|| "its leader is unknown or has not responded".to_owned(), Error::to_string)
}

/// Formats a number of things, such as `1 record` or `3 records`.
pub(crate) fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests;
