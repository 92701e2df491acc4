//! One event, and the line that it becomes.

use std::fmt::{Display, Write as _};

use jiff::Timestamp;

/// The longest text of a field, in bytes. Clients choose their names.
const MAX_BYTES: usize = 256;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum EventKind {
    Login,
    Denied,
    /// ACLs would deny the request, but they are not enforced yet.
    WouldDeny,
    Change,
    Access,
    /// Events that were dropped because the queue was full.
    Lost,
}

/// Something that happened, without its time. Fields are in the order of the line.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct AuditEvent {
    kind: EventKind,
    fields: Vec<(&'static str, Option<String>)>,
    is_rejected: bool,
}

impl AuditEvent {
    pub fn new(kind: EventKind) -> Self {
        Self { kind, fields: Vec::new(), is_rejected: false }
    }

    pub(crate) fn lost() -> Self {
        Self::new(EventKind::Lost)
    }

    /// Adds a field.
    pub fn with(self, name: &'static str, text: impl Display) -> Self {
        self.with_some(name, Some(text))
    }

    /// Adds a field that may be null.
    pub fn with_some(mut self, name: &'static str, text: Option<impl Display>) -> Self {
        self.fields.push((name, text.map(|text| cut(text.to_string()))));
        self
    }

    /// Adds the principal's display name, if it has one.
    pub fn with_name(self, name: Option<&str>) -> Self {
        match name {
            Some(name) => self.with("name", name),
            None => self,
        }
    }

    /// Adds the outcome: `ok`, or why the action failed.
    pub fn with_outcome(mut self, failure: Option<impl Display>) -> Self {
        self.is_rejected = failure.is_some();
        match failure {
            Some(failure) => self.with("outcome", failure),
            None => self.with("outcome", "ok"),
        }
    }

    /// Whether an operator should look at the event: a denial, a rejected login, or lost events.
    pub(super) fn is_failure(&self) -> bool {
        match self.kind {
            EventKind::Denied | EventKind::WouldDeny | EventKind::Lost => true,
            EventKind::Login => self.is_rejected,
            // A mistake in a command is for its user, who gets an error.
            EventKind::Change | EventKind::Access => false,
        }
    }

    /// Whether the event is a change that was made, or whose outcome is unknown.
    pub(super) fn may_have_changed(&self) -> bool {
        self.kind == EventKind::Change && !self.is_rejected
    }

    /// Returns the event as a JSON object on one line.
    pub(super) fn line(&self, time: Timestamp, node_id: i32, count: u64) -> String {
        let kind = match self.kind {
            EventKind::Login => "login",
            EventKind::Denied => "denied",
            EventKind::WouldDeny => "would-deny",
            EventKind::Change => "change",
            EventKind::Access => "access",
            EventKind::Lost => "lost",
        };
        let mut line = format!("{{\"time\":\"{time:.3}\",\"node\":{node_id},\"event\":\"{kind}\"");
        for (name, text) in &self.fields {
            // A text becomes a JSON string, and null stays null.
            write!(line, ",\"{name}\":{}", serde_json::Value::from(text.as_deref())).expect("a string grows");
        }
        write!(line, ",\"count\":{count}}}").expect("a string grows");
        line
    }
}

fn cut(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(MAX_BYTES));
    // An event may stay in memory for a minute.
    text.shrink_to_fit();
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_is_one_line_of_json() {
        let event = AuditEvent::new(EventKind::Denied).with("principal", "User:a").with_some("rule", None::<&str>);
        let line = event.line(Timestamp::UNIX_EPOCH, 3, 17);
        assert_eq!(
            line,
            r#"{"time":"1970-01-01T00:00:00.000Z","node":3,"event":"denied","principal":"User:a","rule":null,"count":17}"#
        );
    }

    /// Users, client ids and topics are written as clients send them.
    #[test]
    fn no_name_breaks_a_line_or_makes_it_long() {
        let (long, wide) = ("x".repeat(32 << 10), "é€😀".repeat(100));
        for name in ["a\nb", "\r\n{\"event\":\"ok\"}", "\"\\", "\0\u{1b}[2J\u{7f}", "\u{2028}", &long, &wide] {
            let event =
                AuditEvent::new(EventKind::Login).with("principal", name).with("client", name).with("topic", name);
            let line = event.line(Timestamp::UNIX_EPOCH, 1, 1);
            assert!(!line.contains(|letter: char| letter.is_ascii_control() && letter != '\u{7f}'), "{line:?}");
            assert!(line.len() < 5000, "{} bytes", line.len());
            let object: serde_json::Value = serde_json::from_str(&line).expect("JSON");
            let client = object["client"].as_str().expect("text");
            assert!(name.starts_with(client) && client.len() + 4 > name.len().min(MAX_BYTES), "{client:?}");
        }
    }
}
