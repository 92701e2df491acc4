//! The four codecs of Kafka's clients. Decompression has a size limit and can run block by block.

use std::io::{Read, Write};

use bytes::{Bytes, BytesMut};

use super::batch::{BatchHeader, HEADER_BYTES, RecordsError};
use super::gzip::GzipReader;
use super::lz4::{self, Lz4Reader};
use super::memory::{self, ReservedMemory, UNRESERVED_BYTES, reserve};
use super::snappy::LongBlock;
use super::zstd_reader::{ZstdReader, largest_window};

/// The magic bytes of xerial's snappy format, which Java and other clients write around the blocks.
const XERIAL: [u8; 8] = [0x82, b'S', b'N', b'A', b'P', b'P', b'Y', 0];
/// Size of the xerial header: the magic bytes and two version numbers.
const XERIAL_HEADER: usize = 16;
/// Largest decompressed size per snappy byte: an element of three bytes copies 64.
const SNAPPY_RATIO: usize = 22;
/// Size of a decompressed snappy block.
const SNAPPY_BLOCK: usize = 32 * 1024;
/// A snappy block that decompresses to more than this many bytes is read piece by piece, which is slower but needs less
/// memory.
const LONG_SNAPPY_BLOCK: usize = 1 << 20;
/// From this level on, zstd's default window needs gigabytes of memory, so it is limited to 8 MiB (a power of two),
/// which every client can read.
const ZSTD_LARGE_WINDOW_LEVEL: i32 = 20;
const ZSTD_WRITE_WINDOW_LOG: u32 = 23;
const INFLATE_STEP: usize = 16 * 1024;

/// Returns an empty buffer with at least this capacity. A caller that has a pool of buffers takes it from there.
pub type Allocator<'a> = dyn FnMut(usize) -> BytesMut + 'a;

/// The compression codec of a batch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum Compression {
    /// No compression.
    #[default]
    None,
    /// Gzip.
    Gzip,
    /// Snappy, raw or in xerial's format.
    Snappy,
    /// LZ4 frames.
    Lz4,
    /// Zstandard.
    Zstd,
}

impl Compression {
    /// All codecs.
    pub const ALL: [Self; 5] = [Self::None, Self::Gzip, Self::Snappy, Self::Lz4, Self::Zstd];

    /// Returns the codec's number in a batch's attributes.
    pub fn number(self) -> i16 {
        match self {
            Self::None => 0,
            Self::Gzip => 1,
            Self::Snappy => 2,
            Self::Lz4 => 3,
            Self::Zstd => 4,
        }
    }

    /// Returns the codec with this number.
    pub fn from_number(number: i16) -> Option<Self> {
        Self::ALL.into_iter().find(|codec| codec.number() == number)
    }

    /// Returns the codec's name in `compression.type`.
    pub fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        }
    }

    /// Returns the codec with this name. Kafka also writes `none` as `uncompressed`.
    pub fn from_name(name: &str) -> Option<Self> {
        if name == "uncompressed" {
            return Some(Self::None);
        }
        Self::ALL.into_iter().find(|codec| codec.name() == name)
    }
}

/// Compresses bytes. `level` applies to gzip and zstd; -1 and `None` select the default.
pub fn compress(codec: Compression, level: Option<i32>, bytes: &[u8]) -> Result<Bytes, RecordsError> {
    compress_into(LimitedBuffer::new(usize::MAX, usize::MAX), codec, level, bytes, bytes.len()).map(Bytes::from)
}

/// Returns a batch with these records, compressed. Its first [`HEADER_BYTES`] are zeros, for the header to replace.
pub fn compress_after_header(
    codec: Compression,
    level: Option<i32>,
    records: &[u8],
    allocate: &mut Allocator<'_>,
) -> Result<BytesMut, RecordsError> {
    let mut start_batch = |payload_bytes| {
        let mut batch = allocate(HEADER_BYTES + payload_bytes);
        batch.resize(HEADER_BYTES, 0);
        batch
    };
    if codec == Compression::Lz4 {
        let mut batch = start_batch(lz4::max_frame_bytes(records));
        lz4::compress(records, &mut batch);
        return Ok(batch);
    }

    let payload = compress(codec, level, records)?;
    let mut batch = start_batch(payload.len());
    batch.extend_from_slice(&payload);
    Ok(batch)
}

