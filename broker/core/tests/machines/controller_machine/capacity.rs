//! Limits of what clients can pile up in the controller. There were none.

use highwater_core::controller::FreeMemory;
use highwater_protocol::acl::Permission;
use highwater_protocol::capacity::{MAX_ACLS, MAX_IMPORTED_USERS, MAX_QUOTAS, MAX_USERS, NAME_BYTES};

use super::TestController;
use crate::transcript::{Command, Script};

#[test]
fn names_have_a_limit() {
    let mut bench = TestController::new();
    bench.run(&Command::parse("register 1"));
    for (line, length) in [
        ("acl allow User:NAME read topic:t", NAME_BYTES - "User:".len()),
        ("acl allow User:a read group:NAME", NAME_BYTES),
        ("credential NAME 256", NAME_BYTES),
        ("credential a 256 salt=NAME", NAME_BYTES),
        ("import iNAME 256", NAME_BYTES - 1),
        ("quota user=NAME producer_byte_rate=1", NAME_BYTES),
        ("quota client-id=NAME producer_byte_rate=1", NAME_BYTES),
    ] {
        let mut is_stored = |length| {
            let before = bench.image().security.epoch;
            let answer = bench.run(&Command::parse(&line.replace("NAME", &"n".repeat(length))));
            (bench.image().security.epoch > before, answer.contains("the limit is 1024"))
        };
        assert_eq!([is_stored(length + 1), is_stored(length)], [(false, true), (true, false)], "{line}");
    }
}

#[test]
fn counts_have_a_limit_and_deleting_makes_room() {
    let kinds = [
        (
            1000,
            ("incremental-alter", "metrics:m# set:interval.ms=500"),
            ("incremental-alter", "metrics:m# delete:interval.ms"),
        ),
        (MAX_ACLS, ("acl", "allow User:a read topic:t#"), ("delete-acls", "topic:t#")),
        (MAX_USERS, ("credential", "u# 256"), ("credential", "u# 256 gone")),
        (MAX_QUOTAS, ("quota", "user=u# producer_byte_rate=1"), ("quota", "user=u# producer_byte_rate=")),
    ];
    let is_long = test_size::size() == test_size::Size::Long;
    for (limit, (create, new), (delete, old)) in kinds.into_iter().filter(|(limit, ..)| is_long || *limit <= 1000) {
        let mut bench = TestController::large();
        let rejected = |answer: String| answer.matches(&format!("the limit is {limit}: delete unused ones")).count();
        assert_eq!(rejected(bench.run_for_each(create, new, 0..limit + 2)), 2, "{new}");
        assert_eq!(rejected(bench.run_for_each(create, new, 0..1)), 0, "what exists needs no room: {new}");
        bench.run_for_each(delete, old, 0..1);
        assert_eq!(rejected(bench.run_for_each(create, new, limit + 2..limit + 4)), 1, "{new}");
    }
}

#[test]
fn an_import_has_a_limit() {
    let mut bench = TestController::new();
    bench.run(&Command::parse("register 1"));
    let mut import = |count| {
        let users: Vec<String> = (0..count).map(|number| format!("u{number} 256")).collect();
        bench.run(&Command::parse(&format!("import {}", users.join(" + "))))
    };
    assert!(import(MAX_IMPORTED_USERS + 1).contains("1001 users, and the limit is 1000"));
    assert_eq!(import(MAX_IMPORTED_USERS).matches("created").count(), MAX_IMPORTED_USERS);
}

#[test]
fn the_limit_of_replicas_follows_the_memory() {
    let mut bench = TestController::new();
    bench.run(&Command::parse("register 1"));
    bench.machine.set_free_memory(FreeMemory { max_replicas: [(1, 10)].into(), ..FreeMemory::default() });
    let answer = bench.run(&Command::parse("create a partitions=8 + b partitions=3"));
    assert!(answer.contains("the memory of node 1 leaves room for 2 more replicas"), "{answer}");
}

