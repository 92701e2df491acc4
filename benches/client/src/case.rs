//! The rows of the table, and the settings and records that both clients get.

use std::fmt::{self, Write};
use std::sync::LazyLock;

use highwater_protocol::records::compression::Compression;

pub const TOPIC: &str = "orders";
pub const GROUP: &str = "billing";
pub const BATCH_BYTES: usize = 256 << 10;
/// Memory for records that wait, in producers and in consumers.
pub const BUFFER_BYTES: usize = 64 << 20;

/// Properties that have the same name in both clients.
pub const PRODUCER: [(&str, &str); 5] = [
    ("acks", "all"),
    ("enable.idempotence", "true"),
    ("linger.ms", "5"),
    ("batch.size", "262144"),
    ("max.in.flight.requests.per.connection", "5"),
];
pub const CONSUMER: [(&str, &str); 4] = [
    ("auto.offset.reset", "earliest"),
    ("fetch.min.bytes", "1"),
    ("fetch.max.bytes", "52428800"),
    ("max.partition.fetch.bytes", "1048576"),
];

/// One MiB of JSON, which lz4 compresses to about a third.
static TEXT: LazyLock<String> = LazyLock::new(|| {
    let (mut text, mut random) = (String::new(), 1u64);
    while text.len() < 1 << 20 {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let (order, customer, cents) = (random >> 34, (random >> 20) % 50_000, (random >> 10) % 100_000);
        let state = ["created", "paid", "shipped", "returned"][(random >> 62) as usize];
        write!(
            text,
            r#"{{"order":{order},"customer":"c-{customer}","state":"{state}","cents":{cents},"currency":"EUR"}}"#
        )
        .expect("a string takes any text");
    }
    text
});

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Produce,
    Consume,
    Group,
}

#[derive(Clone, Copy)]
pub struct Case {
    pub role: Role,
    pub value_bytes: usize,
    pub compression: Compression,
    pub partitions: i32,
}

impl Case {
    pub fn all() -> impl Iterator<Item = Self> {
        let mut cases = Vec::new();
        for role in [Role::Produce, Role::Consume, Role::Group] {
            for value_bytes in [10, 100, 1 << 10, 10 << 10] {
                for compression in [Compression::None, Compression::Lz4] {
                    cases.extend([1, 100].map(|partitions| Self { role, value_bytes, compression, partitions }));
                }
            }
        }
        let is_typical = |case: &Self| case.partitions == 100 && (100..=1024).contains(&case.value_bytes);
        cases.into_iter().filter(move |case| case.role != Role::Group || is_typical(case))
    }

    /// Returns partition and value of records without end. They go to the partitions in turn, as keys would send them.
    pub fn records(self) -> impl Iterator<Item = (i32, &'static [u8])> {
        // The number of values has no factor in common with 100, or a partition would get the same few again and again.
        let text = TEXT.as_bytes();
        let count = (1..=text.len() / self.value_bytes).rev().find(|count| count % 2 != 0 && count % 5 != 0);
        (0..self.partitions).cycle().zip(text.chunks_exact(self.value_bytes).take(count.unwrap_or(1)).cycle())
    }
}

impl fmt::Display for Case {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = match self.role {
            Role::Produce => "produce",
            Role::Consume => "consume",
            Role::Group => "group",
        };
        let size = match self.value_bytes {
            bytes @ ..1024 => format!("{bytes} B"),
            bytes => format!("{} KiB", bytes >> 10),
        };
        let plural = if self.partitions == 1 { "" } else { "s" };
        write!(out, "{role} {size}, {}, {} partition{plural}", self.compression.name(), self.partitions)
    }
}