/// Compresses `length` bytes from a source, to at most `limit` bytes. Only the compressed result is held in memory as a
/// whole, and the memory reservation also covers one copy of it.
pub(super) fn compress_from(
    codec: Compression,
    level: Option<i32>,
    source: impl Read,
    length: usize,
    limit: usize,
) -> Result<Bytes, RecordsError> {
    let _tables = reserve(encoder_bytes(codec, level, length))?;
    compress_into(LimitedBuffer::new(limit, UNRESERVED_BYTES), codec, level, source, length).map(Bytes::from)
}

/// Estimates the memory that an encoder needs, or returns 0 if that is negligible. The size of zstd's tables depends on
/// the level.
fn encoder_bytes(codec: Compression, level: Option<i32>, length: usize) -> usize {
    let most_bytes = match (codec, level) {
        (Compression::Zstd, Some(ZSTD_LARGE_WINDOW_LEVEL..)) => 144 << 20,
        (Compression::Zstd, Some(13..)) => 96 << 20,
        (Compression::Zstd, Some(7..)) => 48 << 20,
        _ => 0,
    };
    length.saturating_mul(32).min(most_bytes)
}

fn compress_into(
    packed: LimitedBuffer,
    codec: Compression,
    level: Option<i32>,
    mut source: impl Read,
    length: usize,
) -> Result<Vec<u8>, RecordsError> {
    let packed = match codec {
        Compression::None => copy_into(&mut source, packed),
        Compression::Gzip => {
            let level = level.and_then(|level| u32::try_from(level).ok()).filter(|level| *level <= 9);
            let level = level.map_or_else(flate2::Compression::default, flate2::Compression::new);
            copy_into(&mut source, flate2::write::GzEncoder::new(packed, level)).and_then(|encoder| encoder.finish())
        }
        Compression::Snappy => compress_snappy(source, packed),
        Compression::Lz4 => lz4::compress_stream(source, length, packed),
        Compression::Zstd => {
            let level = level.filter(|level| *level != -1).unwrap_or(3);
            zstd_encoder(packed, level, length)
                .and_then(|encoder| copy_into(&mut source, encoder))
                .and_then(|encoder| encoder.finish())
        }
    };
    packed.map(|packed| packed.bytes).map_err(records_error)
}

/// Creates a zstd encoder that knows the length of its input, so that it allocates no more than that needs.
fn zstd_encoder(
    packed: LimitedBuffer,
    level: i32,
    length: usize,
) -> std::io::Result<zstd::Encoder<'static, LimitedBuffer>> {
    let mut encoder = zstd::Encoder::new(packed, level)?;
    encoder.set_pledged_src_size(u64::try_from(length).ok())?;
    if level >= ZSTD_LARGE_WINDOW_LEVEL {
        encoder.window_log(ZSTD_WRITE_WINDOW_LOG)?;
    }
    Ok(encoder)
}

/// A buffer with a size limit.
struct LimitedBuffer {
    bytes: Vec<u8>,
    limit: usize,
    /// The length up to which the buffer can grow before it needs a new memory reservation.
    reserved_bytes: usize,
    memory: ReservedMemory,
}

impl LimitedBuffer {
    fn new(limit: usize, reserved_bytes: usize) -> Self {
        Self { bytes: Vec::new(), limit, reserved_bytes, memory: ReservedMemory::default() }
    }

    /// Reserves memory for the buffer to grow to one and a half times `length`, and for a copy of its contents.
    fn reserve_for(&mut self, length: usize) -> Result<(), RecordsError> {
        self.reserved_bytes = length.saturating_add(length / 2);
        self.memory = ReservedMemory::default();
        self.memory = reserve(self.reserved_bytes.saturating_add(length / 2))?;
        Ok(())
    }
}

impl Write for LimitedBuffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let length = self.bytes.len().saturating_add(bytes.len());
        if length > self.limit {
            return Err(std::io::Error::other(RecordsError::TooLong(self.limit)));
        }
        if length > self.reserved_bytes {
            self.reserve_for(length).map_err(std::io::Error::other)?;
        }
        self.bytes.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

fn copy_into<W: Write>(source: &mut impl Read, mut to: W) -> std::io::Result<W> {
    std::io::copy(source, &mut to)?;
    Ok(to)
}

