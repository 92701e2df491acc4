//! Who may use the HTTP port: with and without logins, from programs and from pages.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use highwater_tests::caller::Caller;
use highwater_tests::calls;
use highwater_tests::certificates::Certificates;
use highwater_tests::identity_provider::{AUDIENCE, ISSUER, SigningKey, published};
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use highwater_tests::programs::binary;
use highwater_tests::sasl::{self, Scram};
use serde_json::json;

const SESSION: &str = "/v1/session";
const WRITE: &str = "/v1/topics/t/records";
const READ: &str = "/v1/topics/t/partitions/0/records";
const TAIL: &str = "/v1/tail?topic=t";
const AUTHORIZER: (&str, &str) = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
const FIRST_TOPICS: (&str, &str) = ("cluster.topics", "t:1:1,other:1:1");

fn start(variables: &[&str], settings: &[(&str, &str)]) -> TestNode {
    TestNode::start_under(&[&["env"], variables].concat(), &[&[FIRST_TOPICS], settings].concat())
}

/// Returns a browser that has logged in as `orders`, and its CSRF token.
fn log_in(http: &Caller, password: &str) -> (Caller, String) {
    let answer = http.post(SESSION, &json!({ "user": "orders", "password": password }).to_string());
    let (cookie, attributes) = answer.header("set-cookie").and_then(|all| all.split_once(';')).expect("a cookie");
    assert!(attributes.contains("HttpOnly; SameSite=Strict"), "{attributes}");
    let browser = http.with("Cookie", &format!("theme=dünkel; {cookie}"));
    (browser, answer.json(200)["csrf"].as_str().expect("a token").to_owned())
}

