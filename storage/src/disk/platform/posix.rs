//! File operations on systems other than Linux. They give the page cache no advice, and callers have a slower fallback
//! for each missing call.

use std::fs::File;
use std::io;
use std::ops::Range;

use memmap2::MmapRaw;

use crate::disk::WriteBack;

pub(crate) const CAN_STOP_READ_AHEAD: bool = false;

pub(crate) fn is_on_tmpfs(_: &File) -> bool {
    false
}

pub(crate) fn stop_read_ahead(_: &File) {}

pub(crate) fn stop_access_times(_: &File) {}

pub(crate) fn prefetch(_: &File, _position: u64, _length: u64) {}

pub(crate) fn drop_from_cache(_: &File, _position: u64, _length: u64) {}

/// Unsupported on this system. The caller falls back to `mincore`.
pub(crate) fn read_nowait(_: &File, _buffer: &mut [u8], _position: u64) -> Option<usize> {
    None
}

pub(crate) fn is_surely_cached(_: &File, _position: u64, _length: u64) -> bool {
    false
}

/// Unsupported on this system. Indexes are read from their open files instead.
pub(crate) fn copy_from_map(_: libc::pid_t, _: &MmapRaw, _buffer: &mut [u8], _position: usize) -> io::Result<usize> {
    Err(io::ErrorKind::Unsupported.into())
}

/// On macOS, the standard library uses `F_FULLFSYNC`. A plain `fsync` would leave the bytes in the cache of the device.
pub(crate) fn sync_data(file: &File) -> io::Result<()> {
    file.sync_data()
}

/// Unsupported on this system. The caller fsyncs each file instead.
pub(crate) fn sync_file_system(_: &File) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Does nothing on this system. The next fsync does all the work.
pub(crate) fn write_back(_: &File, _: WriteBack, _: Range<u64>) -> io::Result<()> {
    Ok(())
}
