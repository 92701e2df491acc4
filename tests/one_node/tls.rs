//! Clients connect with TLS, by Kafka's settings and with certificates of `highwater certificates`.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::message::MetadataRequest;
use highwater_tests::certificates::{TestCa, crypto_provider, in_a_year};
use highwater_tests::command::{OK, finish, spawn_with};
use highwater_tests::http;
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use highwater_tests::wire::Wire;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, HandshakeKind, RootCertStore};

const DEADLINE: Duration = Duration::from_secs(20);
/// A request for the API versions, without a client id.
const API_VERSIONS: &[u8] = &[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff];
/// The first message of a TLS client whose highest version is 1.1, with one cipher suite and one kind of signature.
const TLS_1_1: &[&[u8]] = &[
    &[0x16, 3, 1, 0, 55, 1, 0, 0, 51, 3, 2],
    &[7; 32],
    &[0, 0, 2, 0xc0, 0x13, 1, 0],
    &[0, 8, 0, 13, 0, 4, 0, 2, 4, 3],
];

/// A node with a listener for TLS and one without.
struct TlsNode {
    node: TestNode,
    tls: SocketAddr,
    plain: SocketAddr,
    /// Holds the certificates.
    dir: tempfile::TempDir,
}

impl TlsNode {
    /// Starts a node whose certificate names `host`.
    fn start(settings: &[(&str, &str)]) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        create_certificates(&dir.path().join("tls"), &["--nodes", "node.example", "--client", "orders"]);
        let (store, ca) = (dir.path().join("tls/node.example"), dir.path().join("tls/ca.crt"));
        let mut all = vec![
            ("listeners", "SSL://127.0.0.1:0,INSIDE://127.0.0.1:0"),
            ("listener.security.protocol.map", "SSL:SSL,INSIDE:PLAINTEXT"),
            ("ssl.keystore.location", store.to_str().expect("a path of letters")),
            ("ssl.truststore.location", ca.to_str().expect("a path of letters")),
        ];
        all.extend(settings);
        let node = TestNode::builder().configured_listeners().start(&all);
        let line = node.process.wait_for_log("node is ready", DEADLINE).expect("it says where");
        let (_, plain) = line.split_once("INSIDE://").expect("the second listener");
        let plain = plain.split('"').next().and_then(|address| address.parse().ok()).expect("an address");
        Self { tls: node.process.kafka(), plain, node, dir }
    }

    fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    /// Lists topics with these options, and returns what went wrong.
    fn topics(&self, address: SocketAddr, options: &[&str]) -> Result<(), String> {
        let mut arguments = vec!["topics".to_owned(), "-b".to_owned(), address.to_string()];
        arguments.extend(options.iter().map(|option| (*option).to_owned()));
        highwater(&arguments, b"").map(drop)
    }

    fn fails(&self, address: SocketAddr, options: &[&str], why: &str) {
        let said = self.topics(address, options).expect_err(why);
        assert!(said.contains(why), "{options:?}: {said}");
    }
}

/// Sends these bytes, and returns the answer up to the end of the connection.
fn answer_to(address: SocketAddr, bytes: &[u8]) -> Vec<u8> {
    let mut stream = TcpStream::connect(address).expect("connects");
    stream.set_read_timeout(Some(DEADLINE)).expect("a deadline");
    stream.write_all(bytes).expect("writes");
    let mut answer = Vec::new();
    match stream.read_to_end(&mut answer) {
        Err(error) if error.kind() != std::io::ErrorKind::ConnectionReset => panic!("{error}"),
        _ => answer,
    }
}

/// Returns how a client connects that trusts this CA, resumes sessions, and would send its first request with the handshake.
fn tls_client(ca: &str) -> Arc<ClientConfig> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(ca).expect("a certificate")).expect("a CA");
    let config = ClientConfig::builder_with_provider(crypto_provider()).with_safe_default_protocol_versions();
    let mut config = config.expect("known versions").with_root_certificates(roots).with_no_client_auth();
    config.enable_early_data = true;
    Arc::new(config)
}

