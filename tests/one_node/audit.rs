//! The audit log, and secrets that neither it nor anything else may show.

use std::fs::read;
use std::path::{Path, PathBuf};
use std::process::Command;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_configs_request::DescribeConfigsResource;
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::{DescribeConfigsRequest, IncrementalAlterConfigsRequest};
use highwater_tests::calls;
use highwater_tests::node::TestNode;
use highwater_tests::programs::binary;
use highwater_tests::sasl::{self, Scram};
use highwater_tests::wire::Wire;
use serde_json::Value;

const PASSWORD: &str = "correct horse battery staple";
const WRONG: &str = "Tr0ub4dor&3, surely";

/// Returns all files below a directory.
fn files(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[test]
fn the_audit_log_has_logins_denials_and_changes_and_no_password() {
    let dir = tempfile::tempdir().expect("a directory");
    let audit = dir.path().join("audit.log");
    let to = format!("file:{}", audit.display());
    let settings = [
        ("listeners", "SASL_PLAINTEXT://127.0.0.1:0,INSIDE://127.0.0.1:0"),
        ("listener.security.protocol.map", "SASL_PLAINTEXT:SASL_PLAINTEXT,INSIDE:PLAINTEXT"),
        ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256"),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:ANONYMOUS"),
        ("audit.to", &to),
        ("audit.events", "+login"),
    ];
    let mut node = TestNode::builder().configured_listeners().start(&settings);
    let mut administrator = Wire::connect(node.process.listener("INSIDE")).expect("connects");
    assert_eq!(sasl::set_password(&mut administrator, Scram::Sha256, "orders", PASSWORD).expect("answers"), 0);
    calls::create_topic(&mut administrator, "t", 1, &[("retention.ms", "1000")]).expect("answers").expect("is created");
    calls::set_quota(&mut administrator, ("user", "orders"), "producer_byte_rate", 1e9)
        .expect("answers")
        .expect("is set");

    let client = || node.connect();
    let refused = ErrorCode::SaslAuthenticationFailed.number();
    assert_eq!(sasl::log_in_plain(&mut client(), "orders", WRONG).expect("answers").error_code, refused);
    assert_eq!(sasl::log_in(&mut client(), Scram::Sha256, "orders", WRONG).expect("answers").error_code, refused);
    assert_eq!(sasl::log_in_plain(&mut client(), "orders", PASSWORD).expect("answers").error_code, 0);
    let mut orders = client();
    assert_eq!(sasl::log_in(&mut orders, Scram::Sha256, "orders", PASSWORD).expect("answers").error_code, 0);
    for _ in 0..3 {
        let deleted = calls::delete_topic(&mut orders, "t").expect("answers");
        assert_eq!(deleted, Err(ErrorCode::TopicAuthorizationFailed));
    }
    let log = node.process.log().join("\n");
    node.stop();

    let text = std::fs::read_to_string(&audit).expect("the audit log");
    let events: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).expect("an object a line")).collect();
    let count = |fields: &[(&str, &str)]| -> u64 {
        let is_like = |event: &&Value| fields.iter().all(|(name, value)| event[*name] == *value);
        events.iter().filter(is_like).map(|event| event["count"].as_u64().expect("a count")).sum()
    };
    let login = [("event", "login"), ("principal", "User:orders")];
    assert_eq!(count(&[login[0], login[1], ("outcome", "wrong password")]), 2, "{text}");
    assert_eq!(count(&[login[0], login[1], ("outcome", "ok")]), 2, "{text}");
    let denied = [("event", "denied"), ("principal", "User:orders"), ("key", "DeleteTopics"), ("operation", "DELETE")];
    assert_eq!(count(&denied), 3, "{text}");
    let change = [("event", "change"), ("principal", "User:ANONYMOUS"), ("outcome", "ok")];
    for (resource, detail) in [
        ("user:orders", "set the password"),
        ("topic:t", "create partitions=1 replicas=1 retention.ms=1000"),
        ("user:orders", "quota producer_byte_rate=1000000000"),
    ] {
        assert_eq!(count(&[&change[..], &[("resource", resource), ("detail", detail)]].concat()), 1, "{text}");
    }

    let salted = Scram::Sha256.salted_password(PASSWORD);
    let secrets = [PASSWORD.as_bytes(), WRONG.as_bytes(), &salted];
    let inspect = ["inspect", "--records", "--log", "__cluster_metadata-0"];
    let inspected = Command::new(binary()).args(inspect).arg(node.dir.path()).output().expect("runs");
    assert!(inspected.status.success() && !inspected.stdout.is_empty(), "{inspected:?}");
    let written = [files(dir.path()), files(node.dir.path())].concat();
    let shown = written.into_iter().map(|path| (path.display().to_string(), read(&path).expect("reads")));
    for (name, bytes) in
        shown.chain([("the log".to_owned(), log.into_bytes()), ("inspect".to_owned(), inspected.stdout)])
    {
        for secret in secrets {
            let found = bytes.windows(secret.len()).any(|window| window == secret);
            assert!(!found, "{name} contains {}", String::from_utf8_lossy(secret));
        }
    }
}

/// A client that may change settings must not read files of the node, or send its passwords elsewhere.
#[test]
fn clients_neither_read_passwords_nor_change_files_addresses_and_classes() {
    let settings = &[("ssl.key.password", PASSWORD)];
    let node = TestNode::start(settings);
    let mut wire = node.connect();
    for (name, value) in [
        ("ssl.keystore.location", "/etc/passwd"),
        ("ssl.truststore.location", "/etc/passwd"),
        ("listeners", "PLAINTEXT://127.0.0.1:1"),
        ("advertised.listeners", "PLAINTEXT://127.0.0.1:1"),
        ("authorizer.class.name", "com.example.Open"),
        ("super.users", "User:ANONYMOUS"),
        ("ssl.key.password", WRONG),
        ("audit.to", "log"),
    ] {
        for broker in ["", "1"] {
            let config = AlterableConfig { name: name.to_owned(), config_operation: 0, value: Some(value.to_owned()) };
            let resource =
                AlterConfigsResource { resource_type: 4, resource_name: broker.to_owned(), configs: vec![config] };
            let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
            let result = wire.call(&request, 1).expect("answers").responses.remove(0);
            assert_ne!(result.error_code, 0, "{name} of broker {broker:?} was changed");
        }
    }
    let resource =
        DescribeConfigsResource { resource_type: 4, resource_name: "1".to_owned(), configuration_keys: None };
    let request = DescribeConfigsRequest { resources: vec![resource], ..DescribeConfigsRequest::default() };
    let described = wire.call(&request, 4).expect("answers").results.remove(0);
    let secret = described.configs.iter().find(|config| config.name == "ssl.key.password").expect("is listed");
    assert!(secret.is_sensitive && secret.value.is_none(), "{secret:?}");
    assert!(!format!("{described:?}").contains(PASSWORD));
}
