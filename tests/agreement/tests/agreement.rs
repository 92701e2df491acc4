//! Highwater answers as Apache Kafka 4.4 did when the transcript was taken.
//!
//! `AGREEMENT_KAFKA=host:port` takes a new transcript from that broker first, `REWRITE=1` regenerates docs/reference/compatibility.md.

use std::net::SocketAddr;

use highwater_agreement::report::{Report, page_path};
use highwater_agreement::side::{Answer, CaseName, Side};
use highwater_agreement::{scenarios, transcript};
use highwater_tests::node::TestNode;

/// Fewer would mean that some were lost on the way.
const CASES: usize = 1_500;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn highwater_answers_as_kafka_does() {
    if let Ok(kafka) = std::env::var("AGREEMENT_KAFKA") {
        transcript::write(&asked(kafka.parse().expect("host:port")));
    }
    // As the script starts Kafka: nobody waits for more members, and ACLs count once there is one.
    let settings = &[
        ("group.initial.rebalance.delay.ms", "0"),
        ("group.consumer.assignment.interval.ms", "0"),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("allow.everyone.if.no.acl.found", "true"),
    ];
    let node = TestNode::start(settings);
    let report = Report::new(&transcript::read(), &asked(node.process.kafka()));
    let page = report.page();
    if std::env::var_os("REWRITE").is_some() {
        std::fs::write(page_path(), &page).expect("writes");
    }
    assert!(report.open.is_empty(), "{} open differences:\n{}", report.open.len(), report.open.join("\n"));
    assert!(report.cases() >= CASES, "only {} cases", report.cases());
    let committed = std::fs::read_to_string(page_path()).unwrap_or_default();
    assert!(committed == page, "docs/reference/compatibility.md is out of date: run with REWRITE=1");
}

fn asked(address: SocketAddr) -> Vec<(CaseName, Answer)> {
    let mut side = Side::new(address);
    scenarios::run(&mut side);
    side.answers
}
