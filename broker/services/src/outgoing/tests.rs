//! The client on a network that only records. No test here opens a socket or asks a name server.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use highwater_http::{HttpClient, HttpResponse, Network, RequestError, Socket};
use hyper::Request;
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, DuplexStream};

use super::*;
use crate::config::{Destination, PUSH_ALLOW};

const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";
const OK_AND_CLOSE: &str = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
/// The address that the recorded host has, beside loopback.
const THIS_HOST: &str = "10.0.0.5";

#[derive(Default)]
struct RecordingNetwork {
    /// The addresses of every name, separated by spaces.
    addresses: Mutex<&'static str>,
    /// What each connection answers to its requests. It closes at the request after them.
    answers: Vec<&'static str>,
    /// Whether the server stops reading after one byte, and answers once the next write has failed.
    answers_early: bool,
    resolved: Mutex<Vec<String>>,
    dialled: Mutex<Vec<SocketAddr>>,
}

impl Network for RecordingNetwork {
    fn resolve<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>> {
        self.resolved.lock().push(name.to_owned());
        let text = if name == "node2" { "10.0.0.6" } else { *self.addresses.lock() };
        let addresses: Vec<IpAddr> = text.split_whitespace().map(|text| text.parse().expect("an address")).collect();
        Box::pin(
            async move { if addresses.is_empty() { Err(io::Error::other("no such name")) } else { Ok(addresses) } },
        )
    }

    fn dial(&self, address: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Socket>>> {
        self.dialled.lock().push(address);
        let (near, mut far) = tokio::io::duplex(4096);
        if self.answers_early {
            let (first, (narrow, mut reader)) = (self.answers[0], tokio::io::duplex(1));
            tokio::spawn(async move {
                reader.read_u8().await?;
                drop(reader);
                tokio::task::yield_now().await;
                far.write_all(first.as_bytes()).await
            });
            return Box::pin(async move { Ok(Box::new(tokio::io::join(near, narrow)) as Box<dyn Socket>) });
        }
        tokio::spawn(answer(far, self.answers.clone()));
        Box::pin(async move { Ok(Box::new(near) as Box<dyn Socket>) })
    }

    fn is_local(&self, address: IpAddr) -> bool {
        address.is_loopback() || address.to_string() == THIS_HOST
    }
}

async fn answer(stream: DuplexStream, answers: Vec<&'static str>) -> io::Result<()> {
    let (mut lines, mut answers) = (BufReader::new(stream).lines(), answers.into_iter());
    while let Some(line) = lines.next_line().await? {
        if line.is_empty() {
            let Some(answer) = answers.next() else { break };
            lines.get_mut().write_all(answer.as_bytes()).await?;
        }
    }
    Ok(())
}

fn client(allow: &str, addresses: &'static str, answers: &[&'static str]) -> (HttpClient, Arc<RecordingNetwork>) {
    let network = RecordingNetwork { addresses: addresses.into(), answers: answers.to_vec(), ..Default::default() };
    let network = Arc::new(network);
    let own = OwnPorts {
        bound: ["0.0.0.0:9092", "127.0.0.1:8080"].map(|address| address.parse().expect("an address")).into(),
        advertised: Box::new(|| vec![("node2".to_owned(), 9093)]),
    };
    let guard =
        Guard { setting: PUSH_ALLOW, allowed: Destination::parse_list(PUSH_ALLOW, allow).expect("a list"), own };
    (HttpClient::new(network.clone(), Some(Arc::new(guard)), Authorities::default()), network)
}

async fn get(client: &HttpClient, url: &str) -> Result<HttpResponse, RequestError> {
    client.send(Request::get(url).body(Bytes::new()).expect("a request"), Duration::from_secs(10), 2).await
}

/// Returns why a URL is forbidden. Checks that the dialler was asked only otherwise, and for an address of the resolver.
async fn rejection(allow: &str, url: &str, addresses: &'static str) -> Option<String> {
    let (client, network) = client(allow, addresses, &[OK]);
    let checked = client.check(&url.parse().expect("a URL")).await.err();
    let sent = get(&client, url).await.err();
    assert_eq!(sent, checked.clone().map(RequestError::Forbidden), "{allow} {url} {addresses}");
    assert_eq!(network.dialled.lock().len(), usize::from(checked.is_none()), "{allow} {url} {addresses}");
    checked
}

