//! Standard output, if it is a pipe whose unread bytes can be counted.
//!
//! A Unix stream socket counts as a pipe, because Node.js and some shells connect programs with one.

use std::io;
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};
use rustix::io::{Errno, ioctl_fionread, retry_on_intr};
use rustix::net::SocketType;
use rustix::net::sockopt::socket_type;
use tokio::net::unix::pipe::Sender;
use tokio::time::{Instant, timeout_at};

use crate::platform::SendQueue;

/// Linux's `PIPE_BUF`. A pipe that is writable accepts this many bytes at once, without blocking.
pub(super) const ATOMIC_BYTES: usize = 4096;

/// The writing end of a pipe. It stays in blocking mode, which it may share with standard error and other processes.
/// So tokio only waits for it, and does not write to it.
pub(super) struct Pipe {
    sender: Sender,
    /// Measures the unread bytes if the output is a Unix socket. It is `None` for a real pipe.
    send_queue: Option<SendQueue>,
    /// Whether a write has found that the reader closed a socket with unread bytes. The kernel says that only once.
    is_reset: AtomicBool,
}

impl Pipe {
    /// Returns standard output as a pipe, or `None` if it is a file, a terminal or a network socket. Also returns
    /// `None` on systems other than Linux, which cannot count a pipe's unread bytes at its writing end.
    pub(super) fn of_stdout() -> Option<Self> {
        if !cfg!(target_os = "linux") {
            return None;
        }
        let descriptor = io::stdout().as_fd().try_clone_to_owned().ok()?;
        let send_queue = match FileType::from_raw_mode(fstat(&descriptor).ok()?.st_mode) {
            FileType::Fifo => None,
            FileType::Socket if socket_type(&descriptor) == Ok(SocketType::STREAM) => Some(SendQueue::of(&descriptor)?),
            _ => return None,
        };

        let sender = Sender::from_owned_fd_unchecked(descriptor).ok()?;
        let pipe = Self { sender, send_queue, is_reset: AtomicBool::new(false) };
        pipe.unread_bytes().is_ok().then_some(pipe)
    }

    /// Returns an upper limit of the bytes that the reader has not taken, also after it has closed the pipe. It is 0 if
    /// the reader has taken all. The bytes of other writers count, and so does a socket's overhead.
    pub(super) fn unread_bytes(&self) -> io::Result<u64> {
        let Some(send_queue) = &self.send_queue else { return Ok(ioctl_fionread(&self.sender)?) };
        let queued = send_queue.memory_bytes()?;

        // If the reader closes a socket with unread bytes, the kernel first sets an error and then empties the queue.
        // So this check must follow the measurement.
        let is_reset = self.events()?.contains(PollFlags::ERR) || self.is_reset.load(Ordering::Relaxed);
        Ok(if is_reset { u64::MAX } else { queued })
    }

    /// Writes at most [`ATOMIC_BYTES`], and returns their number. That is 0 if the pipe is full until the deadline.
    pub(super) async fn write(&self, bytes: &[u8], deadline: Instant) -> io::Result<usize> {
        while self.events()?.is_empty() {
            let Ok(writable) = timeout_at(deadline, self.sender.writable()).await else { return Ok(0) };
            writable?;
            // This error makes tokio forget the event, and wait for the next one.
            let _forgotten = self.sender.try_io(|| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
        }

        match retry_on_intr(|| rustix::io::write(&self.sender, bytes)) {
            Err(Errno::CONNRESET) => {
                self.is_reset.store(true, Ordering::Relaxed);
                Err(io::ErrorKind::BrokenPipe.into())
            }
            written => Ok(written?),
        }
    }

    /// Polls the pipe for writability without waiting. The result is empty if a write would block. It is not empty if
    /// the reader has closed the pipe, because a write then fails instead.
    fn events(&self) -> io::Result<PollFlags> {
        let mut polled = [PollFd::new(&self.sender, PollFlags::OUT)];
        retry_on_intr(|| poll(&mut polled, Some(&Timespec { tv_sec: 0, tv_nsec: 0 })))?;
        Ok(polled[0].revents())
    }
}
