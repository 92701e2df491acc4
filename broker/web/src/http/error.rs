//! Errors of HTTP routes: a status, Kafka's name of the error, and a message for a person.

use axum::http::header::RETRY_AFTER;
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use highwater_client::Kind;
use highwater_common::json::api::{ErrorBody, Failure};
use highwater_common::json::http::ParseError;
use highwater_protocol::error_code::ErrorCode;
use serde::{Serialize, Serializer};

use super::extract::Json;

/// Why a request fails. As JSON it is an [`ErrorBody`].
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct HttpError {
    pub(crate) status: StatusCode,
    pub(crate) code: ErrorCode,
    pub(crate) message: String,
}

impl HttpError {
    /// Creates an error with the HTTP status that fits the Kafka error code.
    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { status: status(code), code, message: message.into() }
    }

    /// Creates the error for a mistake in the request.
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::InvalidRequest, message)
    }

    /// Creates the error for a body whose content type or encoding the node does not support.
    pub(super) fn unsupported(message: impl Into<String>) -> Self {
        Self { status: StatusCode::UNSUPPORTED_MEDIA_TYPE, ..Self::invalid(message) }
    }

    /// Creates the error for a request that the rules of the HTTP port forbid.
    pub(super) fn forbidden(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::ClusterAuthorizationFailed, message)
    }

    /// Creates the error for a login that is missing, wrong or expired.
    pub(super) fn needs_login(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::SaslAuthenticationFailed, message)
    }

    /// Creates the error for a request that the node is too busy to handle, and that the caller should retry later.
    pub(super) fn busy(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::ThrottlingQuotaExceeded, message)
    }

    /// Returns the fields that describe this error in a response.
    pub(super) fn body(&self) -> ErrorBody {
        ErrorBody { error: self.code.name(), message: self.message.clone() }
    }

    /// Returns the data of the event with which this error ends a stream.
    pub(super) fn end_of_stream(&self) -> Failure {
        Failure { error: self.body(), topic: None, partition: None }
    }
}

fn status(code: ErrorCode) -> StatusCode {
    use ErrorCode as E;
    match code {
        E::SaslAuthenticationFailed => StatusCode::UNAUTHORIZED,
        E::TopicAuthorizationFailed
        | E::GroupAuthorizationFailed
        | E::ClusterAuthorizationFailed
        | E::TransactionalIdAuthorizationFailed => StatusCode::FORBIDDEN,
        E::UnknownTopicOrPartition
        | E::UnknownTopicId
        | E::GroupIdNotFound
        | E::ResourceNotFound
        | E::TransactionalIdNotFound
        | E::BrokerIdNotRegistered => StatusCode::NOT_FOUND,
        E::TopicAlreadyExists
        | E::NonEmptyGroup
        | E::GroupSubscribedToTopic
        | E::UnknownMemberId
        | E::RebalanceInProgress
        | E::ReassignmentInProgress
        | E::InvalidRecordState
        | E::DuplicateResource => StatusCode::CONFLICT,
        E::MessageTooLarge | E::RecordListTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        E::OffsetOutOfRange => StatusCode::RANGE_NOT_SATISFIABLE,
        E::ThrottlingQuotaExceeded => StatusCode::TOO_MANY_REQUESTS,
        E::UnknownServerError | E::CorruptMessage => StatusCode::INTERNAL_SERVER_ERROR,
        E::BrokerNotAvailable => StatusCode::SERVICE_UNAVAILABLE,
        code if code.is_retriable() => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::BAD_REQUEST,
    }
}

impl From<highwater_client::Error> for HttpError {
    fn from(error: highwater_client::Error) -> Self {
        let code = error.code().unwrap_or(match error.kind() {
            Kind::Connect | Kind::Closed => ErrorCode::BrokerNotAvailable,
            Kind::Disconnected => ErrorCode::NetworkException,
            Kind::TimedOut => ErrorCode::RequestTimedOut,
            Kind::Config => ErrorCode::InvalidRequest,
            Kind::Corrupt => ErrorCode::CorruptMessage,
            _ => ErrorCode::UnknownServerError,
        });
        Self::new(code, error.to_string())
    }
}

impl From<ParseError> for HttpError {
    fn from(error: ParseError) -> Self {
        match error {
            ParseError::Invalid(message) => Self::invalid(message),
            ParseError::TooManyRecords(_) => Self::new(ErrorCode::RecordListTooLarge, error.to_string()),
        }
    }
}

impl Serialize for HttpError {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.body().serialize(to)
    }
}

impl IntoResponse for HttpError {
    fn into_response(self) -> Response {
        let mut response = (self.status, Json(&self)).into_response();
        if self.status == StatusCode::TOO_MANY_REQUESTS {
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
        }
        // For layers that send it in another form.
        response.extensions_mut().insert(self);
        response
    }
}
