//! Clients log in by SASL before they may do anything else.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::time::{Duration, Instant};

use bytes::Bytes;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
use highwater_protocol::message::{
    ApiVersionsRequest, FetchRequest, FindCoordinatorRequest, JoinGroupRequest, MetadataRequest, SaslHandshakeRequest,
};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls::serves;
use highwater_tests::certificates::Certificates;
use highwater_tests::login_node::{LoginNode, is_closed};
use highwater_tests::sasl::{self, Scram};
use highwater_tests::size::scaled;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, http};

const BOTH: [Scram; 2] = [Scram::Sha256, Scram::Sha512];

#[test]
fn a_password_is_all_that_a_client_needs() {
    let node = LoginNode::start(&[]);
    for scram in BOTH {
        let mut wire = node.outside();
        let versions = wire.call(&ApiVersionsRequest::default(), 0).expect("answers");
        assert!([17, 36].iter().all(|key| versions.api_keys.iter().any(|one| one.api_key == *key)));
        let last = sasl::log_in(&mut wire, scram, "orders", "secret").expect("answers");
        assert_eq!(last.error_code, 0, "{last:?}");
        assert!(last.auth_bytes.starts_with(b"v="));
        assert!(serves(&mut wire));
    }
    let mut wire = node.outside();
    assert_eq!(sasl::log_in_plain(&mut wire, "orders", "secret").expect("answers").error_code, 0);
    assert!(serves(&mut wire));
}

/// Clients from before 2017 send their messages without a request around them.
#[test]
fn old_clients_log_in_with_bare_messages() {
    let node = LoginNode::start(&[]);
    let mut wire = node.outside();
    let request = SaslHandshakeRequest { mechanism: "PLAIN".to_owned() };
    assert_eq!(wire.call(&request, 0).expect("answers").error_code, 0);
    let message = b"\0orders\0secret";
    wire.send_bytes(&[&(message.len() as u32).to_be_bytes()[..], message].concat()).expect("sends");
    assert!(wire.receive_frame().expect("answers").is_empty());
    assert!(serves(&mut wire));
}

#[test]
fn a_failed_login_gets_the_same_answer_whatever_the_reason() {
    let node = LoginNode::start(&[]);
    let mut answers = Vec::new();
    for (user, password, reason) in [("orders", "wrong", "wrong password"), ("nobody", "secret", "unknown user")] {
        for scram in BOTH {
            let mut wire = node.outside();
            answers.push(sasl::log_in(&mut wire, scram, user, password).expect("answers"));
            assert!(is_closed(&mut wire));
            node.logged(reason);
        }
        let mut wire = node.outside();
        answers.push(sasl::log_in_plain(&mut wire, user, password).expect("answers"));
        assert!(is_closed(&mut wire));
        node.logged(reason);
    }
    let (wrong, unknown) = answers.split_at(3);
    assert_eq!(wrong, unknown);
    assert!(answers.iter().all(|answer| answer.error_code == ErrorCode::SaslAuthenticationFailed.number()));
    for message in ["admin\0orders\0secret", "\0orders\0secret\0more", "\0orders\0", "orders"] {
        let mut wire = node.outside();
        sasl::handshake(&mut wire, "PLAIN").expect("answers");
        let answer = sasl::authenticate(&mut wire, message.as_bytes()).expect("answers");
        assert_eq!(answer.error_code, ErrorCode::SaslAuthenticationFailed.number(), "{message:?}");
        assert!(is_closed(&mut wire), "{message:?}");
    }
}

/// Checking a password takes enough processor time to be measured.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn wrong_passwords_of_unknown_users_take_as_long_as_others() {
    let node = LoginNode::start(&[]);
    let mut used = [Duration::ZERO; 2];
    // They take turns, because a core is up to twice as fast while its other hardware thread is idle.
    for _ in 0..scaled(8, 50) {
        for (user, used) in ["orders", "nobody"].into_iter().zip(&mut used) {
            let before = node.process.processor_time();
            for attempt in 0..10 {
                let mut wire = node.outside();
                sasl::handshake(&mut wire, "PLAIN").expect("answers");
                sasl::authenticate(&mut wire, format!("\0{user}\0{attempt}").as_bytes()).expect("answers");
            }
            *used += node.process.processor_time() - before;
        }
    }
    let [known, unknown] = used;
    assert!(known < unknown * 3 / 2 && unknown < known * 3 / 2, "{known:?} for a user, {unknown:?} for an unknown one");
}