/// Sends a request with TLS. Returns the first bytes of the answer, and whether the client resumed a session.
fn ask_with_tls(client: &Arc<ClientConfig>, address: SocketAddr, request: &[u8]) -> (Vec<u8>, HandshakeKind) {
    let name = ServerName::try_from("localhost").expect("a name");
    let mut session = ClientConnection::new(Arc::clone(client), name).expect("a session");
    assert!(session.early_data().is_none(), "a node accepts no request before the handshake has finished");
    let mut socket = TcpStream::connect(address).expect("connects");
    socket.set_read_timeout(Some(DEADLINE)).expect("a deadline");
    let mut stream = rustls::Stream::new(&mut session, &mut socket);
    stream.write_all(request).expect("writes");
    let mut answer = vec![0; 15];
    stream.read_exact(&mut answer).expect("answers");
    (answer, session.handshake_kind().expect("it has finished"))
}

fn create_certificates(dir: &Path, arguments: &[&str]) {
    let mut all = vec!["certificates".to_owned(), dir.display().to_string()];
    all.extend(arguments.iter().map(|argument| (*argument).to_owned()));
    highwater(&all, b"").expect("creates certificates");
}

fn highwater(arguments: &[String], input: &[u8]) -> Result<Vec<u8>, String> {
    let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
    let done = finish(spawn_with(&arguments, &[]), input);
    if done.code == OK { Ok(done.stdout) } else { Err(done.stderr) }
}

#[test]
fn records_pass_through_tls_and_the_listener_beside_it_has_none() {
    let fixture = TlsNode::start(&[]);
    let text = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>();
    let (tls, plain, directory) = (fixture.tls.to_string(), fixture.plain.to_string(), fixture.path("tls/orders"));
    highwater(&text(&["topic", "create", "t", "-b", &tls, "--tls", &directory]), b"").expect("creates");
    // Batches that are large enough for sendfile where there is no TLS, and small ones.
    let lines: Vec<String> = (0..300).map(|number| format!("{number}:").repeat(number * 13 + 1)).collect();
    let input = lines.join("\n") + "\n";
    highwater(&text(&["produce", "t", "-b", &tls, "--tls", &directory]), input.as_bytes()).expect("produces");
    let ca = format!("ssl.ca.location={}", fixture.path("tls/ca.crt"));
    for options in [&["-b", &tls, "-X", "security.protocol=ssl", "-X", &ca][..], &["-b", &plain]] {
        let read =
            highwater(&text(&[&["consume", "t", "-e", "-f", "%v\\n"], options].concat()), b"").expect("consumes");
        assert_eq!(read.len(), input.len(), "{options:?}");
        assert!(read == input.as_bytes(), "{options:?}: the records are the same");
    }
    let metadata = Wire::connect(fixture.plain).and_then(|mut wire| wire.call(&MetadataRequest::default(), 12));
    assert_eq!(metadata.expect("answers").brokers[0].port, i32::from(fixture.plain.port()));
}

#[test]
fn a_failed_connection_says_what_is_wrong() {
    let fixture = TlsNode::start(&[]);
    let directory = fixture.path("tls/orders");
    create_certificates(&fixture.dir.path().join("other"), &["--client", "orders"]);
    fixture.topics(fixture.tls, &["--tls", &directory]).expect("all is right");
    fixture.fails(fixture.plain, &["--tls", &directory], "if the port has no TLS, connect without");
    fixture.fails(fixture.tls, &["--tls", &fixture.path("other/orders")], "not from a CA that this client trusts");
    fixture.fails(fixture.tls, &["--tls", &fixture.path("nothing")], "nothing/ca.crt");
    fixture.fails(fixture.tls, &[], "it speaks TLS: add --tls");
    let reason =
        fixture.node.process.wait_for_log("the client does not speak TLS", DEADLINE).expect("the log says why");
    assert!(reason.contains("security.protocol=SSL"), "{reason}");

    let certificate = fixture.path("elsewhere");
    TestCa::create().write(Path::new(&certificate), "node", Some("node.example"), 1, in_a_year());
    let ca = fixture.path("elsewhere/ca.crt");
    let elsewhere = TlsNode::start(&[("ssl.keystore.location", &certificate), ("ssl.truststore.location", &ca)]);
    elsewhere.fails(elsewhere.tls, &["--tls", &certificate], "not for 127.0.0.1");
}

