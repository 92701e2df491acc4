//! Writes to standard error and standard output on threads of their own, so that a reader who stops cannot stop the node.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::OnceLock;

use parking_lot::{Condvar, Mutex};
use tracing::Metadata;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::writer::EitherWriter;

use super::limits::{LINE_FLUSH_WAIT, QUEUED_LINE_BYTES};

/// Standard error, which has the log.
pub static STDERR: LineOutput = LineOutput::new(|line| io::stderr().write_all(line));
/// Standard output.
pub static STDOUT: LineOutput = LineOutput::new(|line| io::stdout().write_all(line));

/// An output stream behind a bounded queue. Lines that do not fit into the queue are dropped and counted.
pub struct LineOutput {
    write_line: fn(&[u8]) -> io::Result<()>,
    has_thread: OnceLock<bool>,
    queue: Mutex<LineQueue>,
    filled: Condvar,
    emptied: Condvar,
}

struct LineQueue {
    lines: VecDeque<Vec<u8>>,
    /// Total size of the queued lines and of the line that is being written.
    bytes: usize,
    lost: u64,
}

/// Sends the log through [`STDERR`]. The audit log has its own thread and queue, so its lines wait for the reader instead.
pub struct LogWriter;

impl LineOutput {
    const fn new(write_line: fn(&[u8]) -> io::Result<()>) -> Self {
        let queue = Mutex::new(LineQueue { lines: VecDeque::new(), bytes: 0, lost: 0 });
        Self { write_line, has_thread: OnceLock::new(), queue, filled: Condvar::new(), emptied: Condvar::new() }
    }

    /// Queues text that ends with a line break.
    pub fn print(&'static self, text: impl Into<Vec<u8>>) {
        let line = text.into();
        if !self.start_thread() {
            // A process without threads is about to end, and this line may say why.
            drop((self.write_line)(&line));
            return;
        }

        let mut queue = self.queue.lock();
        if queue.bytes >= QUEUED_LINE_BYTES {
            queue.lost += 1;
            return;
        }
        queue.bytes += line.len();
        queue.lines.push_back(line);
        self.filled.notify_one();
    }

    /// Waits, for a limited time, until all queued lines are written.
    pub fn drain(&self) {
        self.emptied.wait_while_for(&mut self.queue.lock(), |queue| queue.bytes > 0, LINE_FLUSH_WAIT);
    }

    /// Returns the number of lines that did not fit into the queue, or could not be written.
    pub fn lost_lines(&self) -> u64 {
        self.queue.lock().lost
    }

    /// Starts the writer thread unless it exists, and returns whether it runs.
    fn start_thread(&'static self) -> bool {
        let spawn = || std::thread::Builder::new().name("log".to_owned()).spawn(move || self.write_lines()).is_ok();
        *self.has_thread.get_or_init(spawn)
    }

    fn write_lines(&self) {
        let mut reported_lost = 0;
        loop {
            let line = self.next_line();
            let is_written = (self.write_line)(&line).is_ok();

            let mut queue = self.queue.lock();
            queue.bytes -= line.len();
            queue.lost += u64::from(!is_written);
            if queue.bytes > 0 {
                continue;
            }
            let lost = queue.lost;
            drop(queue);

            if is_written && lost > reported_lost {
                tracing::warn!(
                    lines = lost - reported_lost,
                    "lost log lines, because standard error did not take them"
                );
                reported_lost = lost;
            }
            self.emptied.notify_all();
        }
    }

    fn next_line(&self) -> Vec<u8> {
        let mut queue = self.queue.lock();
        self.filled.wait_while(&mut queue, |queue| queue.lines.is_empty());
        queue.lines.pop_front().expect("the wait ends with a line")
    }
}

/// Queues the bytes of each `write` as one line, which relies on the log writing each line with a single call.
impl Write for &'static LineOutput {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.print(line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<'a> MakeWriter<'a> for LogWriter {
    type Writer = EitherWriter<&'static LineOutput, io::Stderr>;

    fn make_writer(&'a self) -> Self::Writer {
        EitherWriter::A(&STDERR)
    }

    fn make_writer_for(&'a self, line: &Metadata<'_>) -> Self::Writer {
        if line.target() == "audit" { EitherWriter::B(io::stderr()) } else { self.make_writer() }
    }
}