#[test]
fn without_logins_other_hosts_get_what_http_open_says() {
    for (open, reading, writing) in [("", 403, 403), ("Read", 200, 403), ("all", 200, 200)] {
        let node = start(&[&format!("HIGHWATER_HTTP__OPEN={open}")], &[]);
        let local = node.caller();
        // A user changes nothing while no listener has logins.
        let mut wire = node.connect();
        assert_eq!(sasl::set_password(&mut wire, Scram::Sha256, "orders", "secret").expect("answers"), 0);
        assert_eq!(local.with_password("orders", "secret").get(SESSION).json(200)["user"], "ANONYMOUS");
        local.post(SESSION, r#"{"user":"orders","password":"secret"}"#).fails(400, "no logins");
        local.post(WRITE, "{}").json(200);
        let remote = local.with("X-Forwarded-For", "192.0.2.1");
        remote.get(READ).json(reading);
        assert_eq!(remote.get(SESSION).json(reading)["may_change"] == true, writing == 200);
        let answer = remote.post(WRITE, "{}").json(writing);
        assert_eq!(answer.to_string().contains("HIGHWATER_HTTP__OPEN=all"), writing == 403, "{answer}");

        // The Kafka port listens on loopback, so only HTTP could show the names to another host.
        let names_topic = |caller: &Caller| {
            String::from_utf8_lossy(caller.get("/metrics").bytes(200).as_ref()).contains("topic=\"t\"")
        };
        assert_eq!((names_topic(&local), names_topic(&remote)), (true, reading == 200), "{open}");
    }
}

/// Behind a proxy on the same host that adds none of three headers, every caller could do everything.
#[test]
fn callers_behind_a_local_proxy_are_not_trusted() {
    let node = start(&[], &[]);
    let local = node.caller();
    for header in ["X-Forwarded-Proto", "X-Forwarded-Host", "Via", "CF-Connecting-IP", "True-Client-IP"] {
        local.with(header, "x").get(READ).fails(403, "behind a proxy");
    }
    for (open, reading) in [("none", 403), ("read", 200)] {
        let node = start(&["HIGHWATER_HTTP__TRUST_LOCAL=False"], &[("http.open", open)]);
        let local = node.caller();
        local.get(READ).json(reading);
        local.post(WRITE, "{}").fails(403, "http.trust.local=false");
        local.get("/readyz").bytes(200);
    }
}

/// nginx without further settings adds no header at all, so all its callers could do everything.
#[test]
fn a_request_in_http_1_0_counts_as_proxied() {
    let node = start(&[], &[]);
    let mut stream = TcpStream::connect(node.process.http()).expect("connects");
    write!(stream, "GET {READ} HTTP/1.0\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n").expect("writes");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("reads");
    assert!(answer.starts_with("HTTP/1.0 403") && answer.contains("behind a proxy"), "{answer}");
}

#[test]
fn pages_of_other_sites_get_nothing_unless_they_are_listed() {
    let origins = "HIGHWATER_HTTP__CORS_ORIGINS=https://Shop.example:443/, http://localhost:3000";
    let node = start(&[origins], &[("http.hosts", "Kafka.example")]);
    let http = node.caller();
    for host in ["localhost:80", "[::1]:8080", "kafka.EXAMPLE"] {
        http.with("Host", host).with("Origin", &format!("http://{host}")).post(WRITE, "{}").json(200);
    }
    http.with("Host", "other.example:8080").get(READ).fails(403, "http.hosts");
    for origin in ["https://other.example", "null", "http://127.0.0.1:1"] {
        let page = http.with("Origin", origin);
        assert_eq!(page.begin("OPTIONS", WRITE).answer().header("access-control-allow-origin"), None);
        page.get(READ).fails(403, "http.cors.origins");
    }
    for kind in ["text/plain;charset=UTF-8", "application/x-www-form-urlencoded", "Multipart/Form-Data; boundary=x", ""]
    {
        http.post_as(kind, WRITE, b"{}").fails(415, "Content-Type: application/json");
    }
    let shop = http.with("Origin", "https://shop.example");
    for (answer, status) in [(shop.begin("OPTIONS", WRITE).answer(), 204), (shop.post(WRITE, "{}"), 200)] {
        assert_eq!(
            (answer.status, answer.header("access-control-allow-origin")),
            (status, Some("https://shop.example"))
        );
        assert_eq!(answer.header("access-control-allow-credentials"), None);
    }
    let mut wire = node.connect();
    assert_eq!(calls::read_all(&mut wire, "t", 0, 0).expect("reads").len(), 4);
}

#[test]
fn acls_decide_as_on_the_kafka_port() {
    let without_logins = start(&[], &[AUTHORIZER]);
    let anonymous = without_logins.caller();
    anonymous.get(READ).fails(403, "ANONYMOUS may not read topic t");

    let node = LoginNode::start(&[AUTHORIZER, FIRST_TOPICS, ("super.users", "User:ANONYMOUS"), ("http.open", "all")]);
    let acl = |arguments: &[&str]| {
        let done = Command::new(binary())
            .arg("acl")
            .args(arguments)
            .args(["-b", &node.address("INSIDE").to_string()])
            .output();
        assert!(done.as_ref().is_ok_and(|done| done.status.success()), "{done:?}");
    };
    let http = Caller::new(node.process.http());
    let denied = http.get(READ);
    assert!(denied.header("www-authenticate").is_some_and(|how| how.starts_with("Basic ")));
    denied.fails(401, "log in");
    assert_eq!(http.with("User-Agent", "Mozilla/5.0").get(READ).header("www-authenticate"), Some("Bearer"));
    http.with_password("orders", "guess").get(READ).fails(401, "wrong user or password");
    node.logged("wrong password");
    http.with_password("ANONYMOUS", "guess").get(READ).fails(401, "wrong user or password");

    let orders = http.with_password("orders", "secret");
    let reads = [READ, &format!("{READ}/0/value"), TAIL, "/v1/topics/t/search", "/v1/topics/missing/search"];
    reads.iter().for_each(|path| orders.get(path).fails(403, "highwater acl allow orders consume topic:"));
    orders.get("/v1/topics/t/lookup?key=a").fails(403, "highwater acl allow orders consume topic:");
    node.logged("topic:missing");
    orders.post(WRITE, "{}").fails(403, "orders may not write to topic t");
    acl(&["allow", "orders", "read,write", "topic:t"]);
    let mut tail = orders.get(TAIL);
    orders.post(WRITE, r#"{"key":"a"}"#).json(200);
    assert_eq!(tail.next("message")["key"], "a");
    assert_eq!(orders.get("/v1/topics/t/search").found().keys(), "a");
    assert_eq!(orders.get("/v1/topics/t/lookup?key=a").json(200)["records"][0]["key"], "a");
    acl(&["deny", "orders", "read", "topic:t"]);
    orders.post(WRITE, r#"{"key":"b"}"#).json(200);
    assert_eq!(tail.next("failure")["error"], "TOPIC_AUTHORIZATION_FAILED");
}

#[test]
fn sessions_tickets_and_their_tails_end_with_the_password() {
    let node = LoginNode::start(&[FIRST_TOPICS]);
    let http = Caller::new(node.process.http());
    http.post(SESSION, r#"{"user":"orders","password":"guess"}"#).fails(401, "wrong user or password");
    let ((first, first_token), (second, second_token)) = (log_in(&http, "secret"), log_in(&http, "secret"));
    let expected = json!({ "user": "orders", "logged_in": true, "may_change": true, "csrf": first_token });
    assert_eq!(first.get(SESSION).json(200), expected);
    first.post(WRITE, "{}").fails(403, "X-CSRF-Token");
    first.with("X-CSRF-Token", &second_token).post(WRITE, "{}").fails(403, "X-CSRF-Token");
    let first = first.with("X-CSRF-Token", &first_token);
    first.post(WRITE, "{}").json(200);

    let ticket = first.post("/v1/tickets", r#"{"topics":["t"]}"#).json(200);
    let ticket = ticket["ticket"].as_str().expect("a ticket");
    let by_ticket = format!("{TAIL}&ticket={ticket}");
    http.get(&format!("/v1/tail?topic=other&ticket={ticket}")).fails(403, "does not name topic other");
    http.post(&format!("{WRITE}?ticket={ticket}"), "{}").fails(401, "log in");
    http.get(&by_ticket[..by_ticket.len() - 1]).fails(401, "ticket is invalid");
    first.post("/v1/tickets", r#"{"topics":["t"],"seconds":99999}"#).fails(400, "write 1 to 43200");

    let mut tail = first.get(TAIL);
    let mut tails = [second.get(TAIL), http.get(&by_ticket), http.with_password("orders", "secret").get(TAIL)];
    first.begin("DELETE", SESSION).answer().bytes(204);
    assert_eq!(tail.next("failure")["error"], "SASL_AUTHENTICATION_FAILED");
    first.get(SESSION).fails(401, "the session has ended");
    second.with("X-CSRF-Token", &second_token).post(WRITE, "{}").json(200);
    tails.iter_mut().for_each(|tail| assert_eq!(tail.next("message")["offset"], "1"));

    for scram in [Scram::Sha256, Scram::Sha512] {
        assert_eq!(sasl::set_password(&mut node.inside(), scram, "orders", "newer").expect("answers"), 0);
    }
    for mut tail in tails {
        assert_eq!(tail.next("failure")["error"], "SASL_AUTHENTICATION_FAILED");
        assert!(tail.event().is_none());
    }
    second.get(SESSION).fails(401, "the session has ended");
    http.get(&by_ticket).fails(401, "ticket is invalid");
    http.with_password("orders", "secret").get(SESSION).fails(401, "wrong user or password");

    let (third, _) = log_in(&http, "newer");
    let mut tail = third.get(TAIL);
    for scram in [Scram::Sha256, Scram::Sha512] {
        assert_eq!(sasl::delete_password(&mut node.inside(), scram, "orders").expect("answers"), 0);
    }
    assert_eq!(tail.next("failure")["error"], "SASL_AUTHENTICATION_FAILED");
    third.get(SESSION).fails(401, "the session has ended");
}

#[test]
fn a_token_logs_in_until_it_expires() {
    let (key, dir) = (SigningKey::new("a"), tempfile::tempdir().expect("a directory"));
    let file = dir.path().join("keys.json");
    std::fs::write(&file, published(&[&key])).expect("writes");
    let node = LoginNode::start(&[
        FIRST_TOPICS,
        ("sasl.enabled.mechanisms", "OAUTHBEARER"),
        ("sasl.oauthbearer.jwks.endpoint.url", &format!("file://{}", file.display())),
        ("sasl.oauthbearer.expected.issuer", ISSUER),
        ("sasl.oauthbearer.expected.audience", AUDIENCE),
    ]);
    let http = Caller::new(node.process.http());
    // No listener accepts passwords.
    http.with_password("orders", "secret").get(SESSION).fails(401, "wrong user or password");
    http.with("Authorization", "Bearer x.y.z").get(SESSION).fails(401, "the token was rejected");
    let form = json!({ "token": key.token("billing", Duration::from_secs(3600)) });
    assert_eq!(http.post(SESSION, &form.to_string()).json(200)["user"], "billing");
    let bearer = http.with("Authorization", &format!("bearer {}", key.token("billing", Duration::from_secs(3))));
    assert_eq!(bearer.get(TAIL).next("failure")["error"], "SASL_AUTHENTICATION_FAILED");
}

#[test]
fn a_node_that_needs_certificates_of_its_clients_serves_no_caller() {
    let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
    let (store, ca) = (certificates.text("127.0.0.1"), certificates.text("ca.crt"));
    let settings = [
        ("listeners", "SSL://127.0.0.1:0"),
        ("ssl.keystore.location", &store),
        ("ssl.truststore.location", &ca),
        ("ssl.client.auth", "required"),
    ];
    let node = TestNode::builder().configured_listeners().start(&settings);
    node.caller().get(SESSION).fails(403, "add a SASL listener");
}
