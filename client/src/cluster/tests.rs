//! Clients whose brokers are replaced, restarted or unreachable.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::{ApiVersionsRequest, FetchRequest, FetchResponse};

use super::*;
use crate::fake_broker::{self, ReceivedRequest, ResponseFrame, TOPIC, start_broker, start_broker_on};

/// Starts a broker as [`start_broker`] does, and connects a client.
pub(crate) async fn start_and_connect(
    leaders: &'static [i32],
    respond_with: impl Fn(ReceivedRequest) -> ResponseFrame + Send + Sync + 'static,
) -> Client {
    Client::builder(start_broker(leaders, &[], respond_with).await.to_string()).connect().await.expect("connects")
}

fn topic(id: u128, leader: i32, leader_epoch: i32) -> Topic {
    let partition =
        Partition { index: 0, leader, leader_epoch, replicas: vec![1, 2], isr: vec![1, 2], offline: Vec::new() };
    Topic { name: "t".to_owned(), id: Uuid::from_u128(id), is_internal: false, partitions: vec![partition] }
}

/// A broker with old metadata must not send clients back to a leader that was replaced, even after a broker reported no
/// leader.
#[test]
fn metadata_never_replaces_a_newer_leader_epoch() {
    let known = topic(7, 2, 6);
    assert_eq!(topic(7, 1, 5).merge_epochs(Some(&known)), known);
    assert_eq!(topic(7, 1, 7).merge_epochs(Some(&known)), topic(7, 1, 7));
    let nobody = topic(7, -1, -1).merge_epochs(Some(&known));
    assert_eq!(nobody, topic(7, -1, 6));
    assert_eq!(topic(7, 1, 5).merge_epochs(Some(&nobody)), nobody);
    assert_eq!(topic(7, 2, 6).merge_epochs(Some(&nobody)), known);
}

/// A topic with another id is a new topic. Without ids, the client cannot tell, and accepts the epochs of the response.
#[test]
fn a_recreated_topic_starts_with_new_epochs() {
    for id in [8, 0] {
        assert_eq!(topic(id, 1, 0).merge_epochs(Some(&topic(id % 8, 2, 6))), topic(id, 1, 0));
    }
}

/// Closes a connection without a response, and the next one, on which the client checks whether the port wants TLS.
async fn close_one_attempt(listener: &tokio::net::TcpListener) {
    for _ in 0..2 {
        drop(listener.accept().await);
    }
}

