//! Errors.

use serde::Serialize;

/// Why a request, or a part of it, has failed.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Error"))]
pub struct ErrorBody {
    /// Kafka's name of the error.
    #[cfg_attr(test, schemars(example = &"TOPIC_AUTHORIZATION_FAILED"))]
    pub error: &'static str,
    /// What went wrong and what to do, for a person.
    pub message: String,
}

/// An error in the form of Confluent's servers.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NumberedError<'a> {
    pub error_code: u16,
    pub message: &'a str,
}
