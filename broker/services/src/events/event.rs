//! One event, as the file has it.

use std::fmt::Display;

use serde::{Deserialize, Serialize};
use tracing::Level;

use super::limits::EVENT_TEXT_BYTES;

/// Something that happened on a node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Event {
    /// The event's number, which rises with each event of a node. It is assigned when the event is written.
    pub sequence: i64,
    pub timestamp_ms: i64,
    pub level: String,
    pub message: String,
    /// Names and values, in the order of the log line.
    pub fields: Vec<(String, String)>,
}

impl Event {
    /// Returns an event that happens now.
    pub fn new(level: Level, message: impl Display) -> Self {
        let timestamp_ms = jiff::Timestamp::now().as_millisecond();
        Self { sequence: 0, timestamp_ms, level: level.to_string(), message: cut(message), fields: Vec::new() }
    }

    /// Adds a field. As in `tracing`, the one named `message` is the message.
    pub fn add(&mut self, name: &str, value: impl Display) {
        match name {
            "message" => self.message = cut(value),
            _ => self.fields.push((name.to_owned(), cut(value))),
        }
    }

    /// Returns the host of the client that caused the event, or an empty text.
    pub(super) fn host(&self) -> &str {
        if let Some(address) = self.field("address") {
            return address;
        }

        // Lines about connections have a host and a port.
        let client = self.field("client").unwrap_or_default();
        client.rsplit_once(':').map_or("", |(host, _port)| host)
    }

    fn field(&self, name: &str) -> Option<&str> {
        let (_, value) = self.fields.iter().find(|(key, _)| key == name)?;
        Some(value)
    }

    /// Returns the event as a line of JSON.
    pub(super) fn line(&self) -> String {
        serde_json::to_string(self).expect("texts and numbers are JSON") + "\n"
    }
}

fn cut(text: impl Display) -> String {
    let text = text.to_string();
    match text.len() > EVENT_TEXT_BYTES {
        true => format!("{}...", &text[..text.floor_char_boundary(EVENT_TEXT_BYTES)]),
        false => text,
    }
}
