//! Schema files, and the commands for subjects.

use highwater_tests::command::{ERROR, NOT_FOUND, OK, UNHEALTHY, USAGE};
use serde_json::json;

use super::{NodeWithFolder, ORDER, WITH_NOTE, WITH_TOTAL};
use crate::text_files::utf_16;

fn record(name: &str, field_type: &str) -> String {
    format!(
        "{{\"type\":\"record\",\"name\":\"{name}\",\"namespace\":\"shop\",\n \"fields\":[{{\"name\":\"f\",\"type\":\"{field_type}\"}}]}}"
    )
}

#[test]
fn versions_are_checked_registered_shown_and_deleted() {
    let fixture = NodeWithFolder::new();
    for (name, text) in [("1.avsc", ORDER), ("2.json", WITH_NOTE), ("bad.avsc", WITH_TOTAL)] {
        fixture.write(name, text);
    }
    fixture.says(OK, "schema check ~/1.avsc", "is a valid AVRO schema");
    fixture.says(OK, "schema check ~/1.avsc -t orders", "is compatible with orders-value");
    assert_eq!(fixture.latest(), [""; 0]);
    fixture.says(USAGE, "schema register ~/1.avsc", "--subject");
    fixture.says(OK, "schema register ~/1.avsc -t orders", "is now version 1 of orders-value, with id 1");
    assert_eq!(fixture.objects("schema register ~/1.avsc -t orders --json")[0]["result"], "exists");
    fixture.says(UNHEALTHY, "schema check ~/bad.avsc -t orders", "total");
    fixture.says(UNHEALTHY, "schema register ~/bad.avsc -t orders", "nothing was registered");
    fixture.ok("schema register orders-value ~/2.json");

    assert_eq!(fixture.ok("schema list"), "SUBJECT       VERSION  ID  TYPE\norders-value  2        2   AVRO\n");
    let first = fixture.objects("schema get orders-value:1 --json").remove(0);
    assert_eq!(first["schema"], ORDER);
    let by_guid = fixture.ok(&format!("schema get --id {}", first["guid"].as_str().expect("text")));
    assert_eq!(by_guid.replace([' ', '\n'], ""), ORDER);
    fixture.says(NOT_FOUND, "schema get orders", "did you mean orders-value?");
    fixture.says(NOT_FOUND, "schema get --id 9", "40403");

    let config = fixture.objects("schema config orders-value --compatibility none --json").remove(0);
    assert_eq!(config["own"], json!({ "compatibility": "NONE" }));
    fixture.ok("schema check ~/bad.avsc -t orders");
    fixture.says(OK, "schema mode --set readonly", "READONLY");
    fixture.says(ERROR, "schema register ~/bad.avsc -t orders", "has the mode READONLY");
    fixture.says(OK, "schema mode --reset", "READWRITE");
    fixture.says(OK, "schema config orders-value --reset", "compatibility  BACKWARD  inherited");

    fixture.says(USAGE, "schema delete orders-value:latest", "--yes to soft-delete version 2");
    fixture.says(OK, "schema delete orders-value:latest -y", "soft-deleted version 2");
    fixture.says(USAGE, "schema delete orders-value:latest --permanent -y", "needs the number");
    assert_eq!(fixture.objects("schema list orders-value --deleted --json")[1]["deleted"], true);
    fixture.ok("schema delete orders-value --permanent -y");
    assert_eq!(fixture.ok("schema list --deleted --json"), "");
}

