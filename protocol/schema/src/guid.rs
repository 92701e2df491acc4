//! The GUID of a schema: an MD5 of all that makes it this schema, written as a UUID.

use md5::{Digest, Md5};
use uuid::Uuid;

#[derive(Debug)]
pub struct Guid(Md5);

impl Guid {
    pub fn of_text(text: &str) -> Guid {
        Guid(Md5::new_with_prefix(text))
    }

    pub fn add_reference(&mut self, name: &str, subject: &str, version: i32) {
        self.0.update(name);
        self.0.update(subject);
        self.0.update(version.to_be_bytes());
    }

    /// Adds a schema's metadata or rule set, as JSON, to the hash for its GUID.
    pub fn add_json(&mut self, json: &str) {
        self.0.update(json);
    }

    pub fn finish(self) -> Uuid {
        Uuid::from_bytes(self.0.finalize().into())
    }
}