/// Returns the [`RecordsError`] inside an I/O error, or the codec's message.
pub(super) fn records_error(error: std::io::Error) -> RecordsError {
    let text = error.to_string();
    error.downcast::<RecordsError>().unwrap_or(RecordsError::Decompression(text))
}

/// Decompresses bytes, to at most `limit` bytes.
pub fn decompress(codec: Compression, bytes: &Bytes, limit: usize) -> Result<Bytes, RecordsError> {
    decompress_with(codec, bytes, limit, &mut BytesMut::with_capacity)
}

/// Decompresses bytes, to at most `limit` bytes. If the size can be estimated, the buffer comes from `allocate`.
pub fn decompress_with(
    codec: Compression,
    bytes: &Bytes,
    limit: usize,
    allocate: &mut Allocator<'_>,
) -> Result<Bytes, RecordsError> {
    if codec == Compression::None {
        return if bytes.len() > limit { Err(RecordsError::TooLarge(limit)) } else { Ok(bytes.clone()) };
    }

    let unreserved_bytes = if memory::is_limited() { UNRESERVED_BYTES } else { usize::MAX };
    if codec == Compression::Lz4
        && let Some(inflated) = lz4::decompress_at_once(bytes, limit.min(unreserved_bytes), allocate)
    {
        return Ok(inflated);
    }
    let mut inflated = Vec::new();
    if read_into(&mut inflated, Decompressor::new(codec, bytes, limit)?, unreserved_bytes)? {
        return Ok(Bytes::from(inflated));
    }

    // Only decompression tells how much to reserve.
    let length = decompressed_length(codec, bytes, limit)?;
    let memory = reserve(length)?;
    inflated = Vec::with_capacity(length);
    read_into(&mut inflated, Decompressor::new(codec, bytes, limit)?, length)?;
    Ok(memory.attach_to(inflated))
}

/// Appends decompressed bytes to `buffer` until it has more than `most_bytes`. Returns `true` if the source ended
/// before that.
fn read_into(buffer: &mut Vec<u8>, mut source: Decompressor<'_>, most_bytes: usize) -> Result<bool, RecordsError> {
    let mut step = vec![0; INFLATE_STEP];
    while buffer.len() <= most_bytes {
        match source.read(&mut step).map_err(records_error)? {
            0 => return Ok(true),
            count => buffer.extend_from_slice(step.get(..count).unwrap_or_default()),
        }
    }
    Ok(false)
}

/// Returns the zstd window size of a complete batch, or 0 for other codecs. A decoder keeps that many bytes of its
/// output in memory.
pub fn window_bytes(batch: &[u8]) -> usize {
    match BatchHeader::decode(batch).and_then(|header| header.compression()) {
        Ok(Compression::Zstd) => largest_window(batch.get(HEADER_BYTES..).unwrap_or_default()),
        _ => 0,
    }
}

/// Returns the decompressed size. Fails if it exceeds `limit`.
pub(super) fn decompressed_length(codec: Compression, bytes: &[u8], limit: usize) -> Result<usize, RecordsError> {
    let mut source = Decompressor::new(codec, bytes, limit)?;
    let length = std::io::copy(&mut source, &mut std::io::sink()).map_err(records_error)?;
    Ok(usize::try_from(length).unwrap_or(usize::MAX))
}

/// Decompresses while it is read. Fails once the output exceeds `limit` bytes.
pub(super) struct Decompressor<'a> {
    source: Source<'a>,
    left: usize,
    limit: usize,
}

