//! Hosts and principals of ACLs. Hosts were compared as text, so a DENY for a network or for Java's spelling of an IPv6 address was
//! stored and ignored.

use highwater_core::controller::ControllerMachine;
use highwater_core::controller::security::acls::{Subject, Verdict};
use highwater_core::machine::Machine;
use highwater_protocol::acl::{Operation, ResourceType};

use super::TestController;
use crate::transcript::{Command, Script};

/// Returns a snapshot's change that denies all operations on topic t, as every release writes it.
fn stored_denial(principal: &str, host: &str) -> Vec<u8> {
    let field = |tag: u8, bytes: &[u8]| [&[tag << 3 | 2, u8::try_from(bytes.len()).expect("short")], bytes].concat();
    let texts = [field(2, b"t"), field(4, principal.as_bytes()), field(5, host.as_bytes())].concat();
    field(1, &field(15, &[&[1 << 3, 2, 3 << 3, 3, 6 << 3, 2, 7 << 3, 2], &texts[..]].concat()))
}

#[test]
fn stored_rules_deny_the_addresses_that_their_hosts_stand_for() {
    let clients = ["10.0.0.1", "10.1.0.0", "11.0.0.0", "::1", "2001:db8::7", "fe80::1"];
    for (host, expected) in [
        ("10.0.0.1", "10.0.0.1"),
        ("10.0.0.1/32", "10.0.0.1"),
        ("10.0.0.0/8", "10.0.0.1 10.1.0.0"),
        ("10.0.7.7/16", "10.0.0.1"),
        ("0.0.0.0/0", "10.0.0.1 10.1.0.0 11.0.0.0"),
        ("::ffff:10.0.0.1", "10.0.0.1"),
        ("0:0:0:0:0:FFFF:A00:1", "10.0.0.1"),
        ("::ffff:10.0.0.0/104", "10.0.0.1 10.1.0.0"),
        ("0:0:0:0:0:0:0:1", "::1"),
        ("[::1]", "::1"),
        ("2001:0DB8::/32", "2001:db8::7"),
        ("::/0", "::1 2001:db8::7 fe80::1"),
        ("fe80:0:0:0:0:0:0:1%2", "fe80::1"),
        ("localhost", ""),
    ] {
        let image = ControllerMachine::load(&stored_denial("User:a", host)).expect("loads").view();
        assert_eq!(image.security.acls.iter().map(|acl| acl.host).collect::<Vec<_>>(), [host]);
        let is_denied = |host: &&str| {
            let who = Subject { principal: "User:a", host, groups: None };
            matches!(image.security.acls.decide(&who, Operation::Read, ResourceType::Topic, "t"), Verdict::Denied(_))
        };
        assert_eq!(clients.into_iter().filter(is_denied).collect::<Vec<_>>().join(" "), expected, "{host}");
    }
}

#[test]
fn what_can_never_match_is_rejected() {
    let mut bench = TestController::new();
    bench.run(&Command::parse("register 1"));
    let hosts =
        "localhost 10.0.0.* 10.0.0 010.0.0.1 10.0.0.1:9092 /10.0.0.1 10.0.0.0/33 10.0.0.0/ ::/129 a/8 fe80::1%2 ::/+1";
    let hosts = hosts.split(' ').map(|host| (format!("acl deny User:a read topic:t host={host}"), "match the host"));
    let others = [
        ("acl deny Role:a read topic:t", "match the principal"),
        ("acl deny Group:* read topic:t", "have no patterns"),
        ("acl deny Group:SSO:a read topic:t", "Group:sso:NAME"),
        ("acl deny user:a read topic:t", "match the principal"),
        ("acl deny User: read topic:t", "match the principal"),
        ("acl deny User:team-* read topic:t", "name each user"),
        ("acl deny User:a read topic:orders*", "no topic can match"),
        ("acl deny User:a read topic:*...", "no topic can match"),
        ("quota user=User:a producer_byte_rate=1", "leave out User:"),
        ("quota ip=10.0.0.0/8 connection_creation_rate=1", "not a valid IP address"),
    ];
    for (line, reason) in hosts.chain(others.map(|(line, reason)| (line.to_owned(), reason))) {
        let answer = bench.run(&Command::parse(&line));
        assert!(answer.contains("InvalidRequest") && answer.contains(reason), "{line}: {answer}");
    }
    assert_eq!(bench.image().security.epoch, 0);
}

#[test]
fn a_stored_rule_that_can_never_match_can_be_deleted() {
    let mut bench = TestController::new();
    bench.run(&Command::parse("register 1"));
    let snapshot = [super::saved(&bench.machine), stored_denial("Group:a", "localhost")].concat();
    bench.machine = ControllerMachine::load(&snapshot).expect("loads");
    assert_eq!(bench.run(&Command::parse("delete-acls topic:t principal=Group:a host=localhost")), "1 acls None\n");
}
