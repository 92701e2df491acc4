//! A mirror that logs in to its source with a token. `tests/console/with-keycloak` has Apache Kafka and Keycloak.

use highwater_tests::command::{DEADLINE, ERROR, OK, USAGE, finish, spawn};
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use highwater_tests::sign_on::SignOnProvider;
use highwater_tests::wait;
use tempfile::NamedTempFile;

use crate::restore::{fails, run};

const FEW_PARTITIONS: (&str, &str) = ("offsets.topic.num.partitions", "1");

fn client_file(token_url: &str, secret: &str) -> NamedTempFile {
    let file = NamedTempFile::new().expect("a file");
    let properties = format!(
        "security.protocol=SASL_PLAINTEXT\r\nsasl.mechanism=OAUTHBEARER\r\nsasl.oauthbearer.token.endpoint.url={token_url}\r\n\
         sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
         clientId=\"mirror\" clientSecret=\"{secret}\";\r\n"
    );
    std::fs::write(&file, properties).expect("writes");
    file
}

#[test]
fn a_mirror_outlives_its_tokens() {
    let provider = SignOnProvider::start();
    provider.state().seconds = 3;
    let source = LoginNode::start(&[&provider.settings()[..], &[FEW_PARTITIONS]].concat());
    let produce = |line: &str| {
        let done = finish(spawn(&["produce", "t", "--create"], &source.address("INSIDE").to_string()), line.as_bytes());
        assert_eq!(done.code, OK, "{}", done.stderr);
    };
    produce("first\n");
    let here = TestNode::start(&[("mirror.allow", "127.0.0.1:*"), FEW_PARTITIONS]);
    let with = |file: &NamedTempFile| {
        format!("old --source {} --source-config {}", source.process.kafka(), file.path().display())
    };

    let url = format!("{}/token", provider.issuer);
    let wrong = client_file(&url, "wrong");
    fails(&here, ERROR, &format!("mirror create {}", with(&wrong)), "invalid_client");
    let file = client_file(&url, "hush");
    run(&here, &format!("mirror create {}", with(&file)), "");
    wait::until("the first tokens have expired", DEADLINE, || provider.state().issued > 8);
    produce("second\n");
    wait::until("both records are copied", DEADLINE, || {
        here.run(&["consume", "t", "-e", "-f", "%v\\n"], "").text() == "first\nsecond\n"
    });

    assert!(!run(&here, "mirror status old --json", "").text().contains("hush"));
    fails(&here, USAGE, "mirror verify old", "never reveals its secret");
    run(&here, &format!("mirror verify {}", with(&file)), "");
}

#[test]
fn tokens_come_from_and_go_to_allowed_hosts_only() {
    let provider = SignOnProvider::start();
    let source = LoginNode::start(&provider.settings());
    let address = source.process.kafka().to_string();
    let mut here = TestNode::start(&[("mirror.allow", &address)]);
    let create = |file: &NamedTempFile| {
        format!("mirror create old --source {address} --source-config {}", file.path().display())
    };
    fails(&here, ERROR, &create(&client_file(&format!("{}/token", provider.issuer), "hush")), "mirror.allow");
    fails(&here, ERROR, &create(&client_file("file:///token", "hush")), "https://");
    assert_eq!(provider.state().issued, 0);

    let iam = NamedTempFile::new().expect("a file");
    std::fs::write(&iam, "sasl.mechanism=AWS_MSK_IAM\nsasl.iam.region=eu-central-1\n").expect("writes");
    fails(&here, ERROR, &create(&iam), "IAM needs TLS");
    fails(&here, ERROR, &format!("{} --source-iam", create(&iam)), "mirror.iam.hosts");

    drop(here);
    let keys = ["env", "AWS_ACCESS_KEY_ID=made-up", "AWS_SECRET_ACCESS_KEY=made-up"];
    here = TestNode::start_under(&keys, &[("mirror.allow", &address), ("mirror.iam.hosts", "127.0.0.1:1")]);
    fails(&here, ERROR, &format!("{} --source-iam", create(&iam)), "mirror.iam.hosts");
}
