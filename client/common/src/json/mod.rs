//! Records as JSON, in two forms: that of HTTP, which new features use, and that of the command line.
//!
//! The forms have the same names for most fields, but another meaning for `value`, other headers, and other rules for
//! what they accept. So each has its own parser. Neither may change, because scripts depend on both.

pub mod command_line;
pub mod http;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// Returns bytes as text, or in base64 if they are not UTF-8.
fn text_or_base64(bytes: &[u8]) -> Result<&str, String> {
    str::from_utf8(bytes).map_err(|_| STANDARD.encode(bytes))
}