/// A client that asks twice about a user must not learn from the salt whether it exists.
#[test]
fn unknown_users_keep_their_salt() {
    let node = LoginNode::start(&[]);
    let salt = |user: &str| {
        let mut wire = node.outside();
        sasl::handshake(&mut wire, "SCRAM-SHA-256").expect("answers");
        let answer = sasl::authenticate(&mut wire, format!("n,,n={user},r=nonce").as_bytes()).expect("answers");
        let text = String::from_utf8(answer.auth_bytes.to_vec()).expect("text");
        assert!(text.starts_with("r=nonce") && text.ends_with(",i=4096"), "{text}");
        text.split(",s=").nth(1).expect("a salt").to_owned()
    };
    assert_eq!(salt("nobody"), salt("nobody"));
    assert_ne!(salt("nobody"), salt("somebody"));
}

/// Every key and version, before a login and during one, closes the connection. No handler sees it.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn only_a_login_is_possible_before_a_login() {
    const FROM_ONE_ADDRESS: usize = 50;
    let node = LoginNode::start(&[]);
    let keys = node.inside().call(&ApiVersionsRequest::default(), 0).expect("answers").api_keys;
    let keys = keys.iter().filter(|one| ![17, 18].contains(&one.api_key));
    let versions = keys.flat_map(|one| (one.min_version..=one.max_version).map(|version| (one.api_key, version)));
    let cases = versions.flat_map(|(key, version)| [(key, version, false), (key, version, true)]);
    let cases: Vec<_> = cases.filter(|(key, _, has_begun)| *key != 36 || !has_begun).collect();
    assert!(cases.len() > 300, "{} cases", cases.len());
    let handled = || {
        let (_, page) = http::get(node.process.http(), "/metrics").expect("answers");
        let lines = page.lines().filter(|line| line.starts_with("highwater_requests_total"));
        lines
            .map(|line| line.rsplit_once(' ').expect("a value"))
            .map(|(key, count)| (key.to_owned(), count.to_owned()))
            .collect()
    };
    let before: BTreeMap<String, String> = handled();
    let send = |(number, (key, version, has_begun)): (usize, (i16, i16, bool))| {
        let host = Ipv4Addr::new(127, 0, 1, u8::try_from(number / FROM_ONE_ADDRESS).expect("few"));
        let mut wire = Wire::connect_from(IpAddr::from(host), node.process.kafka()).expect("connects");
        if has_begun {
            sasl::handshake(&mut wire, "PLAIN").expect("answers");
        }
        let [key, version] = [key, version].map(i16::to_be_bytes);
        let frame = [&[0, 0, 0, 12][..], &key, &version, &[0, 0, 0, 1, 0xff, 0xff, 0, 0]].concat();
        wire.send_bytes(&frame).expect("sends");
        wire
    };
    let sent: Vec<Wire> = cases.iter().copied().enumerate().map(send).collect();
    for (case, mut wire) in cases.iter().zip(sent) {
        assert!(is_closed(&mut wire), "key, version, during a login: {case:?}");
    }
    assert_eq!(handled(), before, "no request was handled");
    node.logged("before the client has logged in");
    let mut wire = node.outside();
    wire.call(&ApiVersionsRequest::default(), 0).expect("answers");
    wire.send(&ApiVersionsRequest::default(), 0).expect("sends");
    assert!(is_closed(&mut wire), "the versions are known already");
    let refused = sasl::handshake(&mut node.outside(), "GSSAPI").expect("answers");
    assert_eq!(refused.error_code, ErrorCode::UnsupportedSaslMechanism.number());
    assert_eq!(refused.mechanisms, ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn impossible_lengths_and_tls_close_the_connection() {
    let node = LoginNode::start(&[]);
    let refused = |bytes: &[u8]| {
        let mut wire = node.outside();
        wire.send_bytes(bytes).expect("sends");
        assert!(is_closed(&mut wire), "{bytes:?}");
    };
    let lengths = [i32::MAX, -5, 16 * 1024 + 1].map(i32::to_be_bytes);
    let connections = scaled(300, 10_000);
    let many = || (0..connections).for_each(|number| refused(&lengths[number % 3]));
    many();
    let grown = node.process.growth_while(many);
    assert!(grown < 1 << 20, "{grown} bytes more for {connections} connections");
    refused(&[0x16, 3, 1, 0]);
    node.logged("started TLS on a listener without TLS");
}

/// Clients that send a byte a second do not reach the end of their TLS handshake or login.
#[test]
#[ignore = "needs ten seconds or more"]
fn slow_logins_end_after_ten_seconds() {
    let certificates = Certificates::new(&["localhost".to_owned()]);
    let node = LoginNode::start(&[
        ("listeners", "SASL_PLAINTEXT://127.0.0.1:0,INSIDE://127.0.0.1:0,SSL://127.0.0.1:0"),
        ("ssl.keystore.location", &certificates.text("localhost")),
    ]);
    let begun = Instant::now();
    let silent = node.outside();
    let mut slow = [node.outside(), node.outside(), Wire::connect(node.address("SSL")).expect("connects")];
    sasl::handshake(&mut slow[1], "PLAIN").expect("answers");
    // The beginning of a request, and of a TLS message of the same length.
    let request = [&1000i32.to_be_bytes()[..], &[0; 10]].concat();
    let hello = [&[0x16, 3, 1, 3, 232, 1, 0, 3, 228][..], &[3; 10]].concat();
    let messages = [&request, &request, &hello];
    for second in 0..10 {
        for (wire, message) in slow.iter_mut().zip(messages) {
            drop(wire.send_bytes(&message[second..=second]));
        }
        std::thread::sleep(Duration::from_secs(1));
    }
    for mut wire in [silent].into_iter().chain(slow) {
        assert!(is_closed(&mut wire));
    }
    let took = begun.elapsed();
    assert!(took > Duration::from_secs(9), "{took:?}");
    node.logged("no TLS handshake and login within 10 s");
}

#[test]
fn a_deleted_user_is_out_and_a_changed_password_keeps_connections() {
    let node = LoginNode::start(&[]);
    let scram = Scram::Sha512;
    let mut wire = node.outside();
    assert_eq!(sasl::log_in(&mut wire, scram, "orders", "secret").expect("answers").error_code, 0);
    assert_eq!(sasl::set_password(&mut node.inside(), scram, "orders", "new").expect("answers"), 0);
    assert!(serves(&mut wire), "the connection stays");
    let old = sasl::log_in(&mut node.outside(), scram, "orders", "secret").expect("answers");
    assert_eq!(old.error_code, ErrorCode::SaslAuthenticationFailed.number());
    assert_eq!(sasl::delete_password(&mut node.inside(), scram, "orders").expect("answers"), 0);
    assert!(is_closed(&mut wire));
    node.logged("its user was deleted");
}

#[test]
fn clients_log_in_again_on_a_live_connection() {
    let node = LoginNode::start(&[("connections.max.reauth.ms", "3000")]);
    let log_in = |wire: &mut Wire, user: &str| sasl::log_in(wire, Scram::Sha256, user, "secret");
    let mut wire = node.outside();
    let mut silent = node.outside();
    let begun = Instant::now();
    assert_eq!(log_in(&mut silent, "orders").expect("answers").session_lifetime_ms, 3000);
    assert_eq!(log_in(&mut wire, "orders").expect("answers").session_lifetime_ms, 3000);
    std::thread::sleep(Duration::from_millis(1500));
    // A request before it is answered first.
    wire.send(&MetadataRequest::default(), 12).expect("sends");
    wire.send(&SaslHandshakeRequest { mechanism: "SCRAM-SHA-256".to_owned() }, 1).expect("sends");
    assert_eq!(wire.receive::<MetadataRequest>(12).expect("answers").1.brokers.len(), 1);
    assert_eq!(wire.receive::<SaslHandshakeRequest>(1).expect("answers").1.error_code, 0);
    let client_first = "n=orders,r=again";
    let first = sasl::authenticate(&mut wire, format!("n,,{client_first}").as_bytes()).expect("answers");
    let challenge = std::str::from_utf8(&first.auth_bytes).expect("text");
    let key = Scram::Sha256.client_key("secret", challenge).expect("a challenge");
    let last = Scram::Sha256.last_message(&key, client_first, challenge).expect("a challenge");
    assert_eq!(sasl::authenticate(&mut wire, &last).expect("answers").error_code, 0);
    assert!(is_closed(&mut silent), "it did not log in again");
    assert!(begun.elapsed() >= Duration::from_secs(3));
    assert!(serves(&mut wire), "it did");
    assert!(log_in(&mut wire, "orders").is_err() || is_closed(&mut wire));
}

/// While a quota kept the node from reading a connection, its session ended, although the next login was waiting in the socket.
#[test]
fn a_login_that_waits_behind_a_quota_is_in_time() {
    let node = LoginNode::start(&[("connections.max.reauth.ms", "2000")]);
    calls::create_topic(&mut node.inside(), "t", 1, &[]).expect("answers").expect("is created");
    // Ten seconds of the rate are free, and each client has to wait for four more.
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record { value: Some(vec![0; 14_000].into()), ..Record::default() });
    let produce = calls::produce_request("t", 0, 1, builder.build().expect("a batch"));
    let [mut renewing, mut asking, mut silent] = ["renewing", "asking", "silent"].map(|client| {
        let quota = calls::set_quota(&mut node.inside(), ("client-id", client), "producer_byte_rate", 1000.0);
        quota.expect("answers").expect("is set");
        let mut wire = node.outside();
        wire.set_client_id(client);
        assert_eq!(sasl::log_in_plain(&mut wire, "orders", "secret").expect("answers").error_code, 0);
        assert!(wire.call(&produce, calls::PRODUCE).expect("answers").throttle_time_ms > 2000);
        wire
    });
    asking.send(&MetadataRequest::default(), 12).expect("sends");
    assert_eq!(sasl::log_in_plain(&mut renewing, "orders", "secret").expect("answers").error_code, 0);
    assert!(serves(&mut renewing));
    assert!(is_closed(&mut asking), "after the end, nothing but a login is answered");
    assert!(is_closed(&mut silent));
}

