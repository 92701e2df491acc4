//! Responses made of bytes and of file ranges, which are sent without being copied into the process.

use std::io;
use std::ops::Range;
use std::os::fd::BorrowedFd;

use bytes::Bytes;
use highwater_protocol::wire::Chunk;
use highwater_services::base::limits::{SENDFILE_BYTES, WRITE_STALL, WRITE_YIELD_BYTES};
use highwater_services::base::platform;
use highwater_services::base::sharing::Permit;
use highwater_services::base::sockets::ClientSocket;
use highwater_storage::reader::Slice;

use crate::api::limits::COPY_BYTES;

/// Maximum number of buffers in one system call.
const SLICES: usize = 64;

/// The response to one request.
#[derive(Default)]
pub(crate) struct Response {
    pub(crate) chunks: Vec<Chunk>,
    /// The file ranges for the holes in `chunks`, indexed by the hole's id.
    pub(crate) slices: Vec<Slice>,
    /// The response's part of the memory for responses.
    pub(crate) memory: Option<Box<Permit>>,
}

impl Response {
    pub(crate) fn len(&self) -> usize {
        self.chunks.iter().map(Chunk::len).sum()
    }
}

/// Writes responses with as few system calls as possible. Fails if the client reads nothing for too long.
pub(crate) async fn write_all(stream: &mut ClientSocket, responses: Vec<Response>) -> io::Result<usize> {
    // Otherwise the few bytes before and after each range would be packets of their own, and wake the client.
    let has_ranges = responses.iter().any(|response| !response.slices.is_empty());
    if has_ranges {
        platform::set_cork(stream.tcp(), true)?;
    }
    let mut written = 0;
    let mut run: Vec<Bytes> = Vec::new();
    for response in responses {
        let Response { chunks, slices, .. } = response;
        for chunk in chunks {
            written += chunk.len();
            match chunk {
                Chunk::Bytes(bytes) => run.push(bytes),
                Chunk::Hole { id, .. } => {
                    write_bytes(stream, std::mem::take(&mut run)).await?;
                    let slice = usize::try_from(id).ok().and_then(|id| slices.get(id));
                    let slice = slice.ok_or_else(|| io::Error::other("a response refers to a missing file range"))?;
                    send_slice(stream, slice).await?;
                }
            }
        }
    }
    write_bytes(stream, run).await?;
    if has_ranges {
        platform::set_cork(stream.tcp(), false)?;
    }
    Ok(written)
}

async fn write_bytes(stream: &mut ClientSocket, run: Vec<Bytes>) -> io::Result<()> {
    let mut slices: Vec<io::IoSlice<'_>> = run.iter().map(|bytes| io::IoSlice::new(bytes)).collect();
    let mut left = &mut slices[..];
    io::IoSlice::advance_slices(&mut left, 0);
    let mut since_yield = 0;
    while !left.is_empty() {
        match stream.try_write(&left[..left.len().min(SLICES)]) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(count) => {
                io::IoSlice::advance_slices(&mut left, count);
                since_yield += count;
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => writable(stream).await?,
            Err(error) => return Err(error),
        }
        if since_yield >= WRITE_YIELD_BYTES {
            since_yield = 0;
            tokio::task::yield_now().await;
        }
    }
    Ok(())
}

async fn send_slice(stream: &mut ClientSocket, slice: &Slice) -> io::Result<()> {
    // Compaction may have left a gap after every small batch. A system call for each would cost more than a copy.
    if slice.ranges().count() > slice.length / SENDFILE_BYTES {
        return copy_slice(stream, slice).await;
    }
    let file = slice.file().descriptor().ok_or_else(|| io::Error::other("segment file has no descriptor"))?;
    for range in slice.ranges() {
        send_range(stream, file, range).await?;
    }
    Ok(())
}

/// Writes a slice to the socket by copying it. Only slices in the page cache come here, so this does not wait for the
/// disk.
async fn copy_slice(stream: &mut ClientSocket, slice: &Slice) -> io::Result<()> {
    let mut at = slice.position;
    while at < slice.end {
        let mut piece = Vec::new();
        at = slice.copy(at, COPY_BYTES, &mut piece)?;
        write_bytes(stream, vec![piece.into()]).await?;
        tokio::task::consume_budget().await;
    }
    Ok(())
}

async fn send_range(stream: &mut ClientSocket, file: BorrowedFd<'_>, range: Range<u64>) -> io::Result<()> {
    let Range { start: mut at, end } = range;
    while at < end {
        let left = usize::try_from(end - at).unwrap_or(usize::MAX);
        match stream.try_send_file(file, &mut at, left) {
            Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => writable(stream).await?,
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

async fn writable(stream: &mut ClientSocket) -> io::Result<()> {
    match tokio::time::timeout(WRITE_STALL, stream.tcp().writable()).await {
        Ok(ready) => ready,
        Err(_) => Err(write_stall()),
    }
}

/// Returns the error that closes a connection whose client reads nothing.
pub(crate) fn write_stall() -> io::Error {
    let reason = format!("the client read none of its response for {} s", WRITE_STALL.as_secs());
    io::Error::new(io::ErrorKind::TimedOut, reason)
}
