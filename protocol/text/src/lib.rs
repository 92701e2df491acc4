//! Reads the text that users write for Kafka, for the broker, the client and the command line, and escapes what
//! is printed for them.
//!
//! It does not know what a setting means. No error quotes the text, because any line may hold a secret.

pub mod encoding;
pub mod file;
pub mod jaas;
pub mod properties;
pub mod providers;
pub mod terminal;