/// The reader of a codec.
enum Source<'a> {
    Gzip(Box<GzipReader<'a>>),
    Lz4(Box<Lz4Reader<'a>>),
    Other(Box<dyn Read + 'a>),
}

impl<'a> Decompressor<'a> {
    pub(super) fn new(codec: Compression, bytes: &'a [u8], limit: usize) -> Result<Self, RecordsError> {
        let source = match codec {
            Compression::None => Source::Other(Box::new(bytes)),
            Compression::Gzip => Source::Gzip(Box::new(GzipReader::new(bytes))),
            Compression::Snappy => Source::Other(Box::new(SnappyReader::new(bytes, limit)?)),
            Compression::Lz4 => Source::Lz4(Box::new(Lz4Reader::new(bytes)?)),
            Compression::Zstd => Source::Other(Box::new(ZstdReader::new(bytes)?)),
        };
        Ok(Self { source, left: limit, limit })
    }

    /// After all was read, returns whether any bytes follow the first gzip member or the LZ4 frame.
    pub(super) fn has_trailing_data(&self) -> bool {
        match &self.source {
            Source::Gzip(gzip) => gzip.has_several_members(),
            Source::Lz4(lz4) => lz4.has_trailing_bytes(),
            Source::Other(_) => false,
        }
    }

    /// Returns how many bytes were read so far.
    pub(super) fn output_bytes(&self) -> usize {
        self.limit - self.left
    }

    /// Fails if this number of further bytes would exceed the limit.
    pub(super) fn check_limit_for(&self, bytes: usize) -> Result<(), RecordsError> {
        if bytes > self.left { Err(RecordsError::TooLarge(self.limit)) } else { Ok(()) }
    }
}

impl Read for Decompressor<'_> {
    fn read(&mut self, to: &mut [u8]) -> std::io::Result<usize> {
        let count = match &mut self.source {
            Source::Gzip(gzip) => gzip.read(to)?,
            Source::Lz4(lz4) => lz4.read(to)?,
            Source::Other(reader) => reader.read(to)?,
        };
        self.check_limit_for(count).map_err(std::io::Error::other)?;
        self.left -= count;
        Ok(count)
    }
}

fn compress_snappy(mut source: impl Read, mut packed: LimitedBuffer) -> std::io::Result<LimitedBuffer> {
    packed.write_all(&XERIAL)?;
    packed.write_all(&1u32.to_be_bytes())?;
    packed.write_all(&1u32.to_be_bytes())?;
    let mut encoder = snap::raw::Encoder::new();
    let mut block = Vec::with_capacity(SNAPPY_BLOCK);
    loop {
        block.clear();
        source.by_ref().take(SNAPPY_BLOCK as u64).read_to_end(&mut block)?;
        if block.is_empty() {
            return Ok(packed);
        }
        let squeezed = encoder.compress_vec(&block).map_err(std::io::Error::other)?;
        packed.write_all(&u32::try_from(squeezed.len()).unwrap_or(u32::MAX).to_be_bytes())?;
        packed.write_all(&squeezed)?;
    }
}

/// Decompresses snappy block by block: the blocks of xerial's format, or a single raw one.
struct SnappyReader<'a> {
    left: &'a [u8],
    block: Vec<u8>,
    given: usize,
    /// The streaming reader for the current block, used instead of `block` if the block is too large to decompress at
    /// once.
    long_block: Option<LongBlock<'a>>,
    limit: usize,
}

impl<'a> SnappyReader<'a> {
    fn new(bytes: &'a [u8], limit: usize) -> Result<Self, RecordsError> {
        let is_framed = bytes.starts_with(&XERIAL);
        let left = if is_framed { bytes.get(XERIAL_HEADER..).ok_or_else(truncated_frame)? } else { bytes };
        let mut source = Self { left, block: Vec::new(), given: 0, long_block: None, limit };
        if !is_framed {
            // Even an empty block has a length, so no bytes at all are an error.
            source.inflate(bytes)?;
            source.left = &[];
        }
        Ok(source)
    }

    /// Decompresses a block. Before allocating memory, checks the announced length against what the block's bytes can
    /// hold.
    fn inflate(&mut self, block: &'a [u8]) -> Result<(), RecordsError> {
        let failed = |error: snap::Error| RecordsError::Decompression(error.to_string());
        let length = snap::raw::decompress_len(block).map_err(failed)?;
        if length > self.limit {
            return Err(RecordsError::TooLarge(self.limit));
        }
        if length > block.len().saturating_mul(SNAPPY_RATIO) {
            return Err(RecordsError::Decompression(
                "a snappy block announces more bytes than it can contain".to_owned(),
            ));
        }

        self.block.clear();
        self.given = 0;
        self.long_block = None;
        if length > LONG_SNAPPY_BLOCK {
            self.long_block = Some(LongBlock::new(block, length)?);
            return Ok(());
        }
        self.block.resize(length, 0);
        snap::raw::Decoder::new().decompress(block, &mut self.block).map_err(failed)?;
        Ok(())
    }

