//! Writes the records of a group member to standard output, and finds out which of them the next program has taken.
//!
//! A pipe holds 64 KiB, which may be thousands of records. If the member committed or accepted them when it wrote them,
//! they would be lost with a program that fails before it reads them. So a record counts as taken once its last byte
//! has left the pipe. Any other output cannot be measured, and takes a record when it is written.
//!
//! Each write to a pipe ends at the end of a record, unless the record is too large for that. So the command can end
//! between two writes without leaving half a record behind.

use std::collections::VecDeque;
use std::time::Duration;

use highwater_client::ConsumerRecord;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

use super::pipe::{ATOMIC_BYTES, Pipe};
use super::stop::Stop;
use super::{POLL_INTERVAL, Printer};
use crate::failure::Failure;
use crate::output;

/// The initial interval for polling whether the pipe was read, which no event signals. The interval doubles after each
/// check.
const FIRST_PAUSE: Duration = Duration::from_micros(50);
/// The shortest pause that tokio's timers can measure.
const TIMER_RESOLUTION: Duration = Duration::from_millis(1);

/// Standard output, with a receipt of type `T` for each record that the next program has not taken yet.
///
/// Positions count the bytes since the start. The pipe and one poll limit the number of receipts.
pub(super) struct Outlet<T> {
    pipe: Option<Pipe>,
    /// Without a pipe: the running write, and its length.
    writing: Option<(JoinHandle<Result<(), Failure>>, usize)>,
    /// The output bytes from position `buffer_start` on. The buffer is cleared when all of them are written.
    buffer: Vec<u8>,
    buffer_start: u64,
    /// The position after the last written byte.
    written: u64,
    /// Whether the last write ended inside a record.
    is_inside_record: bool,
    /// Each receipt, with the position after its record.
    receipts: VecDeque<(u64, T)>,
    pause: Duration,
    /// Whether a write has failed. Nothing may be written after the bytes that are missing.
    has_failed: bool,
}

impl<T> Outlet<T> {
    pub(super) fn new() -> Self {
        Self {
            pipe: Pipe::of_stdout(),
            writing: None,
            buffer: Vec::new(),
            buffer_start: 0,
            written: 0,
            is_inside_record: false,
            receipts: VecDeque::new(),
            pause: FIRST_PAUSE,
            has_failed: false,
        }
    }

    /// Formats a record into the output buffer, and keeps its receipt. If formatting fails, no part of the record is
    /// written.
    pub(super) async fn print(
        &mut self,
        printer: &mut Printer,
        record: ConsumerRecord,
        receipt: T,
    ) -> Result<(), Failure> {
        let length = self.buffer.len();
        if let Err(failure) = printer.print(record, &mut self.buffer).await {
            self.buffer.truncate(length);
            return Err(failure);
        }
        self.receipts.push_back((self.buffer_start + self.buffer.len() as u64, receipt));
        self.pause = FIRST_PAUSE;
        Ok(())
    }

    /// Whether all records are written. Some may still be in the pipe.
    pub(super) fn is_written(&self) -> bool {
        self.buffer.is_empty() && self.writing.is_none()
    }

    /// Whether [`Outlet::taken`] has returned the receipts of all records.
    pub(super) fn is_empty(&self) -> bool {
        self.receipts.is_empty()
    }

    /// Removes and returns the receipts of the records that the next program has taken, in their order.
    pub(super) fn taken(&mut self) -> Result<Vec<T>, Failure> {
        let unread = self.pipe.as_ref().map_or(Ok(0), Pipe::unread_bytes)?;
        let position = self.written.saturating_sub(unread);
        let count = self.receipts.partition_point(|(end, _)| *end <= position);
        Ok(self.receipts.drain(..count).map(|(_, receipt)| receipt).collect())
    }

    /// Returns the receipts that [`Outlet::taken`] has not returned.
    pub(super) fn untaken(&self) -> impl Iterator<Item = &T> {
        self.receipts.iter().map(|(_, receipt)| receipt)
    }

    /// Writes records until all are written, or the output has blocked for [`POLL_INTERVAL`].
    pub(super) async fn write(&mut self) -> Result<(), Failure> {
        let result = self.write_buffer().await;
        self.has_failed |= result.is_err();
        result
    }

    /// Writes more, or gives the next program time to read. Returns within about [`POLL_INTERVAL`].
    pub(super) async fn advance(&mut self) -> Result<(), Failure> {
        if self.has_failed || output::is_closed() {
            return Err(Failure::OutputClosed);
        }
        if !self.is_written() {
            return self.write().await;
        }

        if self.pause < TIMER_RESOLUTION {
            // A fast reader empties the pipe in less time than a timer would take.
            std::thread::sleep(self.pause);
        } else {
            tokio::time::sleep(self.pause).await;
        }
        self.pause = POLL_INTERVAL.min(2 * self.pause);
        Ok(())
    }

    /// Writes the rest of a record that is partly written, which the next program might mistake for a whole one.
    pub(super) async fn close(mut self, stop: &mut Stop) {
        let record_end = self.receipts.iter().map(|(end, _)| *end).find(|end| *end > self.written);
        match record_end {
            Some(end) if self.is_inside_record => self.buffer.truncate((end - self.buffer_start) as usize),
            _ => self.buffer.clear(),
        }
        // A failure was reported before, or concerns a record that the group delivers again.
        while !self.is_written() && !stop.is_repeated() && self.advance().await.is_ok() {}
    }

    async fn write_buffer(&mut self) -> Result<(), Failure> {
        let Some(pipe) = &self.pipe else { return self.write_on_thread().await };
        let deadline = Instant::now() + POLL_INTERVAL;
        while !self.buffer.is_empty() {
            let start = (self.written - self.buffer_start) as usize;
            let end = self.buffer.len().min((self.next_write_end() - self.buffer_start) as usize);
            let count = pipe.write(&self.buffer[start..end], deadline).await?;
            if count == 0 {
                break;
            }

            self.written += count as u64;
            self.is_inside_record = self.receipts.binary_search_by_key(&self.written, |(end, _)| *end).is_err();
            if start + count == self.buffer.len() {
                self.buffer.clear();
                self.buffer_start = self.written;
            }
        }
        Ok(())
    }

    /// Returns where the next write to the pipe ends: after the last record that fits, if one does.
    fn next_write_end(&self) -> u64 {
        let limit = self.written + ATOMIC_BYTES as u64;
        let fitting = self.receipts.partition_point(|(end, _)| *end <= limit);
        match self.receipts.range(..fitting).next_back() {
            Some((end, _)) if *end > self.written => *end,
            _ => limit,
        }
    }

    /// Writes the buffer on a blocking thread, for an output that is not a pipe and may block at any time. A share
    /// group member can thus keep renewing its record locks during the write.
    async fn write_on_thread(&mut self) -> Result<(), Failure> {
        if self.writing.is_none() && !self.buffer.is_empty() {
            let bytes = std::mem::take(&mut self.buffer);
            let length = bytes.len();
            self.buffer_start += length as u64;
            self.writing = Some((tokio::task::spawn_blocking(move || output::write(&bytes)), length));
        }

        let Some((task, length)) = &mut self.writing else { return Ok(()) };
        let length = *length as u64;
        let Ok(joined) = timeout(POLL_INTERVAL, task).await else { return Ok(()) };
        self.writing = None;
        joined.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))?;
        self.written += length;
        Ok(())
    }
}
