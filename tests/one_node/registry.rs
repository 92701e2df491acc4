//! The REST API of the schema registry.

use std::process::Command;

use highwater_tests::caller::Caller;
use highwater_tests::calls;
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use highwater_tests::programs::binary;
use highwater_tests::registry::{order, with};
use serde_json::{Value, json};

const NO_BODY: &Value = &Value::Null;
const MONEY: &str = r#"{"type":"record","name":"Money","namespace":"shop","fields":[{"name":"cents","type":"long"}]}"#;
const PRICE: &str = r#"{"type":"record","name":"Price","fields":[{"name":"net","type":"shop.Money"}]}"#;

fn price(subject: &str, version: i32) -> Value {
    json!({ "schema": PRICE, "references": [{ "name": "shop.Money", "subject": subject, "version": version }] })
}

fn set(http: &Caller, path: &str, field: &str, value: &str) {
    assert_eq!(http.registry(&format!("PUT {path}"), &json!({ field: value })).json(200), json!({ field: value }));
}

#[test]
fn a_schema_has_one_id_however_it_is_written() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    assert_eq!(http.register("orders-value", &json!({ "schema": MONEY })), (1, 1));
    let saved = format!("\u{feff}// Money\r\n{}\r\n", MONEY.replace(',', ",\r\n  "));
    let body = json!({ "schema": saved, "schemaType": "avro", "id": -1, "version": 0, "newer": 1, "metadata": null });
    assert_eq!(http.register("orders-value", &body), (1, 1));
    assert_eq!(http.register("shop%2Fmoney.avsc", &body), (1, 1));
    assert_eq!(http.register("other", &order("a")), (2, 1));

    let object = http.get("//schemas/ids/1/?subject=none&fetchMaxId=True&unknown=1").json(200);
    let guid = object["guid"].as_str().expect("a GUID");
    assert_eq!(object, json!({ "id": 1, "guid": guid, "schemaType": "AVRO", "schema": MONEY, "maxId": 2 }));
    assert_eq!(http.get(&format!("/schemas/guids/{guid}")).json(200)["schema"], MONEY);
    assert_eq!(http.get("/subjects/orders-value/versions/-1/schema").bytes(200), MONEY.as_bytes());
    assert_eq!(http.registry("POST /subjects/orders-value?normalize=False", &body).json(200)["version"], 1);
    for (path, expected) in [
        ("/subjects", json!(["orders-value", "other", "shop/money.avsc"])),
        ("/subjects?subjectPrefix=o&offset=1&limit=-1", json!(["other"])),
        ("/schemas/ids/1/subjects", json!(["orders-value", "shop/money.avsc"])),
        ("/schemas/ids/2/versions", json!([{ "subject": "other", "version": 1 }])),
        (&format!("/schemas/guids/{guid}/ids"), json!([{ "context": ".", "id": 1 }])),
        ("/schemas/types", json!(["JSON", "PROTOBUF", "AVRO"])),
        ("/associations/resources/-/orders", json!([])),
    ] {
        assert_eq!(http.get(path).json(200), expected, "{path}");
    }
    assert_eq!(http.get("/schemas?latestOnly=true&limit=2").json(200)[1]["subject"], "other");

    http.get("/schemas/ids/3").has_code(40403, "id 3");
    http.get("/subjects/none/versions").has_code(40401, "none");
    http.get("/subjects/other/versions/2").has_code(40402, "its latest is 1");
    http.get("/subjects/other/versions/0").has_code(42202, "latest");
    http.get("/subjects//versions").has_code(42208, "no name");
    http.get("/schemas/other").has_code(404, "no route");
    http.registry("POST /subjects/other", &order("b")).has_code(40403, "register it");
    for (body, code, text) in [
        (json!({ "schema": "{\n\"type\": record}" }), 42201, "line 2, column 9"),
        (json!({ "schema": { "type": "string" } }), 42201, "one JSON string"),
        (with(order("a"), "schemaType", "XML"), 42201, "AVRO, PROTOBUF or JSON"),
        (with(order("a"), "version", 2), 42201, "is 1, not 2"),
        (json!({ "schema": " ".repeat(1 << 20) + "\"int\"" }), 42209, "limit is 1048576"),
        (json!({ "schema": "[".repeat(100_000) }), 42201, "invalid schema"),
    ] {
        http.registry("POST /subjects/new/versions", &body).has_code(code, text);
    }
}