/// The most ACLs of a cluster took all the memory of a node with 256 MiB.
#[test]
fn the_limits_of_rules_and_users_follow_the_memory() {
    for (limit, create, new) in [
        (2000, "acl", "allow User:a read topic:t#"),
        (1000, "credential", "u# 256"),
        (1000, "import", "u# 256"),
        (1000, "quota", "user=u# producer_byte_rate=1"),
        (1000, "incremental-alter", "group:g# set:consumer.session.timeout.ms=50000"),
    ] {
        let mut bench = TestController::large();
        bench.machine.set_free_memory(FreeMemory { least_bytes: Some(0), ..FreeMemory::default() });
        let few = bench.run_for_each(create, new, 0..limit);
        assert!(!few.contains("the limit is"), "a few need no free memory");

        let answer = bench.run_for_each(create, new, limit..limit + 2);
        let advice = format!("the limit is {limit}: delete unused ones first, or give the nodes more memory");
        assert_eq!(answer.matches(&advice).count(), 2, "{answer}");

        bench.machine.set_free_memory(FreeMemory { least_bytes: Some(4000), ..FreeMemory::default() });
        let answer = bench.run_for_each(create, new, limit..limit + 5);
        assert_eq!(answer.matches("the limit is").count(), 2, "{answer}");
    }
}

/// Replicas that a client or a plan put on one node were not checked against its memory.
#[test]
fn a_full_node_gets_no_replicas_in_any_way() {
    let mut bench = TestController::new();
    for line in ["register 1", "create t partitions=4 replicas=1", "register 2"] {
        bench.run(&Command::parse(line));
    }
    bench.machine.set_free_memory(FreeMemory { max_replicas: [(1, 100), (2, 1)].into(), ..FreeMemory::default() });
    let mut run = |line| bench.run(&Command::parse(line));

    for line in ["create a at=0:2 at=1:2", "create-partitions t count=6 at=2 at=2", "reassign t 0=2 1=2"] {
        let answer = run(line);
        assert_eq!(answer.matches("node 2 lacks the memory for more replicas").count(), 1, "{line}: {answer}");
    }
    assert!(!run("reassign t 0=cancel").contains("memory"));

    run("balance");
    run("continue without-memory=2");
    assert!(!run("moves").contains("started"));
    run("continue");
    assert!(run("moves").contains("started"));
}

/// One entry removed all ACLs that a filter found, however little memory a node had for it.
#[test]
fn acls_are_deleted_in_parts_that_fit_and_denials_go_last() {
    let mut bench = TestController::large();
    let name = "n".repeat(1000);
    bench.run_for_each("acl", &format!("deny User:a read topic:a#{name}"), 0..100);
    bench.run_for_each("acl", &format!("allow User:a read topic:b#{name}"), 0..1500);
    bench.machine.set_free_memory(FreeMemory { least_bytes: Some(0), ..FreeMemory::default() });

    let mut left = Vec::new();
    while bench.run(&Command::parse("delete-acls all")).contains("repeat the request") {
        let image = bench.image();
        let count = |permission| image.security.acls.iter().filter(|acl| acl.permission == permission).count();
        left.push((count(Permission::Allow), count(Permission::Deny)));
    }
    assert!(matches!(left[..], [(700..800, 100), (1..100, 100)]), "{left:?}");
    assert!(bench.image().security.acls.is_empty());
}

/// Settings with long values could fill a node, because only their number was limited.
#[test]
fn long_settings_need_free_memory() {
    let mut bench = TestController::large();
    bench.machine.set_free_memory(FreeMemory { least_bytes: Some(1000), ..FreeMemory::default() });
    let mut is_stored = |length| {
        let line = format!("incremental-alter broker:1 set:unknown={}", "v".repeat(length));
        !bench.run(&Command::parse(&line)).contains("lacks the memory")
    };
    assert_eq!([is_stored(1001), is_stored(1000), is_stored(2000), is_stored(10)], [false, true, true, true]);
}
