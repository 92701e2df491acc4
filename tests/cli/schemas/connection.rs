//! How commands find a registry, what they send it, and what they make of its failures.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use highwater_tests::certificates::Certificates;
use highwater_tests::command::{ERROR, OK, USAGE};
use highwater_tests::http_server::{self, Request, Response};
use highwater_tests::loopback::second_host;
use highwater_tests::node::TestNode;
use highwater_tests::process::any_port;

use super::{NodeWithFolder, ORDER};

const SCHEMA: &str = r#"{"schema":"\"int\""}"#;

/// Answers requests, each on a connection of its own.
pub(super) struct FakeRegistry {
    pub(super) url: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl FakeRegistry {
    /// `answer` gets the number of earlier requests, and returns status and body.
    pub(super) fn start(answer: fn(usize) -> (u16, &'static str)) -> Self {
        Self::start_on(TcpListener::bind(any_port()).expect("a port"), move |earlier, _| answer(earlier))
    }

    /// Answers with the body of the first text that the request line has.
    pub(super) fn with_routes(routes: &'static [(&'static str, &'static str)]) -> Self {
        Self::start_on(TcpListener::bind(any_port()).expect("a port"), move |_, request| {
            routes.iter().find(|(text, _)| request.line.contains(text)).map_or((404, ""), |(_, body)| (200, *body))
        })
    }

    fn start_on(
        socket: TcpListener,
        answer: impl Fn(usize, &Request) -> (u16, &'static str) + Send + Sync + 'static,
    ) -> Self {
        let requests: Arc<Mutex<Vec<Request>>> = Arc::default();
        let recorded = Arc::clone(&requests);
        let address = http_server::serve(socket, None, move |mut connection| {
            // A connection without a request counts, too.
            let request = connection.read_request().unwrap_or_default();

            let mut recorded = recorded.lock().expect("no panic");
            let (status, body) = answer(recorded.len(), &request);
            recorded.push(request);

            let response = Response::new(status, body).with_header("location: /moved").with_header("connection: close");
            connection.send(&response)
        });
        Self { url: format!("http://{address}"), requests }
    }

    /// Returns the first line of each request.
    pub(super) fn requests(&self) -> Vec<String> {
        self.requests.lock().expect("no panic").iter().map(|request| request.line.clone()).collect()
    }

    /// Returns the header `Authorization` of the last request.
    fn login(&self) -> Option<String> {
        self.requests.lock().expect("no panic").last()?.headers.get("authorization").cloned()
    }
}

#[test]
fn other_urls_and_later_attempts_make_up_for_failures() {
    let fixture = NodeWithFolder::new();
    let down = FakeRegistry::start(|_| (502, ""));
    let busy = FakeRegistry::start(|earlier| if earlier == 0 { (429, "") } else { (200, SCHEMA) });
    assert_eq!(fixture.ok(&format!("schema get --id 1 --registry {},{}/sr/", down.url, busy.url)), "\"int\"\n");
    assert!(down.requests().len() == 2 && busy.requests()[1].starts_with("GET /sr/schemas/ids/1 "));

    let (moved, page) = (FakeRegistry::start(|_| (307, "")), FakeRegistry::start(|_| (200, "<html>")));
    fixture.says(ERROR, &format!("schema list --registry {}", moved.url), "follows no redirect");
    assert_eq!(moved.requests().len(), 1);
    fixture.says(ERROR, &format!("schema list --registry {}", page.url), "as a schema registry does");
    fixture.says(USAGE, "schema list --registry localhost:8081", "http://HOST:PORT");
}

#[test]
fn a_login_goes_only_where_it_is_meant_to_go() {
    let fixture = NodeWithFolder::new();
    let (own, other) = (FakeRegistry::start(|_| (200, SCHEMA)), FakeRegistry::start(|_| (200, SCHEMA)));
    fixture.write("password", "pw");
    fixture.write("token", "t0ken");
    fixture.write("client.properties", format!("schema.registry.url={}\nbasic.auth.user.info=ann:pw\n", own.url));
    let (basic, kafka) =
        (Some("Basic YW5uOnB3"), format!("--registry {} --user ann --password-file ~/password", own.url));
    for (flags, registry, expected) in [
        (kafka.clone(), &own, None),
        (format!("{kafka} --send-login"), &own, basic),
        (format!("{kafka} -X basic.auth.credentials.source=SASL_INHERIT"), &own, basic),
        (format!("--registry {} --token-file ~/token --send-login", own.url), &own, Some("Bearer t0ken")),
        (format!("--registry {}", own.url.replace("//", "//ann:p%77@")), &own, basic),
        ("--config ~/client.properties".to_owned(), &own, basic),
        (format!("--config ~/client.properties --registry {}", other.url), &other, None),
    ] {
        fixture.ok(&format!("schema get --id 1 {flags}"));
        assert_eq!(registry.login().as_deref(), expected, "{flags}");
    }
}

/// Returns an address on the second host whose connections lead to `target`.
fn mapped(target: SocketAddr) -> SocketAddr {
    let socket = TcpListener::bind((second_host(), 0)).expect("a port");
    let address = socket.local_addr().expect("an address");
    std::thread::spawn(move || {
        for client in socket.incoming().flatten() {
            let (client, node) = (Arc::new(client), Arc::new(TcpStream::connect(target).expect("connects")));
            for (from, to) in [(Arc::clone(&client), Arc::clone(&node)), (node, client)] {
                std::thread::spawn(move || std::io::copy(&mut &*from, &mut &*to));
            }
        }
    });
    address
}

#[test]
fn the_http_port_of_another_cluster_is_not_taken_for_the_registry() {
    let fixture = NodeWithFolder::new();
    let same_port = TcpListener::bind((second_host(), fixture.broker.process.http().port())).expect("a port");
    let other = FakeRegistry::start_on(same_port, |_, _| (200, r#"{"scope":{"clusters":{"kafka-cluster":"other"}}}"#));
    let bootstrap = mapped(fixture.broker.process.kafka());
    fixture.says(ERROR, &format!("schema list -b {bootstrap}"), "name one with --registry URL");
    fixture.says(OK, &format!("export -b {bootstrap}"), "belongs to another cluster");
    assert!(other.requests().iter().all(|line| line.starts_with("GET /v1/metadata/id ")));
}

#[test]
fn the_registry_of_a_secured_node_gets_the_login_for_kafka() {
    let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
    let (admin, ca) = (certificates.text("127.0.0.1"), certificates.text(""));
    let broker = TestNode::start(&[("tls.dir", &admin)]);
    let fixture = NodeWithFolder { broker, folder: tempfile::tempdir().expect("a folder") };
    fixture.write("password", "secret");
    fixture.write("order.avsc", ORDER);
    fixture.ok(&format!("user create ann --new-password-file ~/password --tls {admin}"));
    fixture.ok(&format!("acl allow ann produce topic:orders --tls {admin}"));
    fixture.ok(&format!("topic create orders --tls {admin}"));

    let ann = format!("--tls {ca} --user ann --password-file ~/password");
    fixture.ok(&format!("schema register ~/order.avsc -t orders {ann}"));
    fixture.feed(OK, &format!("produce orders --schema orders-value {ann}"), r#"{"id":1}"#);
    fixture.says(ERROR, &format!("schema register ~/order.avsc -t payments {ann}"), "40301");
    fixture.says(ERROR, &format!("schema register ~/order.avsc -s shop/a,b {ann}"), "subject:shop/a,b");
    fixture.ok(&format!("acl allow ann write subject:shop/a,b --tls {admin}"));
    fixture.ok(&format!("schema register ~/order.avsc -s shop/a,b {ann}"));
    fixture.ok(&format!("schema register ~/order.avsc -t payments --tls {admin}"));
    fixture.says(OK, &format!("export --tls {admin}"), "payments-value");
    let url = fixture.url().replace("http", "https");
    fixture.says(ERROR, &format!("schema list --tls {ca} --registry {url}"), "40101");
}
