//! librdkafka in its fastest form: `BaseProducer` with a callback and `BaseConsumer`, without futures or copies of Rust's.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::producer::{BaseProducer, BaseRecord, DeliveryResult, Producer, ProducerContext};
use rdkafka::{ClientConfig, ClientContext, Message, Offset, TopicPartitionList};

use crate::Result;
use crate::case::{BUFFER_BYTES, CONSUMER, Case, GROUP, PRODUCER, Role, TOPIC};
use crate::meter::{Figures, Meter, Reading, STEP};

struct Acknowledged(AtomicU64);

impl ClientContext for Acknowledged {}

impl ProducerContext for Acknowledged {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        assert!(result.is_ok(), "a record failed");
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

pub fn run(case: Case, address: &str, meter: Meter) -> Result<Figures> {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", address).set("socket.nagle.disable", "true");
    if case.role == Role::Produce { produce(case, config, meter) } else { consume(case, config, meter) }
}

fn produce(case: Case, mut config: ClientConfig, mut meter: Meter) -> Result<Figures> {
    config.extend(PRODUCER.map(|(key, value)| (key.to_owned(), value.to_owned())));
    config.set("compression.type", case.compression.name());
    // Bytes limit a batch, as in our client. Our buffer counts 48 bytes more for each record.
    config.set("batch.num.messages", "1000000");
    config.set("queue.buffering.max.messages", (BUFFER_BYTES / (case.value_bytes + 48)).to_string());
    let producer: BaseProducer<Acknowledged> = config.create_with_context(Acknowledged(AtomicU64::new(0)))?;
    let acknowledged = || producer.context().0.load(Ordering::Relaxed);
    let mut records = case.records();
    loop {
        for (partition, value) in records.by_ref().take(STEP) {
            let mut record = BaseRecord::<(), _>::to(TOPIC).partition(partition).payload(value);
            while let Err((error, again)) = producer.send(record) {
                if error != KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull) {
                    return Err(error.into());
                }
                // A poll with a timeout spins during its last millisecond, which would count as processor time.
                let before = acknowledged();
                producer.poll(Duration::ZERO);
                if acknowledged() == before {
                    std::thread::sleep(Duration::from_micros(500));
                }
                record = again;
            }
        }
        // Each poll handles the acknowledgements of one batch.
        let mut before = u64::MAX;
        while std::mem::replace(&mut before, acknowledged()) != before {
            producer.poll(Duration::ZERO);
        }
        if let Some(figures) = meter.check(acknowledged()) {
            // Dropping it would wait for the remaining records.
            std::mem::forget(producer);
            return Ok(figures);
        }
    }
}

fn consume(case: Case, mut config: ClientConfig, mut meter: Meter) -> Result<Figures> {
    config.extend(CONSUMER.map(|(key, value)| (key.to_owned(), value.to_owned())));
    config.set("group.id", GROUP).set("enable.auto.commit", (case.role == Role::Group).to_string());
    config.set("enable.auto.offset.store", (case.role == Role::Group).to_string());
    config
        .set("isolation.level", "read_uncommitted")
        .set("queued.max.messages.kbytes", (BUFFER_BYTES >> 10).to_string());
    // Our client always checks CRCs. With its default, librdkafka pauses for a second whenever its buffer is full.
    config.set("check.crcs", "true").set("fetch.queue.backoff.ms", "1");
    let consumer: BaseConsumer = config.create()?;
    if case.role == Role::Group {
        consumer.subscribe(&[TOPIC])?;
    } else {
        let mut partitions = TopicPartitionList::new();
        (0..case.partitions).try_for_each(|one| partitions.add_partition_offset(TOPIC, one, Offset::Offset(0)))?;
        consumer.assign(&partitions)?;
    }
    let mut reading = Reading::new(case);
    loop {
        for _ in 0..STEP {
            // A rebalance also ends a poll.
            let record = (0..4).find_map(|_| consumer.poll(Duration::from_secs(5))).ok_or("no record arrives")??;
            reading.add(record.partition(), record.offset(), record.payload());
        }
        if let Some(figures) = meter.check(reading.records) {
            std::mem::forget(consumer);
            return Ok(figures);
        }
    }
}
