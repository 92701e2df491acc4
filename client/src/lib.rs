//! Producer, consumer and admin client for any cluster that speaks the Kafka protocol.
//!
//! Connect a [`Client`] once and clone it freely. [`Client::producer`], [`Client::consumer`],
//! [`Client::share_consumer`] and [`Client::admin`] create the rest. No call blocks a thread, and dropping a value does
//! no I/O, except that a dropped [`Transaction`] starts a task that aborts it.
//!
//! [`ConsumerBuilder::work`] and [`ShareConsumerBuilder::work`] handle many records at once. The cargo features `json`,
//! `protobuf` and `registry` add values of your own types, and `opentelemetry` passes traces through records.
//!
//! By default, keys get other partitions than from librdkafka: see [`Partitioner`].

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod admin;
mod backoff;
mod blocking;
mod bootstrap;
mod buffers;
pub mod cluster;
mod connection;
pub mod consumer;
mod coordinator;
mod denial;
mod error;
#[cfg(test)]
mod fake_broker;
mod fetched;
pub mod group;
mod handler;
pub mod hooks;
#[doc(hidden)]
pub mod internal;
mod probe;
pub mod producer;
mod property;
pub mod queue;
mod read_options;
mod record;
#[cfg(feature = "registry")]
pub mod registry;
mod sasl;
mod share;
mod stall;
mod statistics;
mod suggestion;
mod supervision;
#[cfg(test)]
mod test_records;
mod tls;
mod topic_partition;
#[cfg(any(test, feature = "opentelemetry"))]
mod trace;
#[cfg(any(feature = "json", feature = "protobuf"))]
mod typed;

pub use bootstrap::bootstrap_addresses;
pub use cluster::{Broker, BrokerCheck, Client, ClientBuilder, Metadata, Partition, Topic};
pub use consumer::{
    Consumer, ConsumerBatch, ConsumerBuilder, ConsumerRecordRef, Isolation, PartitionPosition, StartFrom,
};
pub use error::{Error, Kind, Result};
pub use group::{Assignor, Commit, GroupProtocol, OffsetAndMetadata, TopicPartition};
pub use handler::WorkError;
pub use highwater_protocol::error_code::ErrorCode;
pub use highwater_protocol::records::compression::Compression;
pub use highwater_protocol::records::record::Header;
pub use hooks::Hooks;
pub use producer::{
    Acks, Delivery, Partitioner, Producer, ProducerBuilder, Transaction, TransactionalProducer,
    TransactionalProducerBuilder, TryEnqueue, Unacknowledged,
};
pub use record::{ConsumerRecord, Record, RecordMeta, RecordRef};
pub use sasl::{Mechanism, Sasl, ScramMechanism};
pub use share::{AcquireMode, ShareConsumer, ShareConsumerBuilder, ShareRecord};
pub use statistics::{Counters, Statistics};
pub use supervision::{RunningCall, WorkerHandle, WorkerStatus};
pub use tls::Tls;
#[cfg(any(feature = "json", feature = "protobuf"))]
pub use typed::DecodeError;

/// Compiles the examples of the manual.
#[cfg(all(doctest, feature = "json"))]
#[doc = include_str!("../../docs/build/client.md")]
#[doc = include_str!("../../docs/build/client-producer.md")]
#[doc = include_str!("../../docs/build/client-consumer.md")]
#[doc = include_str!("../../docs/build/client-workers.md")]
#[doc = include_str!("../../docs/build/queues.md")]
#[cfg_attr(feature = "registry", doc = include_str!("../../docs/build/client-schemas.md"))]
mod guide {}
