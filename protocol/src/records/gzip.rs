//! Reads gzip data, which may consist of several members, each with its own header and checksum.

use std::io::{Read, Result};

use flate2::bufread::GzDecoder;

/// A gzip decompressor that reads all concatenated gzip members one after another, as the Java client does.
pub(super) struct GzipReader<'a> {
    member: GzDecoder<&'a [u8]>,
    has_several_members: bool,
}

impl<'a> GzipReader<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        Self { member: GzDecoder::new(bytes), has_several_members: false }
    }

    /// Returns whether the reader has reached a second gzip member.
    pub(super) fn has_several_members(&self) -> bool {
        self.has_several_members
    }
}

impl Read for GzipReader<'_> {
    fn read(&mut self, to: &mut [u8]) -> Result<usize> {
        loop {
            let count = self.member.read(to)?;
            let rest = *self.member.get_ref();
            if count > 0 || to.is_empty() || rest.is_empty() {
                return Ok(count);
            }
            self.member.reset(rest);
            self.has_several_members = true;
        }
    }
}