#[tokio::test]
async fn public_allows_only_addresses_of_the_internet() {
    let others = "0.0.0.0 0.1.2.3 10.1.2.3 100.64.0.1 100.100.100.200 127.0.0.1 127.9.9.9 168.63.129.16 169.254.169.254 \
                  172.31.255.255 192.0.0.192 192.0.2.1 192.168.1.1 198.19.0.1 198.51.100.1 203.0.113.1 224.0.0.1 240.0.0.1 \
                  255.255.255.255 :: ::1 ::127.0.0.1 ::ffff:127.0.0.1 ::ffff:10.0.0.1 64:ff9b::a9fe:a9fe 64:ff9b:1::b00:1 \
                  2002:7f00:1:: 2002:a00:1:: 2001::1 2001:db8::1 3fff::1 100::1 fc00::1 fd00:ec2::254 fe80::1 fec0::1 ff02::1";
    for address in others.split_whitespace() {
        assert!(rejection("public:80", "http://a", address).await.is_some(), "{address}");
    }
    for address in "11.0.0.1 100.128.0.1 172.32.0.1 ::ffff:11.0.0.1 64:ff9b::b00:1 2002:b00:1:: 2a00::1".split(' ') {
        assert_eq!(rejection("public:80", "http://a", address).await, None, "{address}");
    }
}

#[tokio::test]
async fn only_what_is_listed_is_dialled() {
    const UNLISTED: Option<&str> = Some("push.allow has no entry for ");
    const NEEDS_RANGE: Option<&str> = Some("which a name in push.allow does not allow");
    const OWN: Option<&str> = Some("is a port of this cluster");
    for (allow, url, addresses, expected) in [
        ("", "http://a", "11.0.0.1", UNLISTED),
        ("public:443", "http://a", "11.0.0.1", UNLISTED),
        ("public:80", "http://a", "11.0.0.1 10.0.0.1", UNLISTED),
        ("public:80", "http://a", "", UNLISTED),
        ("public:80", "http://2130706433", "127.0.0.1", UNLISTED),
        ("public:80", "http://[::ffff:7f00:1]", "", UNLISTED),
        ("a.b:80", "http://A.B./path", "10.0.0.1", None),
        ("a.b:80", "http://x.a.b", "10.0.0.1", UNLISTED),
        ("*.svc:*", "http://a.b.svc:81", "10.0.0.1", None),
        ("*.svc:*", "http://svc", "10.0.0.1", UNLISTED),
        ("*.svc:*", "http://asvc", "10.0.0.1", UNLISTED),
        ("a:80", "http://a", "127.0.0.1", NEEDS_RANGE),
        ("a:80", "http://a", "10.0.0.1 169.254.169.254", NEEDS_RANGE),
        ("a:80", "http://a", "0.0.0.0", NEEDS_RANGE),
        ("a:80", "http://a", "fd00:ec2::254", NEEDS_RANGE),
        ("10.20.0.0/16:80", "http://a", "10.20.255.1", None),
        ("10.20.0.0/16:80", "http://10.21.0.1", "", UNLISTED),
        ("127.0.0.0/8:*,[::1]:*", "http://localhost:81", "::1 127.0.0.1", None),
        ("[::/0]:*", "http://[::ffff:127.0.0.1]", "", UNLISTED),
        ("0.0.0.0/0:*", "http://0.0.0.0:81", "", UNLISTED),
        ("0.0.0.0/0:*", "http://127.0.0.1:81", "", UNLISTED),
        ("0.0.0.0/0:*", "http://a", "169.254.169.254", UNLISTED),
        ("[fd00::/8]:*", "http://a", "fd00:ec2::254", UNLISTED),
        ("[::ffff:127.0.0.1]:81", "http://[::ffff:127.0.0.1]:81", "", None),
        ("127.0.0.0/8:*", "http://127.0.0.1:8080", "", OWN),
        ("127.0.0.0/8:*", "http://127.0.0.2:9092", "", OWN),
        ("0.0.0.0/0:*", "http://a:9092", THIS_HOST, OWN),
        ("0.0.0.0/0:*", "http://10.0.0.6:9093", "", OWN),
        ("0.0.0.0/0:*", "http://10.0.0.7:9092", "", None),
        ("0.0.0.0/0:*", "http://a:8080", THIS_HOST, None),
    ] {
        let found = rejection(allow, url, addresses).await;
        let is_expected = found.as_ref().zip(expected).map_or(found.as_deref() == expected, |(a, b)| a.contains(b));
        assert!(is_expected, "{allow} {url} {addresses}: {found:?}");
    }
}

/// A name had a public address when its subscription was created. Its owner then points it at the node's own network.
#[tokio::test]
async fn each_connection_is_checked_with_the_addresses_that_it_uses() {
    let (client, network) = client("public:80", "11.0.0.1", &[OK_AND_CLOSE]);
    assert!(get(&client, "http://a").await.is_ok());
    *network.addresses.lock() = "10.0.0.1";
    assert!(matches!(get(&client, "http://a").await, Err(RequestError::Forbidden(_))));
    assert_eq!(*network.resolved.lock(), ["a", "a"]);
    assert_eq!(*network.dialled.lock(), [SocketAddr::from(([11, 0, 0, 1], 80))]);
}

