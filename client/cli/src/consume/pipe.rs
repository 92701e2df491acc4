//! Standard output, if it is a pipe whose unread bytes can be counted.

use std::io;
use std::os::fd::AsFd;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};
use rustix::io::{ioctl_fionread, retry_on_intr};
use tokio::net::unix::pipe::Sender;
use tokio::time::{Instant, timeout_at};

/// Linux's PIPE_BUF. A pipe with room takes this many bytes at once, without blocking.
pub(super) const ATOMIC_BYTES: usize = 4096;

/// The writing end of a pipe. It stays in blocking mode, which it may share with standard error and other processes.
/// So tokio only waits for it, and does not write to it.
pub(super) struct Pipe(Sender);

impl Pipe {
    /// Returns `None` for a file, a terminal or a socket. Only Linux counts a pipe's bytes at its writing end.
    pub(super) fn of_stdout() -> Option<Self> {
        let is_pipe = fstat(io::stdout()).is_ok_and(|stat| FileType::from_raw_mode(stat.st_mode) == FileType::Fifo);
        if !is_pipe || !cfg!(target_os = "linux") {
            return None;
        }
        let descriptor = io::stdout().as_fd().try_clone_to_owned().ok()?;
        let pipe = Self(Sender::from_owned_fd_unchecked(descriptor).ok()?);
        pipe.unread_bytes().is_ok().then_some(pipe)
    }

    /// Returns the bytes in the pipe, including those of other writers. They stay there when the reader closes it.
    pub(super) fn unread_bytes(&self) -> io::Result<u64> {
        Ok(ioctl_fionread(&self.0)?)
    }

    /// Writes at most [`ATOMIC_BYTES`], and returns their number. That is 0 if the pipe is full until the deadline.
    pub(super) async fn write(&self, bytes: &[u8], deadline: Instant) -> io::Result<usize> {
        while self.is_full()? {
            let Ok(writable) = timeout_at(deadline, self.0.writable()).await else { return Ok(0) };
            writable?;
            // This error makes tokio forget the event, and wait for the next one.
            let _forgotten = self.0.try_io(|| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
        }
        Ok(retry_on_intr(|| rustix::io::write(&self.0, bytes))?)
    }

    /// Whether a write would block. If the reader has closed the pipe, a write fails instead.
    fn is_full(&self) -> io::Result<bool> {
        let mut polled = [PollFd::new(&self.0, PollFlags::OUT)];
        let events = retry_on_intr(|| poll(&mut polled, Some(&Timespec { tv_sec: 0, tv_nsec: 0 })))?;
        Ok(events == 0)
    }
}
