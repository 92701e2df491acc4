//! Records as the application sees them.

use bytes::Bytes;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Header, Record as Decoded};

/// A record to send.
///
/// ```
/// # use highwater_client::Record;
/// let record = Record::new("orders").key("42").value("paid").header("source", "web");
/// let replayed = Record::new("orders").value("paid").partition(3).timestamp(1_767_225_600_000).null_header("replay");
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[must_use]
pub struct Record {
    pub(crate) topic: String,
    pub(crate) partition: Option<i32>,
    pub(crate) timestamp: Option<i64>,
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
    pub(crate) headers: Vec<Header>,
}

impl Record {
    /// Creates a record without a key and with a null value.
    pub fn new(topic: impl Into<String>) -> Self {
        Self { topic: topic.into(), ..Self::default() }
    }

    /// Sets the key.
    pub fn key(mut self, key: impl Into<Bytes>) -> Self {
        self.key = Some(key.into());
        self
    }

    /// Sets the value.
    pub fn value(mut self, value: impl Into<Bytes>) -> Self {
        self.value = Some(value.into());
        self
    }

    /// Adds a header.
    pub fn header(mut self, key: impl Into<Bytes>, value: impl Into<Bytes>) -> Self {
        self.headers.push(Header { key: key.into(), value: Some(value.into()) });
        self
    }

    /// Adds a header with a null value.
    pub fn null_header(mut self, key: impl Into<Bytes>) -> Self {
        self.headers.push(Header { key: key.into(), value: None });
        self
    }

    /// Sets the partition. By default the partitioner chooses it.
    pub fn partition(mut self, partition: i32) -> Self {
        self.partition = Some(partition);
        self
    }

    /// Sets the timestamp, in milliseconds since the Unix epoch. The default is the current time.
    pub fn timestamp(mut self, timestamp: i64) -> Self {
        self.timestamp = Some(timestamp);
        self
    }

    /// Sets the timestamp, unless the record has one.
    pub fn default_timestamp(mut self, timestamp: i64) -> Self {
        self.timestamp.get_or_insert(timestamp);
        self
    }

    pub(crate) fn borrowed(&self) -> RecordRef<'_> {
        RecordRef {
            topic: &self.topic,
            partition: self.partition,
            timestamp: self.timestamp,
            key: self.key.as_deref(),
            value: self.value.as_deref(),
            headers: &self.headers,
        }
    }
}

/// A record to send that borrows its bytes, so that it allocates nothing.
/// [`Producer::enqueue_ref`](crate::Producer::enqueue_ref) sends it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[must_use]
pub struct RecordRef<'a> {
    pub(crate) topic: &'a str,
    pub(crate) partition: Option<i32>,
    pub(crate) timestamp: Option<i64>,
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    pub(crate) headers: &'a [Header],
}

impl<'a> RecordRef<'a> {
    /// Creates a record without a key and with a null value.
    #[inline]
    pub fn new(topic: &'a str) -> Self {
        Self { topic, partition: None, timestamp: None, key: None, value: None, headers: &[] }
    }

    /// Sets the key.
    pub fn key(self, key: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        Self { key: Some(key.as_ref()), ..self }
    }

    /// Sets the value.
    pub fn value(self, value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        Self { value: Some(value.as_ref()), ..self }
    }

    /// Sets all headers.
    pub fn headers(self, headers: &'a [Header]) -> Self {
        Self { headers, ..self }
    }

    /// Sets the partition. By default the partitioner chooses it.
    pub fn partition(self, partition: i32) -> Self {
        Self { partition: Some(partition), ..self }
    }

    /// Sets the timestamp, in milliseconds since the Unix epoch. The default is the current time.
    pub fn timestamp(self, timestamp: i64) -> Self {
        Self { timestamp: Some(timestamp), ..self }
    }

    /// Borrows key, value and headers of a record from a batch.
    pub(crate) fn from_decoded(record: &'a Decoded) -> Self {
        Self { key: record.key.as_deref(), value: record.value.as_deref(), headers: &record.headers, ..Self::default() }
    }

    /// Returns an upper limit of the record's size in a batch, before compression.
    pub(crate) fn size(&self) -> usize {
        /// Largest size of a record's lengths, deltas and attributes, and of a header's lengths.
        const OVERHEAD: usize = 48;
        let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
        let headers = self.headers.iter().map(|header| header.key.len() + length(header.value.as_deref()) + OVERHEAD);
        headers.sum::<usize>() + length(self.key) + length(self.value) + OVERHEAD
    }
}

/// Where a record was written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordMeta {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset; -1 if the producer does not wait for acknowledgements.
    pub offset: i64,
    /// The timestamp; the broker's if the topic uses `LogAppendTime`.
    pub timestamp: i64,
}

/// A record read from a topic. It shares memory with the response that contained it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerRecord {
    /// The topic.
    pub topic: std::sync::Arc<str>,
    /// The partition.
    pub partition: i32,
    /// The epoch of the leader that wrote the record.
    pub leader_epoch: i32,
    /// The offset.
    pub offset: i64,
    /// The timestamp, in milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// Whether the broker set the timestamp when it appended the record.
    pub is_log_append_time: bool,
    /// The compression of the record's batch.
    pub compression: Compression,
    /// The key, if it is not null.
    pub key: Option<Bytes>,
    /// The value; `None` (null) marks the key as deleted.
    pub value: Option<Bytes>,
    /// The headers in their original order, including duplicates.
    pub headers: Vec<Header>,
}

impl ConsumerRecord {
    /// Returns the value of the last header with this key; `None` if there is none, or if its value is null.
    pub fn header(&self, key: impl AsRef<[u8]>) -> Option<&[u8]> {
        self.header_values(key).next_back()?
    }

    /// Returns the values of all headers with this key, in their original order. `None` is a null value.
    pub fn header_values(&self, key: impl AsRef<[u8]>) -> impl DoubleEndedIterator<Item = Option<&[u8]>> {
        self.headers.iter().filter(move |header| header.key == key.as_ref()).map(|header| header.value.as_deref())
    }
}
