//! Records that a node encodes and decodes with schemas: over HTTP, in queues and for subscriptions.

use std::process::Command;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_tests::caller::Caller;
use highwater_tests::endpoint::{Endpoint, Reply};
use highwater_tests::login_node::LoginNode;
use highwater_tests::programs::binary;
use highwater_tests::wait;
use serde_json::{Value, json};

const DEADLINE: Duration = Duration::from_secs(60);
const WRITE: &str = "/v1/topics/t/records";
const ENCODE: &str = "/v1/topics/t/records?schema=t-value&key_schema=t-key";
const READ: &str = "/v1/topics/t/partitions/0/records?as=schema";
const ORDER: &str =
    r#"{"type":"record","name":"Order","fields":[{"name":"price","type":"int"},{"name":"city","type":"string"}]}"#;
const ORDERS: &str =
    r#"[{"key":"a","value":{"price":5,"city":"Oslo"}},{"key":"b","value":{"price":500,"city":"Turin"}}]"#;

/// A node with the topic `t`, whose values have schema 1 and whose keys have schema 2. The user `orders` may do everything.
struct TopicWithSchemas {
    node: LoginNode,
    http: Caller,
}

impl TopicWithSchemas {
    fn start() -> Self {
        let node = LoginNode::start(&[
            ("cluster.topics", "t:1:1,failed:1:1"),
            ("offsets.topic.num.partitions", "1"),
            ("push.allow", "127.0.0.1:*"),
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("super.users", "User:ANONYMOUS"),
        ]);
        let fixture = Self { http: Caller::new(node.process.http()).with_password("orders", "secret"), node };
        fixture.run(false, "acl allow orders all topic:* group:*");
        assert_eq!(
            [fixture.register("t-value", "AVRO", ORDER), fixture.register("t-key", "AVRO", r#""string""#)],
            [1, 2]
        );
        fixture
    }

    /// Runs a command of the command line, as `orders` or as the administrator.
    fn run(&self, is_user: bool, words: &str) -> String {
        let address = if is_user { self.node.process.kafka() } else { self.node.address("INSIDE") };
        let login = [("HIGHWATER_USER", "orders"), ("HIGHWATER_PASSWORD", "secret")].into_iter().filter(|_| is_user);
        let mut command = Command::new(binary());
        command.args(words.split(' ')).env("HIGHWATER_BOOTSTRAP", address.to_string()).envs(login);
        let output = command.output().expect("runs");
        assert!(output.status.success(), "{words}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    fn register(&self, subject: &str, format: &str, schema: &str) -> Value {
        let body = json!({ "schemaType": format, "schema": schema }).to_string();
        self.http.post(&format!("/subjects/{subject}/versions"), &body).json(200)["id"].clone()
    }

    fn write_bytes(&self, key: &str, value: &[u8]) {
        self.http.post(WRITE, &json!({ "key": key, "value_base64": STANDARD.encode(value) }).to_string()).json(200);
    }

    fn read(&self, parameters: &str) -> Vec<Value> {
        self.http.get(&format!("{READ}{parameters}")).json(200)["records"].as_array().expect("records").clone()
    }

    fn subscribe(&self, name: &str, flags: &str) -> Endpoint {
        let endpoint = Endpoint::start(|_| Reply::Status(200));
        let url = endpoint.url();
        self.run(true, &format!("subscription create {name} -t t --url {url} --as schema -s start=earliest {flags}"));
        endpoint
    }
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

#[test]
fn what_is_encoded_comes_back_through_each_entrance() {
    let fixture @ TopicWithSchemas { http, .. } = &TopicWithSchemas::start();
    let mut tail = http.get("/v1/tail?topic=t&as=schema&where=price > 400");
    http.post(ENCODE, ORDERS).json(200);
    assert_eq!(http.get("/v1/topics/t/partitions/0/records/0/value").bytes(200), b"\0\0\0\0\x01\x0a\x08Oslo");

    let received = http.post("/v1/queues/g/receive?as=schema", r#"{"topics":["t"],"max":2,"wait_ms":20000}"#).json(200);
    for record in [
        fixture.read("&key=b").remove(0),
        tail.next("message"),
        http.get("/v1/topics/t/search?as=schema&text=500").found().records.remove(0),
        received["records"][1].clone(),
    ] {
        assert_eq!((&record["key"], &record["value"]), (&json!("b"), &json!({ "price": 500, "city": "Turin" })));
        assert_eq!(
            (&record["value_schema"], &record["key_schema"]["id"]),
            (&json!({ "id": 1, "type": "AVRO" }), &json!(2))
        );
    }
    assert_eq!(fixture.read("&as=schema_text")[0]["value_text"], r#"{"price":5,"city":"Oslo"}"#);

    // A decoded record must not be stored as plain JSON by mistake.
    let copy = fixture.read("").remove(0).to_string();
    http.post(WRITE, &copy).fails(400, "add key_schema=SUBJECT");
    http.post_as("application/x-ndjson", ENCODE, copy.as_bytes()).json(200);
    let body = r#"{"value_schema_id":1,"records":[{"value":{"price":5,"city":"Oslo"}}]}"#;
    let proxied = http.post_as("application/vnd.kafka.avro.v2+json", "/topics/t", body.as_bytes());
    assert_eq!(proxied.json(200)["value_schema_id"], 1);
    assert_eq!(fixture.read("&where=city=Oslo").len(), 3);
}

#[test]
fn protobuf_and_json_schema_are_encoded_with_a_version_and_a_message() {
    let fixture @ TopicWithSchemas { http, .. } = &TopicWithSchemas::start();
    fixture.register("p", "PROTOBUF", "syntax = \"proto3\"; message A { int32 a = 1; } message B { string b = 1; }");
    fixture.register("j", "JSON", r#"{"type":"object"}"#);
    let path = format!(r#"{WRITE}?schema=p&version=1&message=B&key_schema=j&key={{"n":1}}"#);
    http.post_as("application/octet-stream", &path, br#"{"b":"x"}"#).json(200);

    let record = fixture.read("").remove(0);
    assert_eq!((&record["key"], &record["value"]), (&json!({ "n": 1 }), &json!({ "b": "x" })));
    assert_eq!([&record["key_schema"]["type"], &record["value_schema"]["type"]], ["JSON", "PROTOBUF"]);

    // A read did not say which message a record is, so a copy became the first one.
    http.post(&format!("{WRITE}?schema=p&key_schema=j"), &record.to_string()).json(200);
    assert_eq!(fixture.read("")[1]["value_schema"]["message"], "B");

    // The key 50,331,648 of Kafka's LongSerializer looked like a record with the id 3, and stopped a subscription.
    http.post(WRITE, r#"{"key_base64":"AAAAAAMAAAA="}"#).json(200);
    let record = fixture.read("").remove(2);
    assert_eq!((record.get("key_schema"), record.get("key_error")), (None, None));
}

#[test]
fn a_write_that_does_not_fit_names_its_record_and_field() {
    let fixture @ TopicWithSchemas { http, .. } = &TopicWithSchemas::start();
    let wrong = ORDERS.replace("500", "true");
    for said in ["record 2: the value does not fit schema 1", "price"] {
        http.post(ENCODE, &wrong).fails(400, said);
    }
    http.post(ENCODE, r#"{"value_base64":"AA=="}"#).fails(400, "not value_base64");
    http.post(&format!("{WRITE}?schema=nothing"), ORDERS).fails(404, "nothing");
    for parameters in ["schema=", "version=1"] {
        http.post(&format!("{WRITE}?{parameters}"), ORDERS).fails(400, "write schema=SUBJECT");
    }
    fixture.register("raw", "AVRO", r#"["null","bytes"]"#);
    for (id, said) in [(3, "bytes or fixed"), (9, "9"), (1, "record 1")] {
        let body = json!({ "value_schema_id": id, "records": [{ "value": "abcd" }] }).to_string();
        let error = http.post_as("application/vnd.kafka.avro.v2+json", "/topics/t", body.as_bytes()).json(422);
        assert!(text(&error["message"]).contains(said), "{error}");
    }
    assert!(fixture.read("").is_empty());
}

#[test]
fn a_record_that_does_not_decode_keeps_its_bytes_and_is_counted() {
    let fixture @ TopicWithSchemas { http, .. } = &TopicWithSchemas::start();
    let in_header = json!({ "value_base64": "AgA=", "headers": [["__value_schema_id", { "base64": "AAAAAAE=" }]] });
    http.post(WRITE, &json!([in_header, { "value": [1] }, { "key_base64": "AAAAAAAAAAc=" }]).to_string()).json(200);
    fixture.write_bytes("unknown", b"\0\0\0\0\x09");
    fixture.write_bytes("short", b"\0\0\0\0\x01\x02");

    let records = fixture.read("");
    assert_eq!(records[0]["value"], json!({ "price": 1, "city": "" }));
    assert_eq!(
        records[1..3],
        http.get(&format!("{READ}&as=json")).json(200)["records"].as_array().expect("records")[1..3]
    );
    assert_eq!([&records[3]["value_base64"], &records[4]["value_base64"]], ["AAAAAAk=", "AAAAAAEC"]);
    assert!(text(&records[3]["value_error"]).contains('9'), "{}", records[3]);
    assert!(text(&records[4]["value_error"]).contains("does not fit schema 1"), "{}", records[4]);

    let end = http.get("/v1/topics/t/search?as=schema&where=price=1").found().end;
    assert_eq!([&end["matched"], &end["undecoded"]], [1, 2]);
    assert_eq!(http.get(&format!("{READ}&key=none")).json(200)["undecoded"], 2);
    assert_eq!(http.get("/v1/tail?topic=t&from=0&as=schema&key=none").next("undecoded")["records"], 2);
}

/// A scan looks up a limited number of ids at a time, and must miss no record where it stops.
#[test]
fn a_batch_with_many_ids_is_searched_in_both_directions() {
    let TopicWithSchemas { http, .. } = &TopicWithSchemas::start();
    let record = |id: i32| json!({ "value_base64": STANDARD.encode([&[0], &id.to_be_bytes()[..]].concat()) });
    http.post(WRITE, &Value::from_iter((100..700).map(record)).to_string()).json(200);
    for from in ["earliest", "latest"] {
        let found = http.get(&format!("/v1/topics/t/search?as=schema&max=1000&from={from}")).found();
        assert_eq!((found.records.len(), &found.end["undecoded"]), (600, &json!(600)));
    }
}

#[test]
fn a_page_counts_decoded_bytes() {
    let fixture = TopicWithSchemas::start();
    let fields = json!([{ "name": "n".repeat(1000), "type": "null" }]);
    let schema = json!({ "type": "array", "items": { "type": "record", "name": "R", "fields": fields } });
    fixture.register("wide", "AVRO", &schema.to_string());
    // 6,000 items, which take no input.
    (0..3).for_each(|_| fixture.write_bytes("k", b"\0\0\0\0\x03\xe0\x5d\0"));
    assert_eq!(fixture.read("").len(), 2);
    let sizes: Vec<_> = fixture.read("&preview=10").iter().map(|record| record["value_bytes"].clone()).collect();
    assert_eq!(sizes, [6000 * 1010 + 1; 3]);
}

#[test]
fn a_subscription_filters_and_sends_json_and_fails_only_what_does_not_decode() {
    let fixture @ TopicWithSchemas { http, .. } = &TopicWithSchemas::start();
    http.post(ENCODE, ORDERS).json(200);
    fixture.write_bytes("broken", b"\0\0\0\0\x01\x02");
    http.post(ENCODE, ORDERS).json(200);

    let batches =
        fixture.subscribe("s", "--order partition --retries 0 --dead-letter failed -s filter.where=price>400");
    let events = fixture.subscribe("e", "--format cloudevents -s filter.key=a");
    let sent: Vec<_> = batches.wait_for_calls(2).iter().flat_map(|call| call.records()).collect();
    let summary =
        |record: &Value| format!("{} {} {}", record["offset"], record["value"]["city"], record["value_schema"]["id"]);
    assert_eq!(sent.iter().map(summary).collect::<Vec<_>>(), [r#""1" "Turin" 1"#, r#""4" "Turin" 1"#]);
    let event = events.wait_for_calls(1).remove(0);
    assert_eq!(event.body, br#"{"price":5,"city":"Oslo"}"#);
    assert_eq!([&event.headers["content-type"], &event.headers["ce-partitionkey"]], ["application/json", "a"]);

    let letter = wait::until_some("the letter is written", DEADLINE, || {
        http.get("/console/api/letters?group=s").json(200)["letters"].get(0).cloned()
    });
    assert!(text(&letter["reason"]).contains("cannot decode the value"), "{letter}");
    assert!(text(&letter["record"]["value_error"]).contains("does not fit schema 1"), "{letter}");
}

#[test]
fn a_subscription_waits_while_its_owner_may_not_read_a_schema() {
    let fixture = TopicWithSchemas::start();
    fixture.register("secret", "AVRO", r#""int""#);
    fixture.write_bytes("k", b"\0\0\0\0\x03\x0e");
    fixture.run(false, "acl deny orders all topic:secret");
    assert_eq!(fixture.read("")[0]["value_base64"], "AAAAAAMO");

    let endpoint = fixture.subscribe("s", "--retries 0 --dead-letter failed");
    wait::until("the subscription says why it waits", DEADLINE, || {
        fixture
            .http
            .get("/console/api/subscription?name=s")
            .json(200)
            .to_string()
            .contains("its owner may not read a schema")
    });
    fixture.register("readable", "AVRO", r#""int""#);
    let call = endpoint.wait_for_calls(1).remove(0);
    assert_eq!((call.attempt(), &call.records()[0]["value"]), (1, &json!(7)));
}
