//! The producers: one for each topic, and one with transactions across three topics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::{Client, Producer, Record, TransactionalProducer};
use highwater_protocol::random::Random;
use parking_lot::Mutex;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;
use tokio::time::{Interval, MissedTickBehavior};

use super::ledger::{Content, ID_HEADER, Id, Ledger, Outcome};
use super::topics::{PARTITIONS, Schema, Topic};

/// Each writer sends a few records, waits for their answers, and then for the rest of this time.
const PACE: Duration = Duration::from_millis(200);
const RECORDS_AT_A_TIME: usize = 4;
/// The keys that a writer uses again and again. Its other records have a key of their own, which compaction must keep.
const REPEATED_KEYS: u64 = 10;
const IN_TRANSACTIONS: [Topic; 4] = [Topic::Transactional, Topic::Transactional, Topic::Tiered, Topic::Compacted];
const UNREGISTERED: Schema = Schema { id: 999_999, numbers: 0 };

/// What the writers share with the test.
pub(super) struct Shared {
    pub(super) ledger: Mutex<Ledger>,
    pub(super) partitions: Mutex<BTreeMap<Topic, i32>>,
    pub(super) schema: Mutex<Schema>,
    is_stopping: AtomicBool,
}

pub(super) struct Writers {
    pub(super) shared: Arc<Shared>,
    tasks: Vec<JoinHandle<()>>,
}

struct Writer {
    shared: Arc<Shared>,
    random: Random,
    pace: Interval,
}

impl Writers {
    pub(super) fn start(runtime: &Runtime, client: &Client, schema: Schema, random: &mut Random) -> Self {
        let shared = Arc::new(Shared {
            ledger: Mutex::default(),
            partitions: Mutex::new(Topic::ALL.map(|topic| (topic, PARTITIONS)).into()),
            schema: Mutex::new(schema),
            is_stopping: AtomicBool::new(false),
        });
        let _in_runtime = runtime.enter();
        let mut tasks = Vec::new();
        for topic in Topic::ALL {
            let mut pace = tokio::time::interval(PACE);
            pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
            let writer = Writer { shared: Arc::clone(&shared), random: Random(random.draw()), pace };
            tasks.push(match topic {
                Topic::Transactional => runtime.spawn(writer.write_transactions(client.clone())),
                _ => runtime.spawn(writer.write(client.producer().build(), topic)),
            });
        }
        Self { shared, tasks }
    }

    pub(super) fn has_failed(&self) -> bool {
        self.tasks.iter().any(JoinHandle::is_finished)
    }

    /// Returns once each record has its outcome.
    pub(super) fn stop(&mut self, runtime: &Runtime) {
        self.shared.is_stopping.store(true, Ordering::Relaxed);
        for task in self.tasks.drain(..) {
            runtime.block_on(task).expect("the writer has not failed");
        }
    }
}

impl Writer {
    async fn continues(&mut self) -> bool {
        self.pace.tick().await;
        !self.shared.is_stopping.load(Ordering::Relaxed)
    }

    async fn write(mut self, producer: Producer, topic: Topic) {
        while self.continues().await {
            let schema = *self.shared.schema.lock();
            let mut sent = Vec::new();
            for _ in 0..RECORDS_AT_A_TIME {
                let (id, record) = self.next_record(topic, None, schema);
                sent.push((id, producer.enqueue(record).await));
            }
            for (id, enqueued) in sent {
                let answer = match enqueued {
                    Ok(delivery) => delivery.await,
                    Err(error) => Err(error),
                };
                let outcome = match answer {
                    Ok(stored) => Outcome::Stored { offset: stored.offset },
                    Err(_) if topic == Topic::Recreated => Outcome::Unknown,
                    Err(error) => panic!("no fault lasts as long as a producer waits, but record {id} got: {error}"),
                };
                self.shared.ledger.lock().decide(id, outcome);
            }
            if topic == Topic::Validated && self.random.below(10) == 0 {
                self.write_invalid(&producer).await;
            }
        }
        // Each delivery has reported its own result.
        drop(producer.close().await);
    }

    /// Sends it alone, since its whole batch is rejected.
    async fn write_invalid(&mut self, producer: &Producer) {
        let (id, record) = self.next_record(Topic::Validated, None, UNREGISTERED);
        producer.send(record).await.expect_err("a record with an unknown schema is rejected");
        self.shared.ledger.lock().decide(id, Outcome::Dropped);
    }

    async fn write_transactions(mut self, client: Client) {
        while self.continues().await {
            let mut producer = client.producer().transactional("everything").build().await.expect("gets an epoch");
            while self.continues().await {
                if let Err(error) = self.write_transaction(&mut producer).await {
                    // The next producer fences this one, which ends its transaction in one way or the other.
                    println!("the transactional producer starts again after: {error}");
                    break;
                }
            }
        }
    }

    async fn write_transaction(&mut self, producer: &mut TransactionalProducer) -> highwater_client::Result<()> {
        let transaction = producer.begin().await?;
        // Each transaction adds records, so the next id is a unique number for this one.
        let number = self.shared.ledger.lock().end();
        let mut ids = Vec::new();
        let mut sends = Vec::new();
        for topic in IN_TRANSACTIONS {
            let (id, record) = self.next_record(topic, Some(number), Schema::default());
            ids.push(id);
            sends.push(transaction.send(record));
        }
        let answers: Result<Vec<_>, _> = join_all(sends).await.into_iter().collect();

        let stored = match answers {
            Ok(stored) if self.random.below(4) > 0 => stored,
            _ => {
                self.decide_all(&ids, Outcome::Dropped);
                return transaction.abort().await;
            }
        };
        transaction.commit().await.inspect_err(|_| self.decide_all(&ids, Outcome::Unknown))?;
        let mut ledger = self.shared.ledger.lock();
        for (id, stored) in ids.into_iter().zip(stored) {
            ledger.decide(id, Outcome::Stored { offset: stored.offset });
        }
        Ok(())
    }

    fn decide_all(&self, ids: &[Id], outcome: Outcome) {
        let mut ledger = self.shared.ledger.lock();
        for id in ids {
            ledger.decide(*id, outcome);
        }
    }

    /// Enters a new record in the ledger.
    fn next_record(&mut self, topic: Topic, transaction: Option<usize>, schema: Schema) -> (Id, Record) {
        let partitions = self.shared.partitions.lock()[&topic];
        let partition = self.random.below(partitions as u64) as i32;
        let mut ledger = self.shared.ledger.lock();
        let id = ledger.end();

        // A key has one writer and one partition, so its newest record is the one with the highest id.
        let writer = if transaction.is_some() { "transactions" } else { "plain" };
        let is_repeated = self.random.below(2) == 0;
        let key = if is_repeated {
            format!("{writer}-{partition}-{}", self.random.below(REPEATED_KEYS))
        } else {
            format!("only-{id}")
        };
        let is_tombstone = topic == Topic::Compacted && is_repeated && self.random.below(5) == 0;
        let text = (!is_tombstone).then(|| format!("record {id} {:x}", self.random.draw()));

        let mut record = Record::new(topic.name()).partition(partition).key(key.clone());
        record = record.header(ID_HEADER, id.to_string());
        if let Some(text) = &text {
            record = record.value(if topic == Topic::Validated { schema.encode(text) } else { text.clone().into() });
        }
        (ledger.add(Content { topic, partition, key, text }, transaction), record)
    }
}
