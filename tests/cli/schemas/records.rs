//! `consume --decode` and `produce --schema`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_tests::command::{ERROR, NOT_FOUND, OK, USAGE};
use serde_json::json;

use super::connection::FakeRegistry;
use super::{NodeWithFolder, ORDER, WITH_NOTE};

fn with_orders() -> NodeWithFolder {
    let fixture = NodeWithFolder::new();
    fixture.ok("topic create orders");
    fixture.register("orders-value", ORDER);
    fixture
}

#[test]
fn json_is_encoded_and_decoded_in_every_format() {
    let fixture = with_orders();
    fixture.register("orders-key", r#""string""#);
    fixture.write("two.proto", "syntax = \"proto3\"; message A {} message B { int32 n = 1; }");
    fixture.write("any.json", r#"{"required":["a"]}"#);
    fixture.ok("schema register ~/two.proto -s proto");
    fixture.ok("schema register ~/any.json -s json");

    fixture.feed(
        OK,
        "produce orders --schema orders-value:1 --key-schema orders-key -k \"ann\"",
        "{\"id\": 7}\r\n\r\n",
    );
    fixture.feed(OK, "produce orders --schema proto --message B -k plain", r#"{"n":1}"#);
    fixture.feed(OK, "produce orders --schema json -Z", "{\"a\":1.50}\n\n");
    assert_eq!(fixture.ok("consume orders -n 1 -f %k{hex},%v{hex}"), "000000000206616e6e,00000000010e");
    assert_eq!(fixture.ok("consume orders -e --decode -f %k=%v;"), r#""ann"={"id":7};plain={"n":1};={"a":1.50};=;"#);
    assert_eq!(fixture.ok("consume orders -n 1 --decode --output lines"), "{\"id\":7}\n");
    let records = fixture.objects("consume orders -e --decode");
    assert_eq!((&records[0]["key"], &records[0]["value"]), (&json!("ann"), &json!({ "id": 7 })));
    assert_eq!(records[1]["value_schema"], json!({ "id": 3, "type": "PROTOBUF", "message": "B" }));
    assert!(records[1].get("key_error").is_none() && records[3].get("value_schema").is_none(), "{records:?}");

    let printed = fixture.ok("consume orders -n 1 --decode");
    assert!(fixture.feed(ERROR, "produce orders --input json", &printed).stderr.contains("--key-schema"));
    fixture.feed(OK, "produce copy --create --input json --schema orders-value --key-schema orders-key", &printed);
    assert_eq!(fixture.ok("consume copy -e -f %k{hex},%v{hex}"), "000000000206616e6e,00000000010e");

    let stderr =
        fixture.feed(ERROR, "produce copy --schema orders-value", "{\"id\":1}\n{\"id\":\"x\"}\n{\"id\":3}\n").stderr;
    assert!(
        stderr.contains("produced 1 record") && stderr.contains("line 2 of stdin: the value does not fit"),
        "{stderr}"
    );
    fixture.feed(OK, "produce events --create --input json --schema proto", &records[1].to_string());
    assert_eq!(fixture.ok("consume events -e -f %v{hex}"), "000000000302020801");
    assert!(fixture.feed(ERROR, "produce copy --schema orders-value", "{\n  \"id\": 1\n}").stderr.contains("jq -c"));
    fixture.says(NOT_FOUND, "produce orders --schema nope", "40401");
    fixture.says(USAGE, "produce orders --schema json --message B", "only Protobuf has messages");
    fixture.says(USAGE, &format!("consume orders --registry {}", fixture.url()), "need --decode");
}

#[test]
fn a_header_a_guid_and_the_topic_say_which_schema_is_meant() {
    let fixture = with_orders();
    let guid =
        fixture.objects("schema get orders-value --json")[0]["guid"].as_str().expect("text").parse::<uuid::Uuid>();
    let header = STANDARD.encode([&[1], guid.expect("a GUID").as_bytes().as_slice()].concat());
    let record = json!({ "value": "\u{e}", "headers": [{ "key": "__value_schema_id", "value_base64": header }] });
    fixture.feed(OK, "produce orders --input json", &record.to_string());
    assert_eq!(fixture.ok("consume orders -e --decode --output raw"), r#"{"id":7}"#);

    fixture.register(":.shop:orders-value", WITH_NOTE);
    fixture.ok("topic create shop -c schema.context=.shop");
    fixture.feed(OK, "produce shop --schema orders-value", r#"{"id":1}"#);
    assert_eq!(fixture.ok("consume shop -e --decode --output raw"), r#"{"id":1,"note":""}"#);
}

#[test]
fn a_record_that_does_not_decode_is_shown_with_the_reason() {
    let fixture = with_orders();
    fixture.feed(OK, "produce orders --binary", "plain\n\0\0\0\0\x09\x02\n\0\0\0\0\x01\n");
    let records = fixture.objects("consume orders -e --decode");
    assert_eq!(records[0]["value"], "plain");
    for (record, why) in records.iter().zip(["names no schema", "40403", "schema id 1: "]) {
        assert!(record["value_error"].as_str().is_some_and(|error| error.contains(why)), "{record}");
    }

    // Each key has 8 bytes. Its id is that of values, of keys, or of nothing.
    fixture.register("orders-key", r#""string""#);
    let keys = ["\0\0\0\0\x01abc", "\0\0\0\0\x02\x04ab", "\0\0\0\0\x09abc"];
    let input = keys.map(|key| json!({ "key": key, "value": null }).to_string()).concat();
    fixture.feed(OK, "produce longs --create --input json", &input);
    let longs = fixture.objects("consume longs -e --decode");
    assert_eq!([&longs[0]["key"], &longs[1]["key"], &longs[2]["key"]], [keys[0], "ab", keys[2]]);
    assert!(longs.iter().all(|record| record.get("key_error").is_none()), "{longs:?}");

    for mode in ["", "--group readers", "--share workers"] {
        let failed = fixture.feed(ERROR, format!("consume orders -e --decode --output lines {mode}").trim(), "");
        assert!(failed.stderr.contains("printed 2 values without decoding"), "{}", failed.stderr);
    }

    let done = fixture.feed(OK, "consume orders -n 1 --decode --output lines", "");
    assert!(
        done.text() == "plain\n" && done.stderr.contains("orders-0 at offset 0: the value is not"),
        "{}",
        done.stderr
    );
}

#[test]
fn records_are_neither_committed_nor_accepted_without_the_registry() {
    let fixture = with_orders();
    fixture.feed(OK, "produce orders --schema orders-value", r#"{"id":7}"#);
    let down = FakeRegistry::start(|_| (503, ""));
    let proxy = FakeRegistry::start(|_| (404, "<html>"));
    for (reader, registry) in [("--group g --protocol consumer", &down), ("--share s", &proxy)] {
        let command = format!("consume orders {reader} -n 1 --decode --output raw");
        let failed = fixture.feed(ERROR, &format!("{command} --registry {}", registry.url), "");
        assert!(failed.text().is_empty() && failed.stderr.contains(&registry.url), "{}", failed.stderr);
        assert_eq!(fixture.ok(&command), r#"{"id":7}"#);
    }
    assert_eq!(down.requests().len(), 5);
}

#[test]
fn a_replay_keeps_the_branches_of_unions() {
    let fixture = NodeWithFolder::new();
    fixture
        .register("s", r#"{"type":"map","values":["null",{"type":"array","items":["int","long","string","bytes"]}]}"#);
    fixture.feed(OK, "produce first --create --schema s", r#"{"a":[5,{"long":5},{"bytes":"AQ=="}],"b":null}"#);
    let record = fixture.objects("consume first -e --decode").remove(0);
    assert_eq!(record["value"], json!({ "a": [5, 5, "AQ=="], "b": null }));
    assert_eq!(record["value_schema"]["branches"], json!({ "a": { "1": "long", "2": "bytes" } }));

    fixture.feed(OK, "produce copy --create --input json --schema s", &record.to_string());
    let http = highwater_tests::caller::Caller::new(fixture.broker.process.http());
    let body = json!({ "value": record["value"], "value_schema": record["value_schema"] });
    http.post("/v1/topics/copy/records?schema=s", &body.to_string()).json(200);
    assert_eq!(fixture.ok("consume copy -e -f %v{hex}"), fixture.ok("consume first -e -f %v{hex}").repeat(2));
}

/// An article number of digits was a number, which its string in the schema rejected.
#[test]
fn the_schema_decides_the_types_of_csv() {
    let fixture = NodeWithFolder::new();
    let fields = r#"[{"name":"sku","type":"string"},{"name":"qty","type":"int"},{"name":"note","type":"string"}]"#;
    fixture.write("a.avsc", format!(r#"{{"type":"record","name":"A","fields":{fields}}}"#));
    fixture.write("a.proto", "syntax = \"proto3\"; message A { string sku = 1; int32 qty = 2; string note = 3; }");
    let properties = r#"{"sku":{"type":"string"},"qty":{"type":"integer"},"note":{"type":"string"}}"#;
    fixture.write("a.json", format!(r#"{{"type":"object","required":["note"],"properties":{properties}}}"#));
    fixture.register("sku-key", r#""long""#);
    fixture.write("good.csv", "sku,qty,note\n4711,02,\n");
    fixture.write("bad.csv", "sku,qty,note\n1,1,\n2,2.5,\n");

    for name in ["a.avsc", "a.proto", "a.json"] {
        fixture.ok(&format!("schema register ~/{name} -s {name}"));
        let produce =
            format!("produce {name} --create --input csv --schema {name} --key-schema sku-key --key-column sku");
        assert!(fixture.feed(ERROR, &format!("{produce} ~/bad.csv"), "").stderr.contains("row 3 of"));
        fixture.ok(&format!("{produce} ~/good.csv"));
        assert_eq!(
            fixture.ok(&format!("consume {name} -e --decode -f %k=%v")),
            r#"4711={"sku":"4711","qty":2,"note":""}"#
        );
    }
}

#[test]
fn keys_with_a_schema_are_found_and_decoded() {
    let fixture = with_orders();
    fixture.register("orders-key", r#""string""#);
    fixture.feed(OK, "produce orders --schema orders-value --key-schema orders-key -k \"ann\"", r#"{"id":7}"#);

    for command in
        ["get orders ann", "get orders \"ann\" --key-schema orders-key", "consume orders -e --decode --key ann"]
    {
        assert_eq!(fixture.objects(command)[0]["value"], json!({ "id": 7 }), "{command}");
    }
    fixture.says(NOT_FOUND, "get orders bob", "never written");
    assert_eq!(fixture.objects("topic hot orders --json")[0]["keys"][0]["key"], "ann");
    let found = fixture.broker.caller().get("/v1/topics/orders/lookup?key=ann&key_schema=orders-key").json(200);
    assert_eq!(found["records"][0]["value"], json!({ "id": 7 }));
}

/// `dead-letter list` printed an Avro value as escaped bytes, so nobody could tell which order had failed.
#[test]
fn dead_letters_are_decoded() {
    let fixture = NodeWithFolder::new();
    fixture.ok("topic create jobs");
    fixture.register("jobs-value", ORDER);
    fixture.ok("group alter workers --dead-letter dlq.jobs --set share.auto.offset.reset=earliest");
    fixture.feed(OK, "produce jobs --schema jobs-value", r#"{"id":771234}"#);
    crate::queues::reject(&fixture.broker, 1, 1);

    fixture.says(OK, "dead-letter list workers", r#"{"id":771234}"#);
    let letter = fixture.objects("dead-letter list workers --json").remove(0);
    assert_eq!(letter["decoded"]["value"], json!({ "id": 771_234 }));
    assert!(letter["copy"]["value"].as_str().is_some_and(|bytes| bytes.starts_with('\0')), "{letter}");
}
