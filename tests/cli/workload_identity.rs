//! The way of a node's requests for the credentials of its bucket.

use std::net::TcpListener;
use std::sync::mpsc;

use highwater_tests::http_server::{self, Response};
use highwater_tests::node::TestNode;
use tempfile::NamedTempFile;

/// Returns the requests that a proxy gets while a node with these variables tries its bucket.
fn proxied_requests(bucket: &str, variables: &[&str]) -> Vec<String> {
    let (sender, requests) = mpsc::channel();
    let socket = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let proxy = http_server::serve(socket, None, move |mut connection| {
        drop(sender.send(connection.read_request()?.target().to_owned()));
        connection.send(&Response::new(403, ""))
    });

    let proxy = format!("http://{proxy}");
    // Keys and exceptions in the environment of the test would come first.
    let mut wrapper = vec!["env", "NO_PROXY=", "no_proxy=", "AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY="];
    wrapper.extend(variables);
    let settings = [("remote.bucket", bucket), ("remote.endpoint", "https://bucket.invalid"), ("https.proxy", &proxy)];
    let node = TestNode::start_under(&wrapper, &settings);
    let said = node.run(&["topic", "create", "t", "-c", "remote.storage.enable=true"], "").all_text();
    assert!(said.contains("cannot get credentials"), "{said}");
    requests.try_iter().collect()
}

/// Where the proxy was the only way out, a node got no token, and so had no bucket.
#[test]
fn a_workload_identity_asks_for_its_token_through_the_proxy() {
    let token = NamedTempFile::new().expect("a file");
    std::fs::write(&token, "made-up").expect("writes");
    let path = token.path().display();

    let azure = [
        &format!("AZURE_FEDERATED_TOKEN_FILE={path}"),
        "AZURE_STORAGE_ACCOUNT=shop",
        "AZURE_CLIENT_ID=client",
        "AZURE_TENANT_ID=tenant",
        "AZURE_AUTHORITY_HOST=https://entra.invalid/",
    ];
    assert_eq!(proxied_requests("az://logs/prod", &azure)[0], "entra.invalid:443");

    let aws = [
        &format!("AWS_WEB_IDENTITY_TOKEN_FILE={path}"),
        "AWS_ROLE_ARN=arn:aws:iam::1:role/node",
        "AWS_ENDPOINT_URL_STS=https://sts.invalid",
    ];
    assert_eq!(proxied_requests("s3://logs/prod", &aws)[0], "sts.invalid:443");
}

#[test]
fn the_credentials_of_a_container_bypass_the_proxy() {
    let token = NamedTempFile::new().expect("a file");
    std::fs::write(&token, "made-up").expect("writes");
    let variables = [
        &format!("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE={}", token.path().display()),
        "AWS_CONTAINER_CREDENTIALS_FULL_URI=https://agent.invalid/credentials",
        "AWS_WEB_IDENTITY_TOKEN_FILE=",
        "AWS_ROLE_ARN=",
        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=",
    ];
    assert_eq!(proxied_requests("s3://logs/prod", &variables), Vec::<String>::new());
}
