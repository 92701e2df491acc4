//! Decompresses zstd frames straight from the bytes of their batch.
//!
//! Creating a context takes longer than decompressing a small batch, so the process keeps a few. A frame may announce a
//! window of 128 MiB, which takes memory only as the output fills it. So the window is reserved step by step.

use std::io::Read;
use std::sync::{Mutex, MutexGuard, PoisonError};

use zstd::zstd_safe::{self, DCtx, DParameter, InBuffer, OutBuffer, ResetDirective};

use super::batch::RecordsError;
use super::memory::{ReservedMemory, UNRESERVED_BYTES, reserve};

/// Largest window that a frame may use, as a power of two. Java has the same limit.
const MAX_WINDOW_LOG: u32 = 27;
/// The magic bytes of a zstd frame.
const MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
/// The flag of a frame whose window is as large as its content.
const SINGLE_SEGMENT: u8 = 0x20;
/// How much of a window is reserved at a time. The part that is filled counts as used memory instead.
const WINDOW_STEP_BYTES: usize = 2 * UNRESERVED_BYTES;
/// How many idle zstd contexts the process keeps.
const IDLE_CONTEXTS: usize = 4;
/// The largest context that is kept. The window of zstd's default level has 2 MiB.
const IDLE_CONTEXT_BYTES: usize = 3 << 20;

static IDLE: Mutex<Vec<DCtx<'static>>> = Mutex::new(Vec::new());

/// A streaming zstd decompressor. When it is dropped, even in the middle of a frame, its zstd context is kept for reuse
/// by another reader.
pub(super) struct ZstdReader<'a> {
    frames: &'a [u8],
    input: InBuffer<'a>,
    /// The zstd decompression context. It is `None` only while the reader is being dropped.
    context: Option<DCtx<'static>>,
    is_between_frames: bool,
    output_bytes: usize,
    /// The largest window size of the frames. It is computed only once the output is long enough to need a memory
    /// reservation.
    window_bytes: Option<usize>,
    /// The output may reach this length before the window needs more memory.
    reserved_until: usize,
    memory: ReservedMemory,
}

impl<'a> ZstdReader<'a> {
    pub(super) fn new(frames: &'a [u8]) -> Result<Self, RecordsError> {
        let idle = idle_contexts().pop();
        let no_context = || RecordsError::NoMemory("cannot create a zstd context".to_owned());
        let mut context = idle.or_else(DCtx::try_create).ok_or_else(no_context)?;
        context.reset(ResetDirective::SessionOnly).map_err(failed)?;
        context.set_parameter(DParameter::WindowLogMax(MAX_WINDOW_LOG)).map_err(failed)?;

        Ok(Self {
            frames,
            input: InBuffer::around(frames),
            context: Some(context),
            is_between_frames: false,
            output_bytes: 0,
            window_bytes: None,
            reserved_until: UNRESERVED_BYTES,
            memory: ReservedMemory::default(),
        })
    }

    /// Decompresses more bytes into `to`, and returns their number. That is 0 only after the last frame.
    fn decompress(&mut self, to: &mut [u8]) -> Result<usize, RecordsError> {
        let context = self.context.as_mut().expect("a reader has a context until it is dropped");
        let mut output = OutBuffer::around(to);
        while output.pos() == 0 {
            let has_input = self.input.pos() < self.frames.len();
            if !has_input && self.is_between_frames {
                break;
            }

            self.is_between_frames = context.decompress_stream(&mut output, &mut self.input).map_err(failed)? == 0;
            if !has_input && !self.is_between_frames && output.pos() == 0 {
                return Err(RecordsError::Decompression("the zstd frame is incomplete".to_owned()));
            }
        }
        Ok(output.pos())
    }

    fn reserve_window(&mut self) -> Result<(), RecordsError> {
        let window_bytes = *self.window_bytes.get_or_insert_with(|| largest_window(self.frames));
        self.memory = ReservedMemory::default();
        self.memory = reserve(window_bytes.saturating_sub(self.output_bytes).min(WINDOW_STEP_BYTES))?;
        self.reserved_until = self.output_bytes.saturating_add(WINDOW_STEP_BYTES);
        Ok(())
    }
}

impl Read for ZstdReader<'_> {
    fn read(&mut self, to: &mut [u8]) -> std::io::Result<usize> {
        if to.is_empty() {
            return Ok(0);
        }
        if self.output_bytes > self.reserved_until {
            self.reserve_window().map_err(std::io::Error::other)?;
        }

        let count = self.decompress(to).map_err(std::io::Error::other)?;
        self.output_bytes += count;
        Ok(count)
    }
}

impl Drop for ZstdReader<'_> {
    fn drop(&mut self) {
        let context = self.context.take().filter(|context| context.sizeof() <= IDLE_CONTEXT_BYTES);
        let mut idle = idle_contexts();
        if idle.len() < IDLE_CONTEXTS {
            idle.extend(context);
        }
    }
}

/// Returns the size of the largest window of the frames.
pub(super) fn largest_window(mut frames: &[u8]) -> usize {
    let mut largest = 0;
    while let Ok(length @ 1..) = zstd_safe::find_frame_compressed_size(frames) {
        largest = largest.max(frame_window(frames));
        frames = frames.get(length..).unwrap_or_default();
    }
    // A decoder also reads the beginning of a damaged frame.
    largest.max(frame_window(frames))
}

fn frame_window(frame: &[u8]) -> usize {
    let Some([flags, window, ..]) = frame.strip_prefix(&MAGIC) else { return 0 };
    let mut bytes = zstd_safe::get_frame_content_size(frame).ok().flatten().unwrap_or(u64::MAX);
    if flags & SINGLE_SEGMENT == 0 {
        // Five bits give a power of two from 1 KiB on, and three bits add eighths of it.
        let base = 1024u64 << (window >> 3);
        bytes = bytes.min(base + base / 8 * u64::from(window & 7));
    }
    usize::try_from(bytes.min(1 << MAX_WINDOW_LOG)).unwrap_or(usize::MAX)
}

fn idle_contexts() -> MutexGuard<'static, Vec<DCtx<'static>>> {
    IDLE.lock().unwrap_or_else(PoisonError::into_inner)
}

fn failed(code: zstd_safe::ErrorCode) -> RecordsError {
    RecordsError::Decompression(zstd_safe::get_error_name(code).to_owned())
}