/// Java's serialiser prints the text of our answer with its fields first, and looks that up. It got 40403, and could not send.
#[test]
fn protobuf_is_found_in_the_order_in_which_clients_print_it() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let proto = |body: &str| json!({ "schemaType": "PROTOBUF", "schema": format!("syntax = \"proto3\"; message M {{ {body} }}") });
    let written = http.register("m", &proto("message N {} oneof o { int32 a = 2; } map<string, N> m = 1;"));
    assert_eq!(http.register("m", &proto("map<string, N> m = 1; oneof o { int32 a = 2; } message N {}")), written);

    // This one says that N is the second message.
    let entry = "message MEntry { option map_entry = true; string key = 1; N value = 2; }";
    let other = proto(&format!("repeated MEntry m = 1; oneof o {{ int32 a = 2; }} {entry} message N {{}}"));
    assert_eq!(http.register("m", &other), (2, 2));

    // Java's client counts the blocks of the text, and read another message without this one. Go's rejects it.
    let has_entry =
        |agent| http.with("User-Agent", agent).get("/schemas/ids/2").json(200).to_string().contains("MEntry");
    assert_eq!(["Java/17.0.2", "Go-http-client/1.1"].map(has_entry), [true, false]);
}

/// Connect's converter looks up each schema that it reads. It got 40403 for normalized Avro with a namespace.
#[test]
fn the_text_of_an_answer_finds_its_version() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let proto = "syntax = \"proto3\"; message M { int32 b = 2; int32 a = 1; }";
    for (format, text) in [("AVRO", MONEY), ("PROTOBUF", proto), ("JSON", r#"{"type":"string","title":"t"}"#)] {
        let body = json!({ "schemaType": format, "schema": text });
        let object = http.registry(&format!("POST /subjects/{format}/versions?normalize=true"), &body).json(200);
        let found = http.registry(&format!("POST /subjects/{format}"), &with(body, "schema", object["schema"].clone()));
        assert_eq!(found.json(200), object);
    }
}

#[test]
fn each_level_compares_with_its_versions() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    // Against the versions `a` and `a? b?`: reads both, reads only the latest, is read only by the latest, and so on.
    let candidates = ["a? c?", "b", "a? b? c", "b?", "a c?"];
    for (level, expected) in [
        ("NONE", "+++++"),
        ("BACKWARD", "++-++"),
        ("BACKWARD_TRANSITIVE", "+--++"),
        ("FORWARD", "+++++"),
        ("FORWARD_TRANSITIVE", "+-+-+"),
        ("FULL", "++-++"),
        ("FULL_TRANSITIVE", "+---+"),
    ] {
        set(&http, &format!("/config/{level}"), "compatibility", level);
        http.register(level, &order("a"));
        http.register(level, &order("a? b?"));
        let test =
            |fields| http.registry(&format!("POST /compatibility/subjects/{level}/versions"), &order(fields)).json(200);
        let verdicts = candidates.map(|fields| if test(fields)["is_compatible"] == true { "+" } else { "-" });
        assert_eq!(verdicts.concat(), expected, "{level}");
    }

    let rejected = http.registry("POST /subjects/BACKWARD_TRANSITIVE/versions", &order("b"));
    rejected.has_code(409, "Against version 1, at Order.b");
    let proto = json!({ "schemaType": "PROTOBUF", "schema": "syntax = \"proto3\"; message Order {}" });
    http.registry("POST /subjects/FULL/versions", &proto).has_code(409, "write it as AVRO");
    let test = |path: &str, body: &Value| http.registry(&format!("POST /compatibility/subjects/{path}"), body);
    assert_eq!(test("none/versions/latest", &order("a")).json(200), json!({ "is_compatible": true }));
    assert_eq!(test("FULL/versions/1", &order("b?")).json(200)["is_compatible"], false);
    assert_eq!(test("FULL/versions/1?verbose=true", &json!({ "schema": "{" })).json(200)["is_compatible"], false);
    test("FULL/versions/3", &order("a")).has_code(40402, "no version 3");
}