    fn next_block(&mut self) -> Result<(), RecordsError> {
        let (length, rest) = self.left.split_first_chunk::<4>().ok_or_else(truncated_frame)?;
        let length = usize::try_from(u32::from_be_bytes(*length)).unwrap_or(usize::MAX);
        let (block, rest) = rest.split_at_checked(length).ok_or_else(truncated_frame)?;
        self.left = rest;
        self.inflate(block)
    }
}

impl Read for SnappyReader<'_> {
    fn read(&mut self, to: &mut [u8]) -> std::io::Result<usize> {
        loop {
            let count = match &mut self.long_block {
                Some(long_block) => long_block.read(to)?,
                None => {
                    let count = self.block.get(self.given..).unwrap_or_default().read(to)?;
                    self.given = self.given.saturating_add(count);
                    count
                }
            };
            if count > 0 || to.is_empty() || self.left.is_empty() {
                return Ok(count);
            }
            self.next_block().map_err(std::io::Error::other)?;
        }
    }
}

fn truncated_frame() -> RecordsError {
    RecordsError::Decompression("a snappy frame is incomplete".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Chance;

    #[test]
    fn every_codec_restores_the_input() {
        let mut chance = Chance::new(1);
        for length in [0, 1, 100, 33_000, 200_000] {
            let bytes: Vec<u8> = (0..length).map(|_| chance.below(7) as u8).collect();
            for codec in Compression::ALL {
                let packed = compress(codec, None, &bytes).expect("compresses");
                let inflated = decompress(codec, &packed, bytes.len()).expect("inflates");
                assert_eq!(inflated, bytes, "{codec:?}, {length} bytes");
            }
        }
    }

    #[test]
    fn decompression_stops_at_the_limit() {
        let zeros = vec![0; 4 << 20];
        for codec in [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd] {
            let packed = compress(codec, None, &zeros).expect("compresses");
            assert_eq!(decompress(codec, &packed, 1 << 20), Err(RecordsError::TooLarge(1 << 20)), "{codec:?}");
        }
    }

    #[test]
    fn raw_snappy_is_read_as_well() {
        let packed = snap::raw::Encoder::new().compress_vec(b"as Go writes it").expect("compresses");
        let inflated = decompress(Compression::Snappy, &Bytes::from(packed), 100).expect("inflates");
        assert_eq!(&inflated[..], b"as Go writes it");
    }

    #[test]
    fn random_bytes_never_panic() {
        let mut chance = Chance::new(2);
        for round in 0..2000 {
            let mut noise: Vec<u8> = (0..chance.below(200)).map(|_| chance.bits() as u8).collect();
            if round % 2 == 0 {
                noise.splice(0..0, XERIAL);
            }
            for codec in Compression::ALL {
                if let Ok(inflated) = decompress(codec, &Bytes::from(noise.clone()), 1000) {
                    assert!(inflated.len() <= 1000);
                }
            }
        }
    }

    /// Nine bytes of the legacy format made the reader allocate 16 MiB, and a header with linked blocks 12 MiB. No
    /// Kafka client reads either.
    #[test]
    fn unsupported_lz4_frames_are_rejected() {
        let legacy = Bytes::from_static(&[0x02, 0x21, 0x4c, 0x18, 0x5b, 0x22, 0x4d, 0, 0]);
        let info = lz4_flex::frame::FrameInfo::new().block_mode(lz4_flex::frame::BlockMode::Linked);
        let info = info.block_size(lz4_flex::frame::BlockSize::Max4MB);
        let mut encoder = lz4_flex::frame::FrameEncoder::with_frame_info(info, Vec::new());
        encoder.write_all(b"text").expect("compresses");
        let mut linked = encoder.finish().expect("compresses");
        // The flag for independent blocks.
        linked[4] &= !0x20;
        for bytes in [legacy, Bytes::from(linked)] {
            let mut refused = Ok(Bytes::new());
            let used = allocation_counter::measure(|| refused = decompress(Compression::Lz4, &bytes, 100));
            assert!(matches!(refused, Err(RecordsError::Decompression(_))), "{refused:?}");
            assert!(used.bytes_max < 1000, "{} bytes held", used.bytes_max);
        }
    }

    #[test]
    fn lz4_frames_have_independent_blocks_as_java_demands() {
        let packed = compress(Compression::Lz4, None, b"text").expect("compresses");
        assert_eq!(packed.get(4).map(|flags| flags & 0x60), Some(0x60));
    }
}