/// An endpoint that is allowed sends the node on to one that is not.
#[tokio::test]
async fn a_redirect_is_not_followed() {
    let redirect = "HTTP/1.1 307 Go\r\nlocation: http://10.0.0.1/\r\ncontent-length: 0\r\n\r\n";
    let (client, network) = client("0.0.0.0/0:80", "11.0.0.1", &[redirect]);
    assert_eq!(get(&client, "http://a").await.expect("an answer").status, 307);
    assert_eq!(*network.dialled.lock(), [SocketAddr::from(([11, 0, 0, 1], 80))]);
}

/// A request to a name server can carry data out of a network, too.
#[tokio::test]
async fn a_name_that_no_entry_could_allow_is_not_resolved() {
    let (client, network) = client("a:80,public:443", "11.0.0.1", &[OK]);
    assert!(matches!(get(&client, "http://b").await, Err(RequestError::Forbidden(_))));
    assert!(network.resolved.lock().is_empty());
}

#[tokio::test]
async fn a_listed_name_need_not_resolve_yet() {
    let (client, _) = client("a:80", "", &[OK]);
    assert_eq!(client.check(&"http://a".parse().expect("a URL")).await, Ok(()));
    assert!(matches!(get(&client, "http://a").await, Err(RequestError::Unconnected(_))));
}

#[tokio::test]
async fn only_a_request_on_a_reused_connection_is_sent_again() {
    let (reusing, network) = client("public:80", "11.0.0.1", &[OK]);
    for _ in 0..3 {
        assert_eq!(get(&reusing, "http://a").await.expect("an answer").body, Ok(Bytes::from("ok")));
    }
    assert_eq!(network.dialled.lock().len(), 3);

    let (failing, network) = client("public:80", "11.0.0.1", &[]);
    assert!(matches!(get(&failing, "http://a").await, Err(RequestError::Broken(_))));
    assert_eq!(network.dialled.lock().len(), 1);
}

#[tokio::test]
async fn a_long_body_is_not_read_but_its_status_counts() {
    let (client, _) = client("public:80", "11.0.0.1", &["HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\nabc"]);
    let response = get(&client, "http://a").await.expect("an answer");
    assert!(response.status.is_success() && response.body.is_err());
}

/// An endpoint has done the work, and a proxy before it writes headers as it likes.
#[tokio::test]
async fn an_answer_with_sloppy_or_many_headers_counts() {
    for headers in ["x : 1\r\n".to_owned(), "x: 1,\r\n 2\r\n".to_owned(), "x: 1\r\n".repeat(200)] {
        let answer: &'static str = format!("HTTP/1.1 200 OK\r\n{headers}content-length: 0\r\n\r\n").leak();
        let (client, _) = client("public:80", "11.0.0.1", &[answer]);
        assert_eq!(get(&client, "http://a").await.expect("an answer").status, 200, "{headers}");
    }
}

/// The server has got the request, so sending it again would do its work twice.
#[tokio::test]
async fn a_request_with_an_unreadable_answer_is_not_sent_again() {
    let (client, network) = client("public:80", "11.0.0.1", &[OK, "HTTP/1.1 200 OK\r\n(: 1\r\n\r\n"]);
    assert!(get(&client, "http://a").await.is_ok());
    assert!(matches!(get(&client, "http://a").await, Err(RequestError::Broken(_))));
    assert_eq!(network.dialled.lock().len(), 1);
}

/// A URL has http:// and the port for TLS, which answers with an alert. No handler has seen the request.
#[tokio::test]
async fn a_server_that_speaks_no_http_is_not_connected() {
    let (client, _) = client("public:80", "11.0.0.1", &["\x15\x03\x03\x00\x02\x02\x32"]);
    assert!(matches!(get(&client, "http://a").await, Err(RequestError::Unconnected(_))));
}

/// A server answered 401 to the head of a large request, and closed. The failed write counted as an attempt of the records.
#[tokio::test]
async fn an_answer_counts_although_the_server_has_not_read_the_request() {
    for (answer, status) in [("HTTP/1.1 401 X\r\ncontent-length: 0\r\n\r\n", Some(401)), ("", None)] {
        let network = RecordingNetwork { answers: vec![answer], answers_early: true, ..Default::default() };
        let client = HttpClient::new(Arc::new(network), None, Authorities::default());
        let response = get(&client, "http://192.0.2.1/").await;
        assert_eq!(response.ok().map(|response| response.status.as_u16()), status);
    }
}