/// A consumer that does not log in again gets no more records, but what it asked before is answered.
#[test]
fn after_the_end_of_a_session_only_earlier_requests_are_answered() {
    const SESSION: Duration = Duration::from_secs(1);
    let node = LoginNode::start(&[("connections.max.reauth.ms", "1000"), ("group.initial.rebalance.delay.ms", "1500")]);
    calls::create_topic(&mut node.inside(), "t", 1, &[]).expect("answers").expect("is created");
    let find = FindCoordinatorRequest { key: "g".to_owned(), ..FindCoordinatorRequest::default() };
    assert_eq!(node.inside().call(&find, 3).expect("answers").error_code, 0);
    let mut wires = [node.outside(), node.outside()];
    let begun = Instant::now();
    for wire in &mut wires {
        assert_eq!(sasl::log_in(wire, Scram::Sha256, "orders", "secret").expect("answers").session_lifetime_ms, 1000);
    }
    let [mut fetching, mut joining] = wires;
    let partition = FetchPartition {
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    let topic = FetchTopic { topic: "t".to_owned(), partitions: vec![partition], ..FetchTopic::default() };
    let fetch = FetchRequest {
        replica_id: -1,
        max_wait_ms: 600_000,
        min_bytes: 1,
        max_bytes: 1 << 20,
        session_epoch: -1,
        topics: vec![topic],
        ..FetchRequest::default()
    };
    let join = JoinGroupRequest {
        group_id: "g".to_owned(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 10_000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".to_owned(), metadata: Bytes::from_static(b"s") }],
        ..JoinGroupRequest::default()
    };
    fetching.send(&fetch, calls::FETCH).expect("sends");
    joining.send(&join, 3).expect("sends");
    joining.send(&fetch, calls::FETCH).expect("sends");
    assert!(is_closed(&mut fetching), "it waited for records across the end");
    let ended = begun.elapsed();
    assert!(ended >= SESSION, "{ended:?}");
    // Too late: the broker has stopped reading.
    drop(joining.send(&MetadataRequest::default(), 12));
    assert_eq!(joining.receive::<JoinGroupRequest>(3).expect("answers").1.error_code, 0);
    assert!(is_closed(&mut joining), "neither records nor metadata follow");
}

#[test]
fn nobody_becomes_somebody_else() {
    let node = LoginNode::start(&[]);
    assert_eq!(sasl::set_password(&mut node.inside(), Scram::Sha256, "billing", "secret").expect("answers"), 0);
    let logged_in = || {
        let mut wire = node.outside();
        assert_eq!(sasl::log_in(&mut wire, Scram::Sha256, "orders", "secret").expect("answers").error_code, 0);
        wire
    };
    let mut wires = [logged_in(), logged_in(), logged_in()];
    assert!(sasl::handshake(&mut wires[0], "SCRAM-SHA-256").is_err(), "it has only just logged in");
    std::thread::sleep(Duration::from_millis(1100));
    assert!(sasl::handshake(&mut wires[1], "SCRAM-SHA-512").is_err(), "another mechanism");
    let other = sasl::log_in(&mut wires[2], Scram::Sha256, "billing", "secret").expect("answers");
    assert_eq!(other.error_code, ErrorCode::SaslAuthenticationFailed.number());
    assert!(is_closed(&mut wires[2]));
}

#[test]
fn a_listener_without_logins_says_so() {
    let node = LoginNode::start(&[]);
    let mut wire = node.inside();
    let state = ErrorCode::IllegalSaslState.number();
    assert_eq!(sasl::handshake(&mut wire, "PLAIN").expect("answers").error_code, state);
    assert_eq!(sasl::authenticate(&mut wire, b"").expect("answers").error_code, state);
    assert!(serves(&mut wire));
}

#[test]
fn tls_at_a_port_without_it_is_not_reset() {
    let node = LoginNode::start(&[]);
    let mut wire = node.outside();
    wire.send_bytes(&[0x16, 3, 1, 0, 1, 1]).expect("sends");
    assert_eq!(wire.receive_frame().expect_err("is closed").kind(), std::io::ErrorKind::UnexpectedEof);
}
