//! A file that an argument names, or standard input. A regular one can be read several times.

use std::fs::File;
use std::io::{BufRead, BufReader, Cursor, ErrorKind, Read, Result, Seek, SeekFrom};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_text::encoding::{self, Origin};

use super::{container, text};
use crate::failure::Failure;
use crate::progress::Progress;

const BUFFER_BYTES: usize = 64 << 10;
/// The number of bytes at the start of a pipe from which its encoding is detected.
const PIPE_HEAD_BYTES: u64 = 1 << 20;

pub(crate) struct InputFile {
    pub(crate) name: Arc<str>,
    /// The path of the file, or `None` for standard input.
    path: Option<PathBuf>,
    /// The position at which reading starts, or `None` if this is not a regular file. It can be above 0 if another
    /// program has read a part of standard input.
    start: Option<u64>,
    /// The size of a regular file from the start position on, before any decompression.
    pub(crate) bytes: Option<u64>,
    /// The progress indicator that counts the bytes read after each subsequent `open`.
    pub(crate) progress: Progress,
}

/// A file whose bytes are counted as they are read.
struct CountedFile(File, Progress);

impl InputFile {
    /// Looks up an input file, where `-` is standard input. It does not open the file, because opening a named pipe
    /// would block until it has a writer.
    pub(crate) fn find(path: &Path) -> std::result::Result<Self, Failure> {
        if path.as_os_str() == "-" {
            let mut stdin = standard_input()?;
            let metadata = stdin.metadata()?;
            let start = if metadata.is_file() { Some(stdin.stream_position()?) } else { None };
            let bytes = start.map(|start| metadata.len().saturating_sub(start));
            return Ok(Self { name: "stdin".into(), path: None, start, bytes, progress: Progress::default() });
        }
        let name = path.display().to_string().into();
        let file = Self { name, path: Some(path.to_owned()), start: None, bytes: None, progress: Progress::default() };
        let metadata = path.metadata().map_err(|error| file.failure(&error))?;
        if metadata.is_dir() {
            return Err(file.failure(&ErrorKind::IsADirectory.into()));
        }
        Ok(Self { start: metadata.is_file().then_some(0), bytes: metadata.is_file().then_some(metadata.len()), ..file })
    }

    pub(crate) fn is_regular(&self) -> bool {
        self.start.is_some()
    }

    /// Opens the file at its start. With `is_text`, the content is decompressed, and decoded according to its
    /// byte-order mark.
    pub(super) fn open(&self, is_text: bool) -> Result<Box<dyn BufRead>> {
        let mut file = self.path.as_ref().map_or_else(standard_input, File::open)?;
        if let Some(start) = self.start {
            file.seek(SeekFrom::Start(start))?;
        }
        let source = Box::new(BufReader::with_capacity(BUFFER_BYTES, CountedFile(file, self.progress.clone())));
        if is_text { container::unpacked(source).and_then(text::without_mark) } else { Ok(source) }
    }

    /// Opens text as UTF-8. Without a byte-order mark, its encoding is detected and reported.
    pub(super) fn open_in_any_encoding(&self) -> Result<Box<dyn BufRead>> {
        let mut source = self.open(true)?;
        let sample;
        if self.is_regular() {
            sample = text::sample(source)?;
            source = self.open(true)?;
        } else {
            let mut head = Vec::new();
            source.by_ref().take(PIPE_HEAD_BYTES).read_to_end(&mut head)?;
            // Complete the last line, so that the sample does not end within a character.
            source.by_ref().take(PIPE_HEAD_BYTES).read_until(b'\n', &mut head)?;
            sample = text::sample(&head[..])?;
            source = Box::new(Cursor::new(head).chain(source));
        }

        let detected = encoding::detect(&sample, Origin::Western);
        encoding::report(Path::new(&*self.name), detected);
        Ok(encoding::decoded(source, detected))
    }

    pub(super) fn failure(&self, error: &std::io::Error) -> Failure {
        let text = format!("{}: {error}", self.name);
        if error.kind() == ErrorKind::NotFound { Failure::NotFound(text) } else { Failure::Error(text) }
    }
}

impl Read for CountedFile {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let count = self.0.read(buffer)?;
        self.1.add_bytes(count as u64);
        Ok(count)
    }
}

fn standard_input() -> Result<File> {
    std::io::stdin().as_fd().try_clone_to_owned().map(File::from)
}
