//! The PROXY protocol of load balancers.

use std::io::Read;
use std::net::SocketAddr;
use std::time::Duration;

use highwater_protocol::message::ApiVersionsRequest;
use highwater_tests::calls;
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;

const BALANCER: &str = "127.0.0.2";
const STRANGER: &str = "127.0.0.3";
const TEXT: &[u8] = b"PROXY TCP6 2001:db8::7 2001:db8::1 40000 9092\r\n";
/// From 192.0.2.8, with an empty extension.
const BINARY: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0f\xc0\0\x02\x08\xc0\0\x02\x01\x9c\x40\x23\x84\x04\0\0";
const HEALTH_CHECK: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0";

fn start() -> TestNode {
    TestNode::start(&[
        ("proxy.listeners", "plaintext,http"),
        ("proxy.addresses", BALANCER),
        ("max.connections.per.ip.overrides", "127.0.0.2:1,192.0.2.8:1"),
    ])
}

fn connect(from: &str, to: SocketAddr, header: &[u8]) -> Wire {
    let mut wire = Wire::connect_from(from.parse().expect("an address"), to).expect("connects");
    wire.send_bytes(header).expect("sends");
    wire
}

fn is_served(mut wire: Wire) -> bool {
    wire.call(&ApiVersionsRequest::default(), 0).is_ok()
}

fn expect_log(node: &TestNode, text: &str) {
    assert!(node.process.wait_for_log(text, Duration::from_secs(30)).is_some(), "the log lacks {text}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn limits_and_the_audit_log_see_the_address_in_the_header() {
    let node = start();
    let kafka = node.process.kafka();
    let mut open = Vec::new();
    for (header, address) in [(TEXT, "2001:db8:"), (BINARY, "192.0.2.8"), (HEALTH_CHECK, BALANCER)] {
        let mut wire = connect(BALANCER, kafka, header);
        calls::create_topic(&mut wire, &format!("t{}", open.len()), 1, &[]).expect("answers").expect("creates");
        // The line of the audit log is a string in the JSON of the node's log.
        expect_log(&node, &format!(r#"\"address\":\"{address}"#));
        open.push(wire);
    }
    assert!(!is_served(connect(BALANCER, kafka, BINARY)));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn only_the_named_addresses_send_a_header_and_they_have_to() {
    let node = start();
    let kafka = node.process.kafka();
    assert!(is_served(connect(STRANGER, kafka, b"")));
    assert!(is_served(connect(BALANCER, kafka, b"\r\n\r\n\0\r\nQUIT\n\x20\x11\0\0")), "a health check");
    let _idle = connect(BALANCER, kafka, b"");
    expect_log(&node, "may have been idle");
    for (from, header, reason) in [
        (STRANGER, BINARY, "it began with a PROXY header"),
        (BALANCER, b"", "sent no PROXY header"),
        (BALANCER, b"PROXY TCP4 a b 1 2\r\n", "version 1 is wrong"),
        (BALANCER, b"\r\n\r\n\0\r\nQUIT\n\x21\x11\xff\xff", "longer than 4096 bytes"),
    ] {
        assert!(!is_served(connect(from, kafka, header)));
        expect_log(&node, reason);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn an_http_caller_behind_a_load_balancer_is_not_local() {
    let node = start();
    let request = b"GET /subjects HTTP/1.1\r\nHost: localhost\r\n\r\n";
    let status = |from, header: &[u8]| {
        let mut start = [0; 12];
        connect(from, node.process.http(), &[header, request].concat()).stream().read_exact(&mut start).ok()?;
        Some(start)
    };
    assert_eq!(status(STRANGER, b""), Some(*b"HTTP/1.1 200"));
    assert_eq!(status(BALANCER, HEALTH_CHECK), Some(*b"HTTP/1.1 403"));
    assert_eq!(status(STRANGER, TEXT), None);
    expect_log(&node, "it began with a PROXY header");
}