/// A Kafka client would take a TLS alert for the length of a response.
#[test]
fn a_connection_of_the_wrong_kind_ends_without_a_byte() {
    let fixture = TlsNode::start(&[]);
    for (address, bytes, why) in [
        (
            fixture.tls,
            API_VERSIONS,
            "the client does not speak TLS, which this listener needs; set security.protocol=SSL",
        ),
        (fixture.plain, &TLS_1_1.concat(), "security.protocol=PLAINTEXT"),
    ] {
        assert_eq!(answer_to(address, bytes), b"", "{why}");
        assert!(fixture.node.process.wait_for_log(why, DEADLINE).is_some(), "the log names the setting: {why}");
    }
}

/// `rustls` has no renegotiation.
#[test]
fn old_versions_early_data_and_sessions_of_an_old_certificate_are_refused() {
    let fixture = TlsNode::start(&[]);
    let alert = answer_to(fixture.tls, &TLS_1_1.concat());
    assert_eq!(alert, [0x15, 3, 3, 0, 2, 2, 70], "the version is not supported");
    let client = tls_client(&fixture.path("tls/ca.crt"));
    let kind = || ask_with_tls(&client, fixture.tls, API_VERSIONS).1;
    assert_eq!([kind(), kind()], [HandshakeKind::Full, HandshakeKind::Resumed]);
    let store = fixture.dir.path().join("tls/node.example");
    create_certificates(&fixture.dir.path().join("tls"), &["--renew"]);
    assert!(store.exists());
    assert!(fixture.node.process.wait_for_log("new connections get the new certificate", DEADLINE).is_some());
    assert_eq!([kind(), kind()], [HandshakeKind::Full, HandshakeKind::Resumed]);
}

/// Starts a node with certificates of this CA in `tls.dir`.
fn start_secured(dir: &Path, ca: &TestCa, host: &str) -> TestNode {
    let tls = dir.join("tls");
    ca.write(&tls, "node", Some(host), 1, in_a_year());
    let settings = [("tls.dir", tls.to_str().expect("a path of letters"))];
    TestNode::start(&settings)
}

