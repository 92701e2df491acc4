//! Makes text from clients safe to print. They choose the names of groups, users and transactions, and errors repeat them.

use std::fmt::Write;

/// Escapes all control characters, so that the text stays on one line and does not control a terminal.
pub fn escaped(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '\0'..='\u{1f}' => plain.extend(character.escape_default()),
            // JSON may have these as they are, so they get its escape. The last two ranges reverse the text around them.
            '\u{7f}'..='\u{9f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
                write!(plain, "\\u{:04x}", u32::from(character)).expect("a string takes any text");
            }
            _ => plain.push(character),
        }
    }
    plain
}

/// Escapes all control characters except the line feed. If the text is JSON, its meaning does not change.
pub fn escaped_lines(text: &str) -> String {
    text.split('\n').map(escaped).collect::<Vec<_>>().join("\n")
}