/// Services that start together with their broker had to retry by themselves.
#[tokio::test]
async fn connect_waits_for_a_broker_that_starts_later() {
    let listener = tokio::net::TcpListener::bind((std::net::Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    let connecting = |wait| Client::builder(address.clone()).wait_for_broker(wait).connect();
    let later = async {
        close_one_attempt(&listener).await;
        start_broker_on(listener, &[1], &[], |_| None)
    };
    let (connected, _) = tokio::join!(connecting(Duration::from_secs(20)), later);
    connected.expect("the broker starts in time");
}

/// Starts a broker that answers nothing but Metadata, and returns its address.
async fn start_directory(
    answer: impl Fn(MetadataRequest) -> MetadataResponse + Clone + Send + Sync + 'static,
) -> std::net::SocketAddr {
    let listener = tokio::net::TcpListener::bind((std::net::Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
    let address = listener.local_addr().expect("an address");
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let answer = answer.clone();
            tokio::spawn(fake_broker::serve(stream, move |asked| match asked.key {
                ApiKey::ApiVersions => asked.respond(|_: ApiVersionsRequest| fake_broker::versions(&[])),
                _ => asked.respond(&answer),
            }));
        }
    });
    address
}

/// REBOOTSTRAP_REQUIRED was an error like any other, so the client asked the same broker for ever.
#[tokio::test]
async fn a_broker_can_send_the_client_back_to_its_bootstrap_addresses() {
    let error_code = ErrorCode::RebootstrapRequired.number();
    let old = start_directory(move |_| MetadataResponse { error_code, ..MetadataResponse::default() }).await;
    let new = start_broker(&[1], &[], |_| None).await;
    let current = Arc::new(Mutex::new(old));
    let named = Arc::clone(&current);
    let bootstrap = start_directory(move |request| fake_broker::metadata(*named.lock(), &[1], request)).await;
    let client = Client::builder(bootstrap.to_string()).connect().await.expect("connects");
    let own = client.new_connection(1).await.expect("connects");

    *current.lock() = new;
    let metadata = client.metadata(Some(&[TOPIC])).await.expect("the bootstrap address answers");
    assert_eq!(metadata.brokers[0].address(), new.to_string());
    assert_eq!(client.connection(1).await.expect("connects").address(), new.to_string());
    assert!(!client.is_current(&own), "consumers and groups connect again, too");
}

/// Each third lookup of a leader waited 30 s for the frozen node itself.
#[tokio::test]
async fn a_silent_broker_does_not_hold_up_a_request_that_another_can_answer() {
    let address = start_broker(&[1], &[], |_| None).await.to_string();
    let builder = Client::builder(address).connect_timeout(Duration::MAX).request_timeout(Duration::MAX);
    let client = builder.connect().await.expect("connects");
    let listener = tokio::net::TcpListener::bind((std::net::Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
    let port = listener.local_addr().expect("an address").port().into();
    client.shared.metadata.lock().brokers.push(Broker { id: 2, host: "127.0.0.1".to_owned(), port, rack: None });

    let request = MetadataRequest::default();
    for _ in 0..2 {
        tokio::time::timeout(Duration::from_secs(20), client.call_any(&request))
            .await
            .expect("in time")
            .expect("answers");
    }
}

/// Collects log messages of level INFO and above.
struct Log(Arc<Mutex<Vec<String>>>);

impl tracing::Subscriber for Log {
    fn enabled(&self, metadata: &tracing::Metadata<'_>) -> bool {
        *metadata.level() <= tracing::Level::INFO
    }
    fn new_span(&self, _: &tracing::span::Attributes<'_>) -> tracing::span::Id {
        tracing::span::Id::from_u64(1)
    }
    fn record(&self, _: &tracing::span::Id, _: &tracing::span::Record<'_>) {}
    fn record_follows_from(&self, _: &tracing::span::Id, _: &tracing::span::Id) {}
    fn event(&self, event: &tracing::Event<'_>) {
        let lines = Arc::clone(&self.0);
        event.record(&mut move |_: &tracing::field::Field, value: &dyn std::fmt::Debug| {
            lines.lock().push(format!("{value:?}"));
        });
    }
    fn enter(&self, _: &tracing::span::Id) {}
    fn exit(&self, _: &tracing::span::Id) {}
}

#[tokio::test]
async fn losing_a_broker_is_logged_once_and_so_is_its_return() {
    let lines = Arc::new(Mutex::new(Vec::new()));
    let _listening = tracing::subscriber::set_default(Log(Arc::clone(&lines)));
    let client = start_and_connect(&[1], |_| None).await;
    let listener = tokio::net::TcpListener::bind((std::net::Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    for _ in 0..2 {
        let (dialled, _) = tokio::join!(client.open_connection_to(&address), close_one_attempt(&listener));
        dialled.expect_err("the broker closes the connection");
    }
    start_broker_on(listener, &[1], &[], |_| None);
    for _ in 0..2 {
        client.open_connection_to(&address).await.expect("the broker is back");
    }
    let lines = lines.lock();
    assert_eq!(lines.len(), 2, "{lines:?}");
    assert!(lines[0].starts_with(&format!("lost the broker at {address}")), "{lines:?}");
    assert_eq!(lines[1], format!("broker at {address} is back"));
}

/// Requests behind a throttled one timed out, and were repeated on a new connection.
#[tokio::test]
async fn a_throttle_delays_requests_and_their_time_limits() {
    const THROTTLE: Duration = Duration::from_millis(1500);
    let (tell, mut arrivals) = tokio::sync::mpsc::unbounded_channel();
    let client = start_and_connect(&[1], move |asked| {
        tell.send(Instant::now()).expect("the test waits");
        let throttle_time_ms = THROTTLE.as_millis() as i32;
        asked.respond(|_: FetchRequest| FetchResponse { throttle_time_ms, ..FetchResponse::default() })
    });
    let connection = client.await.connection(1).await.expect("connects");
    // With and without tags in the header of the response.
    connection.send(&FetchRequest::default(), 11).expect("sends").await.expect("answers");
    for _ in 0..2 {
        let answer = connection.send_with_timeout(&FetchRequest::default(), 12, Some(THROTTLE * 2 / 3));
        answer.expect("sends").await.expect("the throttle does not count");
    }
    let times = [(); 3].map(|()| arrivals.try_recv().expect("three requests"));
    assert!(times[1] - times[0] >= THROTTLE && times[2] - times[1] >= THROTTLE, "{times:?}");
}