#[test]
fn probes_need_no_tls_where_others_use_it() {
    let dir = tempfile::tempdir().expect("a directory");
    let node = start_secured(dir.path(), &TestCa::create(), "localhost");
    assert_eq!(http::get(node.process.http(), "/readyz").expect("answers"), (200, "ready\n".to_owned()));
    assert_eq!(http::get(node.process.http(), "/metrics").expect("answers").0, 200);
    let client = tls_client(dir.path().join("tls/ca.crt").to_str().expect("a path of letters"));
    let (answer, _) = ask_with_tls(&client, node.process.http(), b"GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert_eq!(answer, b"HTTP/1.1 200 OK");
}

#[test]
fn a_revoked_certificate_is_rejected() {
    let (dir, ca) = (tempfile::tempdir().expect("a directory"), TestCa::create());
    let node = start_secured(dir.path(), &ca, "127.0.0.1");
    let topics = |client: &str| {
        let tls = dir.path().join(client).display().to_string();
        highwater(&["topics", "-b", &node.bootstrap(), "--tls", &tls].map(str::to_owned), b"").map(drop)
    };
    for (name, serial) in [("orders", 2), ("billing", 3)] {
        ca.write(&dir.path().join(name), name, None, serial, in_a_year());
        topics(name).expect("it is valid");
    }
    ca.revoke(&dir.path().join("tls"), 2);
    assert!(node.process.wait_for_log("new connections get the new certificate", DEADLINE).is_some());
    let said = topics("orders").expect_err("it is revoked");
    assert!(said.contains("this client's certificate was revoked"), "{said}");
    topics("billing").expect("it is still valid");
}

#[test]
fn a_listener_may_ask_for_a_certificate() {
    let fixture = TlsNode::start(&[("listener.name.ssl.ssl.client.auth", "required")]);
    let ca = format!("ssl.ca.location={}", fixture.path("tls/ca.crt"));
    fixture.topics(fixture.tls, &["--tls", &fixture.path("tls/orders")]).expect("it has one");
    fixture.fails(fixture.tls, &["-X", "security.protocol=ssl", "-X", &ca], "it wants a client certificate");
    create_certificates(&fixture.dir.path().join("other"), &["--client", "orders"]);
    let (certificate, key) = (fixture.path("other/orders/tls.crt"), fixture.path("other/orders/tls.key"));
    let (certificate, key) = (format!("ssl.certificate.location={certificate}"), format!("ssl.key.location={key}"));
    let options = ["-X", "security.protocol=ssl", "-X", &ca, "-X", &certificate, "-X", &key];
    fixture.fails(fixture.tls, &options, "it does not trust the CA of this client's certificate");
}

#[test]
fn a_new_certificate_needs_no_restart() {
    let fixture = TlsNode::start(&[]);
    let (store, old) = (fixture.dir.path().join("tls/node.example"), fixture.path("tls/orders"));
    std::fs::write(store.join("tls.crt"), "half a certif").expect("writes");
    assert!(fixture.node.process.wait_for_log("the node keeps the old one", DEADLINE).is_some(), "the log says so");
    fixture.topics(fixture.tls, &["--tls", &old]).expect("the old one serves");
    create_certificates(&fixture.dir.path().join("new"), &["--nodes", "node.example"]);
    for name in ["tls.crt", "tls.key"] {
        std::fs::copy(fixture.dir.path().join("new/node.example").join(name), store.join(name)).expect("copies");
    }
    let new = fixture.path("new/node.example");
    wait::until_ok("the new certificate serves", DEADLINE, || fixture.topics(fixture.tls, &["--tls", &new]));
    fixture.fails(fixture.tls, &["--tls", &old], "not from a CA that this client trusts");
}

#[test]
fn certificates_are_created_once() {
    let dir = tempfile::tempdir().expect("a directory");
    let read = |name: &str| std::fs::read(dir.path().join(name)).expect("a file");
    create_certificates(dir.path(), &["--nodes", "a,b"]);
    let (ca, first) = (read("ca.crt"), read("a/tls.crt"));
    create_certificates(dir.path(), &["--nodes", "a,b,c", "--client", "orders"]);
    assert!(
        read("ca.crt") == ca && read("a/tls.crt") == first && read("c/ca.crt") == ca && read("orders/ca.crt") == ca
    );
    std::fs::remove_file(dir.path().join("ca.key")).expect("removes");
    let again = ["certificates", dir.path().to_str().expect("text"), "--nodes", "d"].map(str::to_owned);
    let said = highwater(&again, b"").expect_err("there is no key to sign with");
    assert!(said.contains("ca.key is missing"), "{said}");
}

/// Nobody knows who sends these bytes, so they cost little.
#[test]
fn unfinished_handshakes_are_limited() {
    let fixture = TlsNode::start(&[]);
    let silent: Vec<TcpStream> = (0..64).map(|_| TcpStream::connect(fixture.tls).expect("connects")).collect();
    let mut next = TcpStream::connect(fixture.tls).expect("connects");
    next.set_read_timeout(Some(DEADLINE)).expect("a deadline");
    assert!(next.read(&mut [0]).map_or(true, |read| read == 0), "the 65th is closed at once");
    assert!(fixture.node.process.wait_for_log("too many unfinished TLS handshakes", DEADLINE).is_some());
    drop(silent);
    wait::until_ok("a client connects", DEADLINE, || {
        fixture.topics(fixture.tls, &["--tls", &fixture.path("tls/orders")])
    });
}