#[test]
fn references_keep_their_versions_and_deletion_takes_two_steps() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    http.registry("POST /subjects/prices/versions", &price("money", 1)).has_code(42201, "money does not exist");
    http.register("money", &json!({ "schema": MONEY }));
    assert_eq!(http.register("prices", &price("money", -1)), (2, 1));
    assert_eq!(http.get("/schemas/ids/2").json(200)["references"], price("money", 1)["references"]);
    assert_eq!(http.get("/subjects/money/versions/1/referencedby").json(200), json!([2]));
    let resolved = http.get("/schemas/ids/2?format=resolved").json(200);
    for text in [&resolved["schema"], &json!(PRICE)] {
        assert_eq!(http.register("prices", &json!({ "schema": text })), (2, 1), "{text}");
    }

    let delete = |path: &str| http.registry(&format!("DELETE /subjects/{path}"), NO_BODY);
    delete("money").has_code(42206, "referenced by version 1 of prices");
    delete("prices?permanent=true").has_code(40405, "without permanent=true first");
    delete("prices/versions/1?permanent=true").has_code(40407, "is live");
    assert_eq!(delete("prices/versions/latest").json(200), 1);
    delete("prices/versions/1").has_code(40406, "already");
    delete("prices").has_code(40404, "already");
    assert_eq!(http.get("/subjects?deletedOnly=true").json(200), json!(["prices"]));
    assert_eq!(http.get("/subjects/prices/versions/1?deleted=true").json(200)["deleted"], true);
    assert_eq!(http.get("/schemas/ids/2").json(200)["schema"], PRICE);
    assert_eq!(http.register("prices", &price("money", 1)), (2, 2));

    set(&http, "/config/prices", "compatibility", "FULL");
    assert_eq!([delete("prices").json(200), delete("money").json(200)], [json!([2]), json!([1])]);
    delete("money?permanent=true").has_code(42206, "delete that permanently first");
    assert_eq!(delete("prices?permanent=true").json(200), json!([1, 2]));
    http.get("/schemas/ids/2").has_code(40403, "id 2");
    http.get("/config/prices").has_code(40408, "defaultToGlobal");
    assert_eq!(http.register("prices", &order("a")), (3, 1));
}

