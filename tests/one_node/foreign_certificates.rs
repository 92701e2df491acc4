//! Certificates and key stores as `openssl` and `keytool` write them, at the broker and in the client.

use std::time::Duration;

use highwater_client::Client;
use highwater_tests::node::TestNode;

const DEADLINE: Duration = Duration::from_secs(20);

fn file(name: &str) -> String {
    format!("{}/../protocol/keystore/testdata/foreign/{name}.pem", env!("CARGO_MANIFEST_DIR"))
}

/// Starts a node that presents one certificate, and asks clients for theirs.
fn start(own: &str, trusted: &[&str], protocol: &str) -> TestNode {
    let dir = tempfile::tempdir().expect("a directory");
    let store = dir.path().join("trust.pem");
    let trusted: String = trusted.iter().map(|name| std::fs::read_to_string(file(name)).expect(name)).collect();
    std::fs::write(&store, trusted).expect("writes");
    let settings = [
        ("listeners", "SSL://localhost:0"),
        ("ssl.keystore.location", &file(own)),
        ("ssl.truststore.location", store.to_str().expect("a path of letters")),
        ("ssl.client.auth", "required"),
        ("ssl.enabled.protocols", protocol),
    ];
    TestNode::builder().dir(dir).configured_listeners().start(&settings)
}

async fn connect(node: &TestNode, own: &str, trusted: &str) -> Result<(), String> {
    let tls = highwater_client::Tls::ca(file(trusted)).certificate(file(own), file(own));
    let connected = Client::builder(format!("localhost:{}", node.process.kafka().port())).tls(tls).connect().await;
    connected.map(drop).map_err(|error| error.to_string())
}

/// Both sides accepted only certificates of version 3 that a trusted CA had issued. Kafka's documentation leads to version 1.
#[tokio::test]
async fn certificates_of_version_1_and_those_in_the_trust_store_are_accepted() {
    for (broker, trusted_by_client, protocol) in
        [("version1", "ca", "TLSv1.2"), ("version1", "version1", "TLSv1.3"), ("self-signed", "self-signed", "TLSv1.3")]
    {
        let node = start(broker, &["ca", "self-signed", "keytool", "pinned"], protocol);
        for client in ["version1", "behind-intermediate", "self-signed", "keytool", "pinned"] {
            assert_eq!(connect(&node, client, trusted_by_client).await, Ok(()), "{client} to {broker}, {protocol}");
        }
    }
}

/// The owner of any certificate in the trust store could issue others, for any user.
#[tokio::test]
async fn a_rejected_certificate_has_its_reason_in_the_log() {
    let node = start("keytool", &["ca", "pinned"], "TLSv1.3");
    for (client, reason) in [
        ("of-pinned", "the client's certificate was issued with a trusted certificate that is not that of a CA"),
        ("sha1", "the client's certificate is signed with SHA-1, which can be forged"),
        ("beside-pinned", "UnknownIssuer"),
    ] {
        connect(&node, client, "keytool").await.expect_err(client);
        assert!(node.process.wait_for_log(reason, DEADLINE).is_some(), "{reason}");
    }
    for (client, trusted, reason) in [
        ("short", "keytool", "has an RSA key of 1024 bits, which can be broken"),
        ("pinned", "ca", "not from a CA that this client trusts"),
    ] {
        let error = connect(&node, client, trusted).await.expect_err(reason);
        assert!(error.contains(reason), "{error}");
    }
}
