//! Where a mirror may connect, and how it logs in.

use std::sync::atomic::Ordering;

use highwater_client::admin::NewTopic;
use highwater_client::{Client, Record, ScramMechanism, Tls};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::mirror::{CopyState, MirrorOperation};
use highwater_tests::certificates::Certificates;
use highwater_tests::mirror::{self, accepted, rejected, request};

use super::proxy::Proxy;
use super::{OneNodeCluster, creation};

#[test]
fn only_listed_addresses_get_a_connection() {
    let (proxy, mut source, inner) = Proxy::default().start();
    source.produce(0, "a");
    let advertised = source.address();
    let allowed = inner.to_string();
    let mut target = OneNodeCluster::with_settings(&[("mirror.allow", &allowed)]);
    // The address that the source advertises counts as well as the one that the operator names.
    let unlisted = format!("mirror.allow has no entry for {advertised}");
    for address in [advertised, inner] {
        rejected(&mut target.wire, &creation(address, &[]), ErrorCode::PolicyViolation, &unlisted);
    }
    assert_eq!(proxy.connections.load(Ordering::SeqCst), 0);

    target.restart();
    let own = creation(target.address(), &[]);
    rejected(&mut target.wire, &own, ErrorCode::PolicyViolation, "is a port of this cluster");
    accepted(&mut target.wire, &creation(inner, &[]));
    target.wait_for(0, CopyState::Copying, 1);

    // The operator takes the entry away.
    target.node.process.kill();
    source.produce(0, "b");
    target.restart_with(&[]);
    assert_eq!(target.wait_for_error(CopyState::Retrying, "mirror.allow has no entry").copied_end, 1);
}

#[tokio::test]
async fn a_mirror_logs_in_with_tls_and_keeps_its_password_secret() {
    const PASSWORD: &str = "a long and secret password";
    let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
    let tls = certificates.text("127.0.0.1");
    let settings = [("tls.dir", tls.as_str()), ("super.users", "User:mirror")];
    let source = OneNodeCluster::with_settings(&settings);
    let client =
        Client::builder(source.address().to_string()).tls(Tls::directory(&tls)).connect().await.expect("connects");
    client.admin().create_topic(NewTopic::new("t").partitions(1), false).await.expect("creates");
    client.admin().set_password("mirror", PASSWORD, &[ScramMechanism::Sha512]).await.expect("sets");
    client.producer().build().send(Record::new("t").value("a")).await.expect("produces");

    let mut target = OneNodeCluster::start();
    let ca = std::fs::read_to_string(certificates.path("ca.crt")).expect("a file");
    let with = |protocol, password| {
        let login = [("source.sasl.username", "mirror"), ("source.sasl.password", password), ("acls", "false")];
        creation(
            source.address(),
            &[&[("source.security.protocol", protocol), ("source.ssl.ca.pem", ca.as_str())], &login[..]].concat(),
        )
    };
    rejected(&mut target.wire, &with("sasl_ssl", "wrong"), ErrorCode::PolicyViolation, "cannot log in");
    rejected(&mut target.wire, &with("sasl_plaintext", PASSWORD), ErrorCode::InvalidConfig, "but no TLS");
    let file = creation(source.address(), &[("source.ssl.ca.location", &tls)]);
    rejected(&mut target.wire, &file, ErrorCode::InvalidConfig, "nodes read no files");
    accepted(&mut target.wire, &with("sasl_ssl", PASSWORD));
    target.wait_for(0, CopyState::Copying, 1);

    let elsewhere = request(MirrorOperation::Alter, &[("source", &target.address().to_string())]);
    rejected(&mut target.wire, &elsewhere, ErrorCode::InvalidConfig, "needs source.sasl.password again");
    let events = target.client().await.admin().events(&Default::default()).await.expect("lists");
    let shown = format!("{:?} {:?} {events:?}", mirror::describe(&mut target.wire), target.node.process.log());
    assert!(shown.contains("source.sasl.password=(hidden)") && !shown.contains(PASSWORD), "{shown}");
}
