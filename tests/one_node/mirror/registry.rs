//! Mirrors of other projects' registries, which limit requests and answers.

use std::time::Duration;

use highwater_protocol::message::{AlterMirrorsRequest, AlterMirrorsResponse};
use highwater_tests::endpoint::{Call, Endpoint, Reply};
use highwater_tests::mirror::{DEADLINE, accepted};
use highwater_tests::wait;
use serde_json::json;

use super::{OneNodeCluster, creation};

const INTERVAL: Duration = Duration::from_millis(25);
/// The requests that a mirror may have on their way at once.
const IN_FLIGHT: usize = 8;

/// Answers as a registry without paging does. Each subject has one version.
fn answer(call: &Call, subjects: usize) -> Reply {
    let path = call.path.split('?').next().expect("a path");
    let body = match path.split('/').skip(1).collect::<Vec<_>>()[..] {
        ["schemas", "types"] => json!(["AVRO"]),
        ["contexts"] => json!(["."]),
        ["config", ..] => json!({ "compatibilityLevel": "BACKWARD" }),
        ["subjects"] => (0..subjects).map(|number| format!("subject-{number}")).collect(),
        ["subjects", _, "versions"] => json!([1]),
        ["subjects", name, "versions", _] => json!({ "subject": name, "version": 1, "id": 1, "schema": "\"long\"" }),
        _ => return Reply::Status(404),
    };
    Reply::Body(body.to_string())
}

fn dry_run(registry: &Endpoint) -> AlterMirrorsResponse {
    let source = OneNodeCluster::with_topic(1);
    let mut target = OneNodeCluster::start();
    let request = creation(source.address(), &[("registry", &format!("http://{}", registry.address()))]);
    accepted(&mut target.wire, &AlterMirrorsRequest { validate_only: true, ..request })
}

/// A busy host can only make the requests slower.
#[track_caller]
fn assert_paced(calls: &[Call], pause: Duration) {
    let took = calls[calls.len() - 1].at - calls[0].at;
    let turns = calls.len() - 2 * IN_FLIGHT;
    assert!(took >= pause + INTERVAL * turns as u32, "{} requests took {took:?}", calls.len());
}

/// A mirror used up the rate limit of the registry that production depended on.
#[test]
fn a_running_mirror_paces_its_requests() {
    let registry = Endpoint::start(|call| answer(call, 40));
    let source = OneNodeCluster::with_topic(1);
    let _target =
        OneNodeCluster::mirroring(source.address(), &[("registry", &format!("http://{}", registry.address()))]);
    registry.take_calls();

    wait::until("a pass runs", DEADLINE, || registry.calls().len() >= 120);
    assert_paced(&registry.calls(), Duration::ZERO);
}

#[test]
fn a_command_slows_down_once_the_registry_asks_for_it() {
    let mut is_first = true;
    let registry = Endpoint::start(move |call| match std::mem::take(&mut is_first) {
        true => Reply::Header(429, "retry-after: 1".to_owned()),
        false => answer(call, 20),
    });

    assert_eq!(dry_run(&registry).schemas, 20);
    assert_paced(&registry.calls(), Duration::from_secs(1));
}

/// An older Apicurio answers each request for a page with its first subjects, and the mirror took that for the end.
#[test]
fn a_list_of_subjects_that_may_be_cut_is_a_finding() {
    for (subjects, is_finding) in [(100, true), (7, false)] {
        let findings = format!("{:?}", dry_run(&Endpoint::start(move |call| answer(call, subjects))).findings);
        assert_eq!(findings.contains(&format!("lists exactly {subjects} subjects")), is_finding, "{findings}");
    }
}

#[test]
fn a_list_of_versions_that_was_cut_is_a_finding() {
    let registry = Endpoint::start(|call| {
        if call.path.contains("/versions?") {
            Reply::Body(json!(Vec::from_iter(1..=100)).to_string())
        } else if call.path.contains("/versions/latest") {
            Reply::Body(json!({ "subject": "subject-0", "version": 120, "id": 2, "schema": "\"int\"" }).to_string())
        } else {
            answer(call, 1)
        }
    });

    let findings = format!("{:?}", dry_run(&registry).findings);
    assert!(findings.contains("only 100 versions of subject-0, and its latest is 120"), "{findings}");
}