#[test]
fn a_rule_set_stays_with_the_next_version() {
    let node = TestNode::start(&[("cluster.topics", "t:1:1")]);
    let http = node.caller();
    let (rules, metadata) =
        (json!({ "domainRules": [{ "name": "encrypt" }] }), json!({ "properties": { "app": "1" } }));
    http.register("s", &with(with(order("a"), "ruleSet", rules.clone()), "metadata", metadata.clone()));
    assert_eq!([http.register("s", &order("a")), http.register("s", &order("a b?"))], [(1, 1), (2, 2)]);
    let latest = http.get("/subjects/s/metadata?key=app&value=1").json(200);
    assert_eq!([&latest["version"], &latest["ruleSet"], &latest["metadata"]], [&json!(2), &rules, &metadata]);
    assert_eq!(http.register("s", &with(order("a b?"), "ruleSet", json!({}))), (3, 3));
    assert_eq!(http.get("/schemas/ids/3").json(200).get("ruleSet"), None);
    // The node wrote in clear what the rule is to encrypt.
    http.post("/v1/topics/t/records?schema=s&version=1", r#"{"value":{"a":1}}"#).fails(400, "may encrypt fields");
    let propagating = with(order("a c?"), "propagateSchemaTags", true);
    http.registry("POST /subjects/s/versions", &propagating).has_code(42201, "write the tags into the schema");

    http.register("numbered", &with(order("a"), "metadata", json!({ "properties": { "confluent:version": 0 } })));
    http.register("numbered", &order("a b?"));
    assert_eq!(http.get("/subjects/numbered/metadata?key=confluent:version&value=1").json(200)["version"], 1);
    http.registry("PUT /config/s", &json!({ "defaultRuleSet": rules }))
        .has_code(42203, "defaultRuleSet is not supported");
}

#[test]
fn settings_come_from_the_subject_its_context_or_all_contexts() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let level = |path: &str| http.get(path).json(200)["compatibilityLevel"].clone();
    assert_eq!(level("/config"), "BACKWARD");
    set(&http, "/config/:.__GLOBAL:", "compatibility", "FULL");
    set(&http, "/contexts/.shop/config", "compatibility", "NONE");
    assert_eq!(
        [level("/config/a?defaultToGlobal=true"), level("/config/:.shop:a?defaultToGlobal=true")],
        ["FULL", "NONE"]
    );
    assert_eq!(http.registry("DELETE /config/:.shop:", NO_BODY).json(200)["compatibilityLevel"], "NONE");
    assert_eq!(level("/contexts/shop/config"), "FULL");
    http.registry("PUT /config", &json!({ "compatibility": "BOTH" })).has_code(42203, "FULL_TRANSITIVE");
    http.registry("PUT /mode", &json!({ "mode": "off" })).has_code(42204, "READONLY");

    // Each context counts its ids from 1, and a reference stays in the context of its schema.
    assert_eq!(
        [http.register("a", &order("a")), http.register(":.shop:money", &json!({ "schema": MONEY }))],
        [(1, 1); 2]
    );
    assert_eq!(http.register(":.shop:prices", &price("money", 1)), (2, 1));
    assert_eq!(http.get("/contexts/.shop/schemas/ids/2").json(200)["references"][0]["subject"], "money");
    assert_eq!(http.get("/schemas/ids/2?subject=:.shop:").json(200)["references"][0]["subject"], ":.shop:money");
    http.get("/schemas/ids/2").has_code(40403, "in the context");
    let guid = |subject: &str| http.get(&format!("/subjects/{subject}/versions/1")).json(200)["guid"].clone();
    assert_eq!(http.get("/contexts").json(200), json!([".", ".shop"]));
    assert_eq!(http.get("/subjects").json(200), json!(["a", ":.shop:money", ":.shop:prices"]));
    http.register(":.mall:money", &json!({ "schema": MONEY.replace("long", "double") }));
    http.register(":.mall:prices", &price("money", 1));
    assert_ne!(guid(":.mall:prices"), guid(":.shop:prices"), "the same text means two schemas");

    set(&http, "/mode", "mode", "READONLY");
    assert_eq!(http.register("a", &order("a")), (1, 1));
    http.registry("DELETE /subjects/a", NO_BODY).has_code(42205, "set the mode of :.: to READWRITE");
    set(&http, "/mode/a", "mode", "READWRITE");
    assert_eq!(http.register("a", &order("a b?")), (2, 2));
    set(&http, "/mode", "mode", "READONLY_OVERRIDE");
    http.registry("POST /subjects/a/versions", &order("a c?")).has_code(42205, "READONLY_OVERRIDE");
}

