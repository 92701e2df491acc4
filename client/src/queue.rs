//! Receives and settles the records of a share group without joining it. Only Highwater has these requests.
//!
//! No session and no connection holds the locks: any client with the rights can settle a record by its [`Receipt`].

mod line;
mod receipt;
mod receive;
pub(crate) mod received;
mod settle;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::Request;
use highwater_protocol::message::metadata_request::{MetadataRequest, MetadataRequestTopic};
use parking_lot::Mutex;
use tokio::time::Instant;
use uuid::Uuid;

use self::line::Lines;
pub use self::receipt::Receipt;
pub use self::receive::Receive;
pub use self::received::{DeliveryAttempt, Received, ReceivedRecord};
pub use self::settle::{RecordRange, Settlement};
use crate::cluster::{Client, Needs, Topic};
use crate::connection::Connection;
use crate::denial::denied_name;
use crate::error::{Error, Kind, Result, check_code};

/// How long the leaders of a topic are used without asking again.
const METADATA_AGE: Duration = Duration::from_secs(1);
/// How long to retry while a partition has no leader, or its leader does not answer.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);
/// Connections to one broker that are kept for later requests.
const IDLE_CONNECTIONS: usize = 8;

/// The queues of one group. Clones share their connections, and can be used at the same time.
///
/// ```no_run
/// # use highwater_client::{queue::*, *};
/// # use std::time::Duration;
/// # async fn example(client: Client) -> Result<()> {
/// let queue = client.queue("billing");
/// let received = queue.receive(&Receive::new(["orders"]).wait(Duration::from_secs(20))).await?;
/// let mut settlements = Vec::new();
/// for delivery in received.into_records() {
///     println!("attempt {}: {:?}", delivery.attempt, delivery.record?.value);
///     settlements.push(Settlement::accept(delivery.receipt));
/// }
/// queue.settle(&settlements).await.into_iter().collect::<Result<()>>()?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct Queue {
    client: Client,
    group: Arc<str>,
    shared: Arc<QueueState>,
}

#[derive(Debug)]
struct QueueState {
    /// The idle connections to each broker. Each request uses a connection exclusively, because a broker answers in
    /// order and some requests are long polls.
    idle: Mutex<HashMap<i32, Vec<Connection>>>,
    /// Topics that were looked up lately, and when.
    topics: Mutex<Vec<(Instant, Arc<Topic>)>>,
    /// A counter that rotates which leader is asked first.
    rotation: AtomicUsize,
    lines: Lines,
}

impl Client {
    /// Returns the queues of a share group. The first receive creates the group.
    pub fn queue(&self, group: &str) -> Queue {
        // Short-lived queues must not all begin with the same leader.
        let rotation = AtomicUsize::new(Uuid::new_v4().as_fields().0 as usize);
        let shared = QueueState { idle: Mutex::default(), topics: Mutex::default(), rotation, lines: Lines::default() };
        Queue { client: self.clone(), group: group.into(), shared: Arc::new(shared) }
    }
}

impl Queue {
    fn next_rotation(&self) -> usize {
        self.shared.rotation.fetch_add(1, Ordering::Relaxed)
    }

    /// Returns a connection that no other request uses.
    async fn connect(&self, broker: i32) -> Result<Connection> {
        while let Some(connection) = self.take_idle_connection(broker) {
            if self.client.is_current(&connection) {
                return Ok(connection);
            }
        }
        self.client.new_connection(broker).await
    }

    fn take_idle_connection(&self, broker: i32) -> Option<Connection> {
        self.shared.idle.lock().get_mut(&broker)?.pop()
    }

    /// Sends a request, and keeps the connection once it is answered. Dropping the future closes the connection.
    async fn call<R: Request>(
        &self,
        (broker, connection): (i32, Connection),
        request: &R,
        within: Option<Duration>,
    ) -> Result<R::Response> {
        let response = connection.send_with_timeout(request, connection.version(R::KEY)?, within)?.await?;
        let mut idle = self.shared.idle.lock();
        let idle = idle.entry(broker).or_default();
        if idle.len() < IDLE_CONNECTIONS {
            idle.push(connection);
        }
        Ok(response)
    }

    /// Turns the error code of a request, or of one of its partitions, into a result.
    fn check(&self, code: i16, message: Option<&str>, partition: Option<(&str, i32)>) -> Result<()> {
        let checked = check_code(code, || self.describe(partition), message);
        // The broker's own words say more: sending a record again may need another right than READ.
        if message.is_some_and(|message| !message.is_empty()) {
            return checked;
        }
        let topic = partition.map_or("", |(topic, _)| topic);
        checked.needs(&self.client, Operation::Read, denied_name(code, &self.group, topic))
    }

    /// Names the group, and perhaps a partition, for an error message.
    fn describe(&self, partition: Option<(&str, i32)>) -> String {
        match partition {
            Some((topic, index)) => format!("group {}, {topic}-{index}", self.group),
            None => format!("group {}", self.group),
        }
    }

    fn recent_topic(&self, is_wanted: impl Fn(&Topic) -> bool) -> Option<Arc<Topic>> {
        let mut topics = self.shared.topics.lock();
        topics.retain(|(since, _)| since.elapsed() < METADATA_AGE);
        topics.iter().find(|(_, topic)| is_wanted(topic)).map(|(_, topic)| Arc::clone(topic))
    }

    /// Clears the cached topic metadata, so that the next request looks up the partition leaders again.
    fn forget_leaders(&self) {
        self.shared.topics.lock().clear();
    }

    async fn topics_by_name(&self, names: &[String]) -> Result<Vec<Arc<Topic>>> {
        let recent = names.iter().map(|name| self.recent_topic(|topic| topic.name == *name));
        if let Some(topics) = recent.collect() {
            return Ok(topics);
        }

        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let metadata = self.client.metadata(Some(&names)).await.map_err(|error| error.needing(Operation::Read))?;
        let mut topics: Vec<Arc<Topic>> = metadata.topics.into_values().map(Arc::new).collect();
        topics.sort_by(|left, right| left.name.cmp(&right.name));

        let mut recent = self.shared.topics.lock();
        recent.retain(|(_, topic)| !names.contains(&topic.name.as_str()));
        recent.extend(topics.iter().map(|topic| (Instant::now(), Arc::clone(topic))));
        Ok(topics)
    }

    async fn topic_by_id(&self, id: Uuid) -> Result<Arc<Topic>> {
        if let Some(topic) = self.recent_topic(|topic| topic.id == id) {
            return Ok(topic);
        }
        let what = format!("the topic with the id {id}");
        let deleted = || Error::broker(ErrorCode::UnknownTopicId, &what, Some("it does not exist any more"));
        if id.is_nil() {
            return Err(deleted());
        }

        let topics = Some(vec![MetadataRequestTopic { topic_id: id, name: None }]);
        let request = MetadataRequest { topics, allow_auto_topic_creation: false, ..MetadataRequest::default() };
        let Some(described) = self.client.call_any(&request).await?.topics.pop() else {
            return Err(Error::new(Kind::Protocol, format!("the metadata lacks {what}")));
        };
        if described.error_code == ErrorCode::UnknownTopicId.number() {
            return Err(deleted());
        }
        check_code(described.error_code, || what.clone(), None)?;

        let topics = self.topics_by_name(&[described.name.unwrap_or_default()]).await?;
        topics.into_iter().find(|topic| topic.id == id).ok_or_else(deleted)
    }
}

/// Whether looking a topic up may succeed later.
fn may_appear(error: &Error) -> bool {
    error.is_retriable()
        && !matches!(error.code(), Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId))
}