#[test]
fn the_files_that_a_schema_needs_are_registered_first() {
    let fixture = NodeWithFolder::new();
    fixture.write("a/order.avsc", utf_16(&format!("// Größe\n{}", record("Order", "Customer"))));
    fixture.write("a/c.avsc", record("Customer", "shop.Address"));
    fixture.write("types/deep/address.avsc", record("Address", "string"));
    fixture.says(NOT_FOUND, "schema register ~/a/order.avsc -s avro", "~/a/c.avsc:2:31: no .avsc file in ~/a defines");
    fixture.ok("schema register ~/a/order.avsc -s avro -I ~/types");

    fixture.write(
        "p/order.proto",
        utf_16("syntax = \"proto3\";\nimport \"shop/money.proto\";\nmessage Order { Money m = 1; }\n"),
    );
    fixture.write(
        "types/shop/money.proto",
        "syntax = \"proto3\";\nimport \"google/protobuf/empty.proto\";\nmessage Money {}",
    );
    fixture.ok("schema register ~/p/order.proto -s :.shop:proto -I ~/types");

    fixture.write(
        "j/order.json",
        "\u{feff}{ /* a note */ \"properties\": {\"a\": {\"$ref\": \"../types/a.json#/$defs/a\"}} }",
    );
    fixture.write("types/a.json", r#"{"$defs":{"a":{"$ref":"%C3%B6.json"}}}"#);
    fixture.write("types/ö.json", r#"{"$ref":"urn:b"}"#);
    fixture.write("types/b.json", r#"{"$id":"urn:b","type":"string"} // a note"#);
    fixture.ok("schema register ~/j/order.json -s json -I ~/types");
    let expected = "a.json:1 avro:1 json:1 shop.Address:1 shop.Customer:1 urn:b:1 ö.json:1 :.shop:proto:1 :.shop:shop/money.proto:1";
    assert_eq!(fixture.latest().join(" "), expected);

    fixture.write("alone/order.avsc", record("Order", "Customer"));
    fixture.says(
        OK,
        "schema check ~/alone/order.avsc -s avro --reference shop.Customer=shop.Customer",
        "is already version 1",
    );
    fixture.says(
        NOT_FOUND,
        "schema check ~/alone/order.avsc --reference shop.Customer=shop.Customer:2",
        "reference shop.Customer",
    );
    fixture.says(USAGE, "schema check ~/types/b.json --reference x=json", "needs no reference named x");

    // The new file is compatible with its own subject, but not as a part of the order.
    fixture.ok("schema config shop.Address --compatibility none");
    fixture.ok("schema config shop.Customer --compatibility none");
    fixture.write("types/deep/address.avsc", record("Address", "int"));
    fixture.says(
        UNHEALTHY,
        "schema register ~/a/order.avsc -s avro -I ~/types",
        "~/a/order.avsc: problem: version 1: ",
    );
    assert_eq!(fixture.latest().join(" "), expected);
}

#[test]
fn a_mistake_has_its_place_and_registers_nothing() {
    let fixture = NodeWithFolder::new();
    let proto = |import: &str, body: &str| format!("syntax = \"proto3\";\r\nimport \"{import}\";\r\n{body}");
    fixture.write("good.proto", "syntax = \"proto3\"; message Good {}");
    fixture.write("unknown.proto", proto("good.proto", "message A { Nope n = 1; }"));
    fixture.write("missing.proto", proto("nowhere.proto", ""));
    fixture.write("a.proto", proto("b.proto", ""));
    fixture.write("b.proto", proto("a.proto", ""));
    fixture.write("user.avsc", record("User", "Broken"));
    fixture.write("broken.avsc", "{\"name\": \"Broken\"\n \"type\"");
    fixture.write("remote.json", "{\n\"$ref\": \"https://schemas.example/a.json\"}");
    fixture.write("order.txt", ORDER);
    fixture.write("request.json", json!({ "schema": ORDER }).to_string());
    fixture.write("sample.json", r#"{"id":7,"item":"tea"}"#);
    fixture.write("self.json", r#"{"items":{"$ref":"self.json#"}}"#);
    fixture.write("deep/up.proto", proto("good.proto", ""));
    fixture.write("latin.json", b"{\n\"enum\":[\"K\xf6ln\"]}");
    fixture.says(OK, "schema check ~/latin.json", "~/latin.json is not UTF-8, and was read as windows-1252");
    for (code, file, expected) in [
        (USAGE, "unknown.proto", "~/unknown.proto:3:13: "),
        (NOT_FOUND, "missing.proto", "~/missing.proto:2:8: nowhere.proto is not in"),
        (USAGE, "a.proto", "~/b.proto:2:8: the files need each other (~/a.proto -> ~/b.proto -> ~/a.proto)"),
        (USAGE, "user.avsc", "~/broken.avsc:2:2: "),
        (NOT_FOUND, "remote.json", "~/remote.json:2:9: https://schemas.example/a.json is no relative file"),
        (USAGE, "order.txt", "cannot tell the format"),
        (USAGE, "request.json", "jq -r .schema"),
        (USAGE, "sample.json", "no keyword of JSON Schema"),
        (USAGE, "self.json", "the file names itself"),
        (NOT_FOUND, "deep/up.proto", "add the import path -I "),
        (NOT_FOUND, "none.avsc", "cannot read ~/none.avsc"),
    ] {
        fixture.says(code, &format!("schema register ~/{file} -s s"), expected);
    }
    assert_eq!(fixture.latest(), [""; 0]);
}

/// The registry took another scale with a warning, and readers with the new schema got 1.25 for the price 12.50.
#[test]
fn another_scale_of_a_decimal_is_incompatible() {
    let node = NodeWithFolder::new();
    let price = |scale: u32| format!(r#"{{"type":"bytes","logicalType":"decimal","precision":9,"scale":{scale}}}"#);
    node.register("prices", &price(2));
    let rejected = node.feed(UNHEALTHY, "schema register - --type avro -s prices", &price(3));
    assert!(rejected.stderr.contains("old values get another meaning"), "{}", rejected.stderr);
}