#[test]
fn an_import_keeps_ids_and_never_gives_one_a_second_schema() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let old = r#"{ "type": "record", "name": "Old", "fields": [{ "name": "a", "type": "int", "default": "x" }] }"#;
    let import = json!({ "schema": old, "id": 100, "version": 7, "guid": "00000000-0000-0000-0000-000000000007" });
    http.registry("POST /subjects/old/versions", &import).has_code(42205, "to IMPORT");
    http.register("live", &order("a"));
    http.registry("POST /subjects/live/versions", &with(order("a"), "id", 5)).has_code(42207, "the id 1, not 5");
    http.registry("PUT /mode", &json!({ "mode": "IMPORT" })).has_code(42205, "force=true");
    set(&http, "/mode?force=true", "mode", "IMPORT");

    assert_eq!([http.register("old", &import), http.register("old", &import)], [(100, 7); 2]);
    assert_eq!(http.get("/schemas/guids/00000000-0000-0000-0000-000000000007").json(200)["schema"], old);
    for (body, text) in [
        (order("b"), "to READWRITE"),
        (with(order("b"), "id", 1), "id 1 holds another schema"),
        (with(with(order("b"), "id", 2), "version", 7), "has the id 100"),
        (with(with(order("b"), "id", 2), "guid", import["guid"].clone()), "holds another schema"),
    ] {
        http.registry("POST /subjects/old/versions", &body).has_code(42205, text);
    }
    for path in ["live", "live?permanent=true"] {
        http.registry(&format!("DELETE /subjects/{path}"), NO_BODY).json(200);
    }
    http.registry("POST /subjects/again/versions", &with(order("b"), "id", 1)).has_code(42205, "held another schema");
    http.registry("POST /subjects/again/versions?force=true", &with(order("b"), "id", 1)).json(200);

    // A producer finds the imported schema, although a new one could not have that default.
    set(&http, "/mode", "mode", "READWRITE");
    assert_eq!(http.register("old", &json!({ "schema": old.replace(' ', "") })), (100, 7));
    assert_eq!(http.register("new", &order("c")), (101, 1));
    let next = json!({ "schema": old.replace("}]", r#"}, { "name": "b", "type": "int", "default": 0 }]"#) });
    assert_eq!(http.register("old", &next), (102, 8));
    http.registry("POST /subjects/other/versions", &next).has_code(42201, "default of the field a");
}

/// The node read `Money` by version 2, and Python's serialiser wrote it by version 1.
#[test]
fn an_avro_schema_cannot_lead_to_two_versions_of_a_type() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    http.register("money", &json!({ "schema": MONEY.replace("long", "int") }));
    http.register("money", &json!({ "schema": MONEY }));
    http.register("prices", &price("money", 1));
    let references = json!([
        { "name": "shop.Money", "subject": "money", "version": "2" },
        { "name": "Price", "subject": "prices", "version": 1 },
    ]);
    let both = json!({ "schema": r#"["shop.Money","Price"]"#, "references": references });
    http.registry("POST /subjects/both/versions", &both).has_code(42201, "version 1 of money");
}

#[test]
fn a_full_registry_says_how_to_go_on() {
    let node = TestNode::start(&[("registry.max.bytes", "600")]);
    let http = node.caller();
    http.register("a", &order("a"));
    http.registry("POST /subjects/b/versions", &order("b")).has_code(42209, "registry.max.bytes=600");
    assert_eq!(http.register("a", &order("a")), (1, 1));
    node.ok(&["cluster", "config", "--set", "registry.max.bytes=2000"], "");
    assert_eq!(http.register("b", &order("b")), (2, 1));
}

#[test]
fn a_permanent_deletion_makes_room_in_a_full_registry() {
    let node = TestNode::start(&[("registry.max.bytes", "600")]);
    let http = node.caller();
    http.register("a", &order("a"));
    http.registry("DELETE /subjects/a", &Value::Null).json(200);
    http.registry("POST /subjects/b/versions", &order("b")).has_code(42209, "permanently delete");
    http.registry("DELETE /subjects/a?permanent=true", &Value::Null).json(200);
    assert_eq!(node.process.first_metric("highwater_registry_bytes"), Some(0));
    assert_eq!(http.register("b", &order("b")), (2, 1));

    // Without an end, this would fill the disk with the controller's log.
    let is_stopped = (0..300).any(|_| {
        http.registry("DELETE /subjects/b", &Value::Null).json(200);
        http.registry("DELETE /subjects/b?permanent=true", &Value::Null).json(200);
        http.registry("POST /subjects/b/versions", &order("b")).status == 422
    });
    assert!(is_stopped);
}

#[test]
fn without_logins_other_hosts_get_what_http_open_says_or_use_the_second_port() {
    let node = TestNode::start(&[("http.open", "read"), ("node.registry", "127.0.0.1:0")]);
    let local = node.caller();
    local.register("a", &order("a"));
    let remote = local.with("X-Forwarded-For", "192.0.2.1");
    assert_eq!(remote.register("a", &order("a")), (1, 1));
    remote.registry("POST /compatibility/subjects/a/versions", &order("a b?")).json(200);
    remote.registry("POST /subjects/a/versions", &order("a b?")).has_code(40301, "HIGHWATER_HTTP__OPEN=all");
    remote.registry("DELETE /subjects/a", NO_BODY).has_code(40301, "may only read");
    remote.registry("PUT /mode", &json!({ "mode": "READONLY" })).has_code(40301, "may only read");

    let second = Caller::new(node.process.registry()).with("X-Forwarded-For", "192.0.2.1");
    assert_eq!(second.register("a", &order("a b?")), (2, 2));
    second.get("/v1/session").has_code(404, "no route");
    second.with("Origin", "https://other.example").get("/subjects").has_code(40301, "http.cors.origins");
}

#[test]
fn a_subject_has_the_acls_of_its_topic() {
    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let node = LoginNode::start(&[authorizer, ("super.users", "User:ANONYMOUS")]);
    let acl = |arguments: &str| {
        let bootstrap = ["-b".to_owned(), node.address("INSIDE").to_string()];
        let done = Command::new(binary()).arg("acl").args(arguments.split(' ')).args(bootstrap).output();
        assert!(done.as_ref().is_ok_and(|done| done.status.success()), "{done:?}");
    };
    let anonymous = Caller::new(node.process.http());
    anonymous.get("/subjects").has_code(40101, "log in");
    let http = anonymous.with_password("orders", "secret");
    http.registry("POST /subjects/money/versions", &json!({ "schema": MONEY })).has_code(40301, "topic money");
    node.logged("topic:money");

    acl("allow orders produce topic:money topic:secret topic:orders");
    http.register("money", &json!({ "schema": MONEY }));
    http.register("secret-key", &json!({ "schema": MONEY.replace("cents", "hidden") }));
    http.register("orders-value", &price("money", 1));
    node.logged("subject:orders-value");
    acl("deny orders describe topic:money topic:secret");

    // What a readable schema references is readable, but a reference does not open anything else.
    assert_eq!(http.get("/subjects").json(200), json!(["orders-value"]));
    assert_eq!(http.get("/subjects/money/versions/1").json(200)["id"], 1);
    assert_eq!(http.get("/schemas/ids/1").json(200)["schema"], MONEY);
    assert_eq!(http.get("/schemas/ids/1/subjects").json(200), json!([]));
    http.get("/schemas/ids/2").has_code(40301, "needs DESCRIBE");
    http.get("/subjects/secret-key/versions/latest").has_code(40301, "secret");
    http.registry("POST /subjects/orders-key/versions", &price("secret-key", 1)).has_code(40301, "secret");

    // Errors named the subject that has a reference, and the type behind any id.
    acl("allow orders produce topic:shared topic:later");
    acl("allow orders delete topic:shared");
    http.register("shared", &json!({ "schema": MONEY }));
    http.register("later", &price("shared", 1));
    acl("deny orders describe topic:later");
    http.registry("DELETE /subjects/shared", NO_BODY).has_code(42206, "subjects that you may not see");
    let settings = [("value.schema.validation", "id"), ("value.subject.name.strategy", "record")];
    calls::create_topic(&mut node.inside(), "orders", 1, &settings).expect("answers").expect("creates");
    http.post("/v1/topics/orders/records", r#"{"value_base64":"AAAAAAI="}"#).fails(400, "may not read the schema");

    http.registry("DELETE /subjects/orders-value", NO_BODY).has_code(40301, "topic orders");
    http.registry("PUT /config/orders-value", &json!({ "compatibility": "NONE" })).has_code(40301, "topic orders");
    http.registry("PUT /config", &json!({ "compatibility": "NONE" })).has_code(40301, "cluster");
    http.registry("POST /subjects/orders-key/versions", &with(order("a"), "id", 9)).has_code(40301, "cluster");
    assert_eq!(http.get("/associations/resources/-/secret").json(200), json!([]));
}

#[test]
fn a_namespace_may_come_from_the_name_of_a_topic() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let schema = MONEY.replace("shop", "shop-db.2024.order$lines");
    assert_eq!(http.register("orders-value", &json!({ "schema": schema })), (1, 1));
}

#[test]
fn the_import_of_a_deleted_version_is_refused() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    http.register("s", &order("a"));
    http.registry("DELETE /subjects/s", NO_BODY).json(200);
    set(&http, "/mode/s", "mode", "IMPORT");
    let import = with(order("a"), "id", 1);
    http.registry("POST /subjects/s/versions", &with(import.clone(), "version", 1)).has_code(42205, "as a new version");
    assert_eq!(http.register("s", &with(import, "version", 2)), (1, 2));
}

#[test]
fn a_read_by_id_follows_its_subject_into_another_context() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    http.register(":.old:orders-value", &json!({ "schema": MONEY }));
    http.register("users-value", &order("age"));
    assert_eq!(http.get("/schemas/ids/1?subject=orders-value").json(200)["schema"], MONEY);
    assert_eq!(http.get("/schemas/ids/1?subject=users-value").json(200)["subject"], "users-value");

    http.register(":.older:orders-value", &order("a"));
    http.get("/schemas/ids/1?subject=orders-value").has_code(40403, "several contexts");
}

#[test]
fn the_check_of_new_schemas_cannot_be_turned_off() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let config = json!({ "compatibility": "FULL" });
    http.registry("PUT /config", &with(config.clone(), "validateNewSchemas", false))
        .has_code(42203, "validateNewSchemas");
    http.registry("PUT /config", &with(config, "validateNewSchemas", true)).json(200);
}

#[test]
fn an_older_import_does_not_hide_the_change_of_a_newer_one() {
    let node = TestNode::start(&[]);
    let http = node.caller();
    let file = |text: &str, imports: &[(&str, i32)]| {
        let references: Vec<_> = imports
            .iter()
            .map(|(name, version)| json!({ "name": name, "subject": name, "version": version }))
            .collect();
        let imports: String = imports.iter().map(|(name, _)| format!("import '{name}'; ")).collect();
        json!({ "schemaType": "PROTOBUF", "schema": format!("syntax = 'proto3'; {imports}{text}"), "references": references })
    };
    set(&http, "/config/m", "compatibility", "NONE");
    for kind in ["int64", "int32", "string"] {
        http.register("m", &file(&format!("message M {{ {kind} cents = 1; }}"), &[]));
    }
    http.register("other", &file("message Other {}", &[("m", 1)]));
    let order = "message Order { M price = 1; }";
    http.register("orders", &file(order, &[("m", 1)]));

    http.registry("POST /subjects/orders/versions", &file(order, &[("other", 1), ("m", 3)])).has_code(409, "M.cents");
    assert_eq!(http.register("orders", &file(order, &[("other", 1), ("m", 2)])).1, 2);
}
