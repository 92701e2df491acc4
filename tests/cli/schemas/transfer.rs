//! `schema export` and `import`, and schemas in `apply` and `export`.

use highwater_tests::command::{ERROR, OK, USAGE};
use serde_json::{Value, json};

use super::connection::FakeRegistry;
use super::{NodeWithFolder, ORDER, WITH_NOTE, WITH_TOTAL};

/// A registry with all that an export has to keep.
fn filled() -> NodeWithFolder {
    let fixture = NodeWithFolder::new();
    fixture.write("z.proto", "syntax = \"proto3\"; message Z {}");
    fixture.write("a.proto", "syntax = \"proto3\"; import \"z.proto\"; message A { Z z = 1; }");
    let file = format!(
        "[schemas.orders]\nconfig.compatibility = 'full'\nmode = 'readonly'\n\
         versions = [{{ type = 'avro', schema = '{ORDER}' }}, {{ type = 'avro', schema = '{WITH_NOTE}' }}]\n\
         [schemas.a]\nfile = 'a.proto'\nmetadata = '{{\"properties\":{{\"owner\":\"ann\"}}}}'\n\
         rule_set = '{{\"domainRules\":[{{\"name\":\"hide\",\"type\":\"ENCRYPT\",\"mode\":\"WRITEREAD\"}}]}}'\n\
         [schemas.':.shop:']\nconfig.normalize = true\n[schemas.':.shop:a']\nfile = 'a.proto'\n"
    );
    fixture.write("first.toml", file);
    fixture.says(OK, "apply ~/first.toml --dry-run", "+ schema z.proto\n");
    assert_eq!(fixture.latest(), [""; 0]);
    fixture.ok("apply ~/first.toml -y");
    assert_eq!(fixture.ok("apply ~/first.toml"), "");

    fixture.ok("schema delete :.shop:a :.shop:z.proto -y");
    fixture.register("again", ORDER);
    fixture.ok("schema delete again -y");
    fixture.register("again", ORDER);
    fixture
}

#[test]
fn a_registry_is_moved_with_all_that_it_has() {
    let source = filled();
    let target = NodeWithFolder::new();
    let exported = source.ok("schema export");
    let mut document: Value = serde_json::from_str(&exported).expect("JSON");
    assert_eq!(document["modes"], json!({ "orders": "READONLY" }));
    assert_eq!(document["configs"], json!({ ":.shop:": { "normalize": true }, "orders": { "compatibility": "FULL" } }));
    assert!(exported.contains("ENCRYPT") && exported.contains("\"deleted\":true"), "{exported}");
    target.write("all.json", &exported);
    target.write("cut.json", &exported[..exported.len() - 3]);
    target.says(USAGE, "schema import ~/cut.json -y", "~/cut.json:");
    target.says(USAGE, "schema import ~/all.json", "--yes");

    // What an interrupted import leaves: a part of the versions, and a subject in the mode IMPORT.
    document["schemas"].as_array_mut().expect("a list").retain(|one| one["subject"] == "z.proto");
    target.feed(OK, "schema import - -y --keep-modes", &document.to_string());
    target.ok("schema mode z.proto --set import --force -y");
    target.ok("schema import ~/all.json -y");
    assert_eq!(target.ok("schema export"), exported);
    assert_eq!(target.ok("schema import ~/all.json"), "");
    target.says(ERROR, "produce t --create --schema a ~/all.json", "has rules");

    let other = json!({ "schemas": [{ "subject": "other", "version": 1, "id": 1, "schema": "\"int\"" }] });
    target.write("other.json", other.to_string());
    target.says(ERROR, "schema import ~/other.json -y", "other:1: id 1 means another schema");

    let config = json!({ "compatibility": "FULL", "compatibilityGroup": "major" });
    let group = json!({ "configs": { "a": config }, "schemas": [] }).to_string();
    assert!(target.feed(ERROR, "schema import - --dry-run", &group).stderr.contains("has no compatibilityGroup"));
    let metadata = json!({ "properties": { "major": 2 }, "tags": { "f": ["b", "a"] }, "sensitive": null });
    let loose =
        json!({ "subject": "loose", "version": 1, "id": 90, "schema": ORDER, "ruleSet": {}, "metadata": metadata });
    target.write(
        "loose.json",
        json!({ "configs": { "a": { "validateFields": false } }, "schemas": [loose] }).to_string(),
    );
    target.ok("schema import ~/loose.json -y");
    assert_eq!(target.ok("schema import ~/loose.json"), "");

    // Two versions were lost, and a producer has registered one of them again.
    target.register("lost", ORDER);
    let lost = [(1, 101, ORDER), (2, 102, WITH_NOTE)]
        .map(|(version, id, schema)| json!({ "subject": "lost", "version": version, "id": id, "schema": schema }));
    target.write("lost.json", json!({ "schemas": lost }).to_string());
    target.says(OK, "schema import ~/lost.json -y", "+ schema lost:2\n    id: 101\n    note: version 1 of the file");
    target.says(OK, "schema get --id 102", "note");
    assert!(target.latest().contains(&"lost:1".to_owned()));
    assert_eq!(target.ok("schema import ~/lost.json"), "");

    let in_context = format!("--registry {}/contexts/.old", target.url());
    target.ok(&format!("schema import ~/other.json -y {in_context}"));
    assert!(target.latest().contains(&":.old:other:1".to_owned()));
    assert_eq!(target.objects(&format!("schema list --json {in_context}"))[0]["subject"], "other");
}

