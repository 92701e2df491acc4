//! The words with which an error suggests an existing name for a misspelt one.

/// Formats a suggestion as the end of a message.
pub(super) fn did_you_mean(suggestion: Option<&String>) -> String {
    suggestion.map(|near| format!("; did you mean {near}?")).unwrap_or_default()
}
