//! Writes in the form of Kafka's REST Proxy.

use highwater_tests::caller::{Answer, Caller};
use highwater_tests::calls::{self, text};
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use serde_json::json;

const JSON: &str = "application/vnd.kafka.json.v2+json";
const BINARY: &str = "application/vnd.kafka.binary.v2+json";
const ONE: &str = r#"{"records":[{"value":"YQ=="}]}"#;

#[track_caller]
fn check_error(answer: Answer, (status, code): (u16, u16), said: &str) {
    assert_eq!(answer.header("content-type"), Some("application/vnd.kafka.v2+json"));
    let error = answer.json(status);
    assert!(
        error["error_code"] == code && error["message"].as_str().is_some_and(|text| text.contains(said)),
        "{error}"
    );
}

#[test]
fn records_are_stored_as_the_proxy_stores_them_and_mistakes_store_nothing() {
    let node = TestNode::start(&[("cluster.topics", "t:2:1")]);
    let http = node.caller();
    let post = |kind, path, body: &str| http.post_as(kind, path, body.as_bytes());

    let body = "\u{feff}{\"records\": [{\"key\": \"c-17\", \"value\": {\"price\": 412.50}},\r\n{\"key\":null}], \"key_schema\":null}";
    let written = |offset| json!({ "partition": 1, "offset": offset, "error_code": null, "error": null });
    let expected = json!({ "offsets": [written(0), written(1)], "key_schema_id": null, "value_schema_id": null });
    assert_eq!(post(JSON, "/topics/t/partitions/1", body).json(200), expected);
    let body = r#"{"records":[{"value":"YQ==","partition":7},{"key":"aw==","value":"Yg==","partition":1}]}"#;
    let offsets = &post(BINARY, "/topics/t", body).json(200)["offsets"];
    assert_eq!(
        (&offsets[0]["error_code"], &offsets[0]["offset"], &offsets[1]),
        (&json!(50002), &json!(null), &written(2))
    );

    for (kind, path, body, error, said) in [
        (BINARY, "/topics/missing", ONE, (404, 40401), "topic missing does not exist"),
        (BINARY, "/topics/t/partitions/2", ONE, (404, 40402), "write 0 to 1"),
        (BINARY, "/topics/t/partitions/0,1", ONE, (404, 40402), "not a number"),
        ("application/vnd.kafka.avro.v1+json", "/topics/t", ONE, (415, 415), JSON),
        ("application/vnd.kafka.avro.v2+json", "/topics/t", ONE, (422, 422), "needs value_schema_id"),
        ("application/json", "/topics/t", ONE, (415, 415), BINARY),
        (
            BINARY,
            "/topics/t",
            r#"{"records":[{"value":"YQ=="},{"value":"?"}]}"#,
            (422, 422),
            "record 2: value is not base64",
        ),
        (BINARY, "/topics/t", r#"{"records":[{"value":{}}]}"#, (422, 422), JSON),
        (JSON, "/topics/t", r#"{"records":[{"vaule":1}]}"#, (422, 422), "vaule"),
        (JSON, "/topics/t", r#"{"records":[]}"#, (422, 422), "at least one record"),
        (JSON, "/topics/t", r#"[{"value":1}]"#, (422, 422), "the body looks like"),
        (JSON, "/topics/t", r#"{"records":[{}],"value_schema_id":3}"#, (422, 422), "needs a content type"),
        (JSON, "/topics/t", r#"{"records":[{}],"value_schema":"{}"}"#, (422, 422), "schemas are not supported"),
        (JSON, "/topics/t/partitions/0", r#"{"records":[{"partition":1}]}"#, (422, 422), "the URL 0"),
        (JSON, "/consumers/billing", "{}", (404, 404), "/v1/queues/GROUP/receive"),
    ] {
        check_error(post(kind, path, body), error, said);
    }
    check_error(http.get("/consumers"), (404, 404), "/v1/tail");
    check_error(http.get("/topics/t"), (405, 405), "POST");
    check_error(
        http.with("X-Forwarded-For", "192.0.2.1").post_as(BINARY, "/topics/t", ONE.as_bytes()),
        (403, 40301),
        "http.open",
    );

    let mut wire = node.connect();
    assert_eq!(calls::read_all(&mut wire, "t", 0, 0).expect("reads"), []);
    let stored =
        calls::read_all(&mut wire, "t", 1, 0).expect("reads").into_iter().map(|record| (record.key, record.value));
    let expected = [(text("\"c-17\""), text(r#"{"price":412.50}"#)), (None, None), (text("k"), text("b"))];
    assert_eq!(stored.collect::<Vec<_>>(), expected);
}

#[test]
fn a_write_needs_a_login_and_the_right() {
    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let node = LoginNode::start(&[authorizer, ("cluster.topics", "t:1:1"), ("super.users", "User:ANONYMOUS")]);
    let http = Caller::new(node.process.http());
    check_error(http.post_as(BINARY, "/topics/t", ONE.as_bytes()), (401, 40101), "log in");
    let answer = http.with_password("orders", "secret").post_as(BINARY, "/topics/t", ONE.as_bytes());
    check_error(answer, (403, 40301), "orders may not write to topic t");
}
