//! The requests of Kafka's tools that change ACLs and users.

use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use highwater_client::{Client, Kind, Record, Sasl};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use highwater_protocol::message::create_acls_request::AclCreation;
use highwater_protocol::message::delete_acls_request::DeleteAclsFilter;
use highwater_protocol::message::describe_user_scram_credentials_request::UserName;
use highwater_protocol::message::*;
use highwater_tests::node::TestNode;
use highwater_tests::process::pause;
use highwater_tests::programs::binary;

use highwater_tests::login_node::LoginNode;

const ANY: i8 = 1;
const TOPIC: i8 = 2;
const LITERAL: i8 = 3;
const READ: i8 = 3;
const ALLOW: i8 = 3;

/// Turns ACLs on for everybody but the tests.
const WITH_ACLS: [(&str, &str); 2] = [
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("super.users", "User:ANONYMOUS"),
];

fn acl(name: &str) -> AclCreation {
    AclCreation {
        resource_type: TOPIC,
        resource_name: name.to_owned(),
        resource_pattern_type: LITERAL,
        principal: "User:orders".to_owned(),
        host: "*".to_owned(),
        operation: READ,
        permission_type: ALLOW,
    }
}

fn all_acls() -> DescribeAclsRequest {
    DescribeAclsRequest {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    }
}

fn deletion(name: &str) -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: TOPIC,
        resource_name_filter: Some(name.to_owned()),
        pattern_type_filter: LITERAL,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    }
}

fn password(user: &str, mechanism: i8, iterations: i32) -> ScramCredentialUpsertion {
    ScramCredentialUpsertion {
        name: user.to_owned(),
        mechanism,
        iterations,
        salt: "salt".into(),
        salted_password: vec![7; 32].into(),
    }
}

fn code(number: i16) -> ErrorCode {
    ErrorCode::from_number(number)
}

#[test]
fn acls_outlive_a_restart() {
    let mut node = TestNode::start(&WITH_ACLS);
    let mut wire = node.connect();
    let creations = vec![acl("a"), acl("b"), acl(""), acl("a")];
    let created = wire.call(&CreateAclsRequest { creations }, 3).expect("answers");
    let codes: Vec<ErrorCode> = created.results.iter().map(|one| code(one.error_code)).collect();
    assert_eq!(codes, [ErrorCode::None, ErrorCode::None, ErrorCode::InvalidRequest, ErrorCode::None]);
    let deleted = wire.call(&DeleteAclsRequest { filters: vec![deletion("b")] }, 3).expect("answers");
    assert_eq!(deleted.filter_results[0].matching_acls.len(), 1);
    node.restart();
    let mut wire = node.connect();
    let found = wire.call(&all_acls(), 3).expect("answers");
    let names: Vec<&str> = found.resources.iter().map(|one| one.resource_name.as_str()).collect();
    assert_eq!((code(found.error_code), names), (ErrorCode::None, vec!["a"]));
    assert_eq!(found.resources[0].acls[0].principal, "User:orders");
}

#[test]
fn without_acls_their_requests_are_rejected() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    let found = wire.call(&all_acls(), 3).expect("answers");
    let created = wire.call(&CreateAclsRequest { creations: vec![acl("a")] }, 3).expect("answers");
    let deleted = wire.call(&DeleteAclsRequest { filters: vec![deletion("a")] }, 3).expect("answers");
    let codes = [found.error_code, created.results[0].error_code, deleted.filter_results[0].error_code];
    assert_eq!(codes.map(code), [ErrorCode::SecurityDisabled; 3]);
}

#[test]
fn credentials_are_described_without_their_keys() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    let upsertions = vec![password("a", 1, 4096), password("b", 2, 8192), password("c", 2, 100), password("", 1, 4096)];
    let deletions = vec![ScramCredentialDeletion { name: "d".to_owned(), mechanism: 1 }];
    let altered = wire.call(&AlterUserScramCredentialsRequest { deletions, upsertions }, 0).expect("answers");
    let results: Vec<_> = altered.results.iter().map(|one| (one.user.as_str(), code(one.error_code))).collect();
    let expected = [
        ("", ErrorCode::UnacceptableCredential),
        ("a", ErrorCode::None),
        ("b", ErrorCode::None),
        ("c", ErrorCode::UnacceptableCredential),
        ("d", ErrorCode::ResourceNotFound),
    ];
    assert_eq!(results, expected);

    let all = wire.call(&DescribeUserScramCredentialsRequest { users: None }, 0).expect("answers");
    let infos: Vec<_> = all
        .results
        .iter()
        .map(|one| (one.user.as_str(), one.credential_infos[0].mechanism, one.credential_infos[0].iterations))
        .collect();
    assert_eq!(infos, [("a", 1, 4096), ("b", 2, 8192)]);
    let named = ["a", "c", "b", "b"].map(|name| UserName { name: name.to_owned() });
    let some = wire.call(&DescribeUserScramCredentialsRequest { users: Some(named.to_vec()) }, 0).expect("answers");
    let codes: Vec<ErrorCode> = some.results.iter().map(|one| code(one.error_code)).collect();
    assert_eq!(codes, [ErrorCode::None, ErrorCode::DuplicateResource, ErrorCode::ResourceNotFound]);
}

/// Writes one record after the other until there is an error, and returns that.
async fn write_until_an_error(client: Client, written: Arc<AtomicU64>) -> highwater_client::Error {
    let producer = client.producer().build();
    loop {
        match producer.send(Record::new("t").value("v")).await {
            Ok(_) => written.fetch_add(1, Ordering::Relaxed),
            Err(error) => return error,
        };
    }
}

#[test]
#[ignore = "needs ten seconds or more"]
fn a_new_password_cuts_off_a_hundred_writing_clients_only_with_disconnect() {
    const CLIENTS: usize = 100;
    const DEADLINE: Duration = Duration::from_secs(120);
    let node = LoginNode::start(&[]);
    let operate = |inside: SocketAddr, verb: &[&str]| {
        let done = Command::new(binary()).args(verb).args(["-b", &inside.to_string()]).output().expect("runs");
        assert!(done.status.success(), "{verb:?}: {}", String::from_utf8_lossy(&done.stderr));
    };
    operate(node.address("INSIDE"), &["topic", "create", "t"]);
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let builder = Client::builder(node.process.kafka().to_string()).sasl(Sasl::password("orders", "secret"));
    let written: Vec<Arc<AtomicU64>> = (0..CLIENTS).map(|_| Arc::default()).collect();
    let start = |count: &Arc<AtomicU64>| {
        let client = runtime.block_on(builder.clone().connect()).expect("logs in");
        runtime.spawn(write_until_an_error(client, Arc::clone(count)))
    };
    let clients: Vec<_> = written.iter().map(start).collect();
    let all_continue = || {
        let before: Vec<u64> = written.iter().map(|count| count.load(Ordering::Relaxed)).collect();
        let begun = Instant::now();
        while written.iter().zip(&before).any(|(count, before)| count.load(Ordering::Relaxed) < before + 2) {
            assert!(begun.elapsed() < DEADLINE && clients.iter().all(|one| !one.is_finished()), "all write on");
            pause();
        }
    };
    all_continue();
    operate(node.address("INSIDE"), &["user", "password", "orders"]);
    all_continue();
    operate(node.address("INSIDE"), &["user", "password", "orders", "--disconnect"]);
    for client in clients {
        let error = runtime.block_on(async { tokio::time::timeout(DEADLINE, client).await });
        assert_eq!(error.expect("is cut off in time").expect("no panic").kind(), Kind::Login);
    }
}