#[test]
fn an_export_of_the_cluster_has_its_schemas() {
    let source = filled();
    let target = NodeWithFolder::new();
    let exported = source.ok("export");
    target.write("all.toml", &exported);
    target.ok("apply ~/all.toml -y");
    assert_eq!(target.ok("export"), exported);
    assert_eq!(target.ok("schema export"), source.ok("schema export"));
    assert_eq!(target.ok("apply ~/all.toml"), "");

    target.write("back.toml", format!("[schemas.orders]\ntype = 'avro'\nschema = '{ORDER}'"));
    target.says(OK, "apply ~/back.toml", "version 1 of orders, and the latest stays 2");

    let both = format!("[{{ type = 'avro', schema = '{ORDER}' }}, {{ type = 'avro', schema = '{WITH_TOTAL}' }}]");
    for (code, table, expected) in [
        (ERROR, format!("versions = {both}"), "line 3: not compatible with new"),
        (USAGE, "type = 'avro'\nschema = '{'".to_owned(), "line 2: line 1, column 2: "),
        (USAGE, "file = 'x.avsc'\nid = 1".to_owned(), "both id and version"),
        (
            ERROR,
            "type = 'avro'\nschema = '\"int\"'\nid = 1\nversion = 1".to_owned(),
            "line 2: new:1: id 1 means another",
        ),
    ] {
        target.write("bad.toml", format!("[topics.t]\n[schemas.new]\n{table}"));
        target.says(code, "apply ~/bad.toml -y", expected);
    }
    assert_eq!(target.ok("export"), exported);
}

#[test]
fn the_file_in_the_manual_can_be_applied() {
    let page = include_str!("../../../docs/build/schema-files.md");
    let example = page.split("```toml").nth(1).and_then(|rest| rest.split("```").next());
    let fixture = NodeWithFolder::new();
    fixture.write("manual.toml", example.expect("an example"));
    fixture.write("avro/order.avsc", ORDER);
    fixture.write("avro/types/unused.avsc", ORDER);
    fixture.write("money.proto", "syntax = \"proto3\"; message Money {}");
    fixture.write("payment-v1.proto", "syntax = \"proto3\"; import \"money.proto\"; message Payment { Money m = 1; }");
    fixture.ok("apply ~/manual.toml -y");
    assert_eq!(fixture.latest(), ["money:3", "orders-key:1", "orders-value:1", "payments-value:1"]);
}

#[test]
fn export_and_apply_work_without_a_registry() {
    let fixture = NodeWithFolder::new();
    let other = FakeRegistry::start(|_| (404, ""));
    fixture.write("client.properties", format!("schema.registry.url={}", other.url));
    fixture.says(OK, "export --config ~/client.properties", "[settings]\nschemas are left out: ");
    assert_eq!(fixture.feed(ERROR, &format!("export --registry {}", other.url), "").text(), "");

    let asked = other.requests().len();
    fixture.write("topics.toml", "[topics.t]");
    fixture.ok("apply ~/topics.toml -y --config ~/client.properties");
    assert_eq!(other.requests().len(), asked);
}

/// Such an export turned compatibility off for each subject, and gave each a mode of its own.
#[test]
fn an_export_of_apicurio_has_no_inherited_settings() {
    let apicurio = FakeRegistry::with_routes(&[
        ("/subjects?", r#"["a"]"#),
        ("/versions?", "[1]"),
        ("/versions/1?", r#"{"subject":"a","version":1,"id":1,"schema":"\"int\""}"#),
        ("/contexts", r#"[":.:"]"#),
        ("/mode", r#"{"mode":"READWRITE"}"#),
        ("/config?", r#"{"compatibilityLevel":"FULL"}"#),
        ("defaultToGlobal=true", r#"{"compatibilityLevel":"FULL"}"#),
        ("/config/", r#"{"compatibilityLevel":"NONE"}"#),
    ]);
    let exported = NodeWithFolder::new().ok(&format!("schema export --registry {}", apicurio.url));
    let document: Value = serde_json::from_str(&exported).expect("JSON");
    assert_eq!(document["configs"], json!({ ":.:": { "compatibility": "FULL" } }));
    assert_eq!(document["modes"], json!({}));
}
