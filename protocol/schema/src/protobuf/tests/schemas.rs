//! Parsing and printing.

use base64::Engine;
use highwater_protocol::random::Random;
use prost::Message;

use super::*;
use crate::needed_names;
use crate::protobuf::builtin;
use crate::protobuf::descriptor::{File, Label, MAP_ENTRY};
use crate::protobuf::source::BASE64;

const PROTO2: &str = include_str!("../../../../../tests/oracles/protobuf/files/proto2.proto");
const OPTIONS: [(&str, &str); 1] =
    [("options.proto", include_str!("../../../../../tests/oracles/protobuf/files/options.proto"))];

fn descriptor(text: &str) -> File {
    File::decode(BASE64.decode(print(text, Form::Serialized)).unwrap().as_slice()).unwrap()
}

/// The stored text decides schema ids: if it changes, registered schemas are no longer found.
#[test]
fn the_stored_text_stays_as_it_is() {
    let schema = parse_with(PROTO2, &OPTIONS).unwrap();
    let stored = schema.print(Form::Stored).unwrap();
    assert_eq!(stored, include_str!("stored.proto"));
    for form in [Form::Stored, Form::Serialized] {
        assert_eq!(parse_with(&schema.print(form).unwrap(), &OPTIONS).unwrap().print(Form::Stored).unwrap(), stored);
    }
}

#[test]
fn every_spelling_of_a_schema_has_one_text() {
    let stored = "syntax = \"proto3\";\npackage shop;\n\nmessage Order {\n  map<string, Order> by_id = 1;\n}\n";
    let spellings = [
        "\u{feff}// é\r\nsyntax='proto3';/* /* */message Order{map<string,.shop.Order>by_id=0x1[json_name='byId'];;}\r\npackage shop;",
        // As Confluent's serializer for Java writes it.
        "syntax = \"proto3\"; package shop; message Order { repeated .shop.Order.ByIdEntry by_id = 1;
         message ByIdEntry { option map_entry = true; string key = 1; .shop.Order value = 2; } }",
        // As it does for a message without a generated class.
        "syntax = \"proto3\"; package shop; message Order { repeated .shop.Order.byIdEntry by_id = 1;
         message byIdEntry { option map_entry = true; string key = 1; .shop.Order value = 2; } }",
        // As that for Python does.
        "CgtvcmRlci5wcm90bxIEc2hvcCJnCgVPcmRlchIkCgVieV9pZBgBIAMoCzIVLnNob3AuT3JkZXIuQnlJZEVudHJ5GjgKCUJ5SWRFbnRyeRILCgNrZXkYASABKAkSGgoFdmFsdWUYAiABKAsyCy5zaG9wLk9yZGVyOgI4AWIGcHJvdG8z",
    ];
    for text in spellings {
        assert_eq!(print(text, Form::Stored), stored);
    }
}

#[test]
fn normalizing_sorts_fields_and_keeps_the_positions_of_messages() {
    let text = proto3(
        "import 'google/type/date.proto'; import public 'google/protobuf/any.proto';
         message B { map<bool, bool> z = 4; message N {} map<bool, bool> y = 1; oneof o { bool d = 3; bool c = 2; } } message A {}",
    );
    let normalized = print(&text, Form::Normalized);
    assert_eq!(
        normalized.split_whitespace().collect::<Vec<_>>().join(" "),
        "syntax = \"proto3\"; import public \"google/protobuf/any.proto\"; import \"google/type/date.proto\"; message B { \
         map<bool, bool> y = 1; oneof o { bool c = 2; bool d = 3; } message N {} map<bool, bool> z = 4; } message A {}"
    );
    assert_eq!(encode(&parse(&normalized), "{}", Some("B.N")), encode(&parse(&text), "{}", Some("B.N")));
}

#[test]
fn counting_the_message_blocks_of_a_text_gives_the_positions_of_the_descriptor() {
    let text = proto3(
        "message Events { map<string, Deposit> labels = 1; message Deposit {} map<bool, bool> flags = 2; message Withdrawal {}
         map<bool, bool> last = 3; }",
    );
    let printed = print(&text, Form::WithEntries);
    let blocks: Vec<&str> =
        printed.lines().filter_map(|line| line.strip_prefix("  message ")?.split(' ').next()).collect();
    assert_eq!(blocks, ["LabelsEntry", "Deposit", "FlagsEntry", "Withdrawal"]);
    assert_has(&printed, "map<bool, bool> last = 3;");
    assert_eq!(descriptor(&printed), descriptor(&text));

    // Go's client and protoc reject such a block.
    let stored = print(&printed, Form::Stored);
    assert!(stored == print(&text, Form::Stored) && !stored.contains("map_entry"), "{stored}");
}

/// The clients for Java and Go print fields, then oneofs, then nested messages, and look that text up.
#[test]
fn a_stored_text_in_the_order_of_a_client_has_the_same_unordered_form() {
    let (oneof, address, phone) = ("oneof o { bool a = 1; }", "message Address {}", "message Phone {}");
    let (homes, tags) = ("map<string, Address> homes = 2;", "map<bool, bool> tags = 3;");
    let entry = "message HomesEntry { option map_entry = true; string key = 1; Address value = 2; }";
    let customer = |members: &[&str]| proto3(&format!("message Customer {{ {} }}", members.join(" ")));
    let unordered = |members: &[&str]| print(&customer(members), Form::Unordered);

    for written in [[oneof, address, phone, homes, tags], [oneof, address, homes, phone, tags]] {
        let stored = print(&customer(&written), Form::Stored);
        let expected = print(&stored, Form::Unordered);
        assert_eq!(unordered(&[homes, tags, oneof, address, phone]), expected);
        assert_eq!(unordered(&["repeated HomesEntry homes = 2;", tags, oneof, address, entry, phone]), expected);
        assert_eq!(print(&expected, Form::Unordered), expected);
        assert_ne!(unordered(&[homes, tags, oneof, phone, address]), expected);
    }
}

#[test]
fn a_mistake_has_its_line_and_column() {
    let cases = [
        ("message A {\r\n  /* é */ int32 a = ;\r\n}", "line 3, column 21: expected an integer, but found ';'"),
        ("message A {\n  reserved 'a'; B b = 1;\n}", "line 3, column 17: name 'B' is not defined"),
        ("message A {\n  int32 a = 1;\n  int32 b = 1;\n}", "line 4, column 13: field number '1' is already used"),
        ("message A {\n  int32 a = 1 [(x) = 1];\n}", "line 3, column 16: name 'x' is not defined"),
        ("message A {", "line 2, column 12: expected a message field"),
        ("option go_package = 'éé' é;", "line 2, column 26: 'é' (U+00E9) is outside of a string or a comment"),
        ("message\u{a0}A {}", "line 2, column 8: '\\u{a0}' (U+00A0) is outside"),
        ("message A {}\r\x1a", "line 3, column 1: '\\u{1a}' (U+001A) is outside"),
        ("message A {}\\n", "line 2, column 13: '\\\\' (U+005C) is outside"),
        ("option go_package = 'éé' 1;", "line 2, column 26: expected ';', but found '1'"),
        ("/* A", "line 2, column 1: this comment has no end"),
        (
            "import 'a.proto';",
            "line 2, column 1: the import \"a.proto\" is not built in; add a reference with this name",
        ),
        ("message A { reserved 1 to 3; int32 a = 2; }", "line 2, column 1: A.a has the reserved number 2"),
        ("enum E { reserved 'A'; A = 0; }", "E.A has a reserved name"),
        ("message A { reserved 1 to 3, 3; }", "two ranges of A have the number 3"),
        ("message A { extensions 1 to 3; }", "A has extension ranges, which proto3 does not have"),
        ("message A { string a = 1 [packed = true]; }", "A.a is packed, but is not a repeated number"),
        ("message A { option map_entry = true; }", "A has the option map_entry, but is not the entry of a map"),
    ];
    for (text, expected) in cases {
        assert_has(&error(&proto3(text)), expected);
    }
    assert_has(&error("// a\nedition = \"2023\";"), "line 2, column 1: Protobuf editions are not supported");
    assert_has(&error(" \n"), "the schema is empty");
    assert_has(&error("order"), "neither .proto text nor a FileDescriptorProto in base64");
    assert_has(
        &error("message A { extensions 1 to 9; } extend A { optional A a = 1; optional A b = 1; }"),
        "both extend A",
    );
}

#[test]
fn a_text_that_has_lost_its_line_breaks_is_rejected() {
    let text = "// Orders\nsyntax = 'proto3';\nmessage Order {}\n";
    assert_eq!(print(&text.replace('\n', "\r"), Form::Stored), print(text, Form::Stored));
    for line_break in ["", " ", "\\n"] {
        let flat = text.replace('\n', line_break);
        assert_has(&error(&flat), "defines nothing and imports nothing; a `//` comment swallows the rest of its line");
        assert!(Schema::parse(Format::Protobuf, &flat, &[], Checks::Syntax).is_ok());
    }
    assert_has(&error(&proto3("package shop;")), "defines nothing and imports nothing; add a message");
}

#[test]
fn an_imported_schema_may_break_the_rules_of_names_and_defaults() {
    let text = "enum E { A = 1; } message M { reserved 1; optional E e = 1 [default = B]; }";
    assert!(parse_with(text, &[]).is_err());
    let schema = Schema::parse(Format::Protobuf, text, &[], Checks::Syntax).unwrap();
    assert_eq!(decode(&schema, b"\0\x08\x01").unwrap(), r#"{"e":"A"}"#);
}

#[test]
fn two_fields_of_proto2_may_have_one_name_in_json() {
    let schema = parse("message A { optional int32 a_b = 1; optional int32 aB = 2; }");
    assert_eq!(encode(&schema, r#"{"aB": 2, "a_b": 1}"#, None).unwrap(), b"\0\x08\x01\x10\x02");
}

#[test]
fn fields_of_proto3_may_differ_only_in_case_if_their_names_in_json_differ() {
    let text = proto3("message A { int32 id = 1; A ID = 2; int32 userId = 3; int32 userid = 4; }");
    let (schema, json) = (parse(&print(&text, Form::Serialized)), r#"{"id":1,"userId":3,"userid":4}"#);
    assert_eq!(decode(&schema, &encode(&schema, json, None).unwrap()).unwrap(), json);
    assert_has(&schema.print(Form::Stored).unwrap(), "A ID = 2;");

    for (members, expected) in [
        ("int32 a_b = 1 [json_name = 'x']; int32 aB = 2;", "A.a_b and A.aB are both \"aB\" in JSON"),
        ("int32 a = 1 [json_name = 'b']; int32 b = 2;", "A.a and A.b are both \"b\" in JSON"),
        ("int32 id = 1; int32 ID = 2; message ID {}", "A.ID is defined twice"),
    ] {
        assert_has(&error(&proto3(&format!("message A {{ {members} }}"))), expected);
    }
    let twice = proto3("message A { int32 a = 1; int32 a = 2; }");
    assert_has(
        &Schema::parse(Format::Protobuf, &twice, &[], Checks::Syntax).unwrap_err().message,
        "A.a is defined twice",
    );
}

#[test]
fn an_imported_schema_loses_only_the_options_that_nothing_defines() {
    let text = proto3(
        "import 'google/protobuf/descriptor.proto'; option (scalapb.options) = { flat_package: true };
         extend google.protobuf.FieldOptions { bool own = 5000; }
         message A { string a = 1 [(validate.rules).string.min_len = 1, (own) = true, (confluent.field_meta).tags = 'PII']; }",
    );
    assert_has(&error(&text), "is not defined");
    let schema = Schema::parse(Format::Protobuf, &text, &[], Checks::Syntax).unwrap();
    assert_eq!(decode(&schema, b"\0\x0a\x01x").unwrap(), r#"{"a":"x"}"#);
    assert_has(
        &schema.print(Form::Stored).unwrap(),
        "a = 1 [(confluent.field_meta) = {tags: [\"PII\"]}, (own) = true];",
    );
}

#[test]
fn references_come_in_either_form_and_public_imports_pass_through() {
    let money = proto3("package common; message Money { int32 cents = 1; }");
    let text = proto3("import 'c'; message Order { common.Money total = 1; }");
    for money in [print(&money, Form::Serialized), money] {
        let references = [("a", money.as_str()), ("b", "import public 'a';"), ("c", "import public 'b';")];
        let schema = parse_with(&text, &references).unwrap();
        assert_eq!(decode(&schema, b"\0\x0a\x02\x08\x05").unwrap(), r#"{"total":{"cents":5}}"#);
        assert!(parse_with(&text, &[references[0], ("c", "import 'a';")]).is_err());
    }
}

#[test]
fn a_mistake_in_a_reference_names_it() {
    let error = |a| parse_with("import 'b';", &[("a", a), ("b", "import 'a';")]).unwrap_err().to_string();
    assert_eq!(
        error("\nmessage A { optional B b = 1; }"),
        "in the reference \"a\", line 2, column 22: name 'B' is not defined"
    );
    assert_has(&error("import 'b';"), "in the reference \"a\", line 1, column 1: \"b\" imports itself");
}

#[test]
fn built_in_files_need_no_reference_and_may_have_one() {
    let text: String = builtin::FILES.keys().map(|path| format!("import '{path}';")).collect();
    assert!(parse(&text).memory_bytes() > 10_000);
    assert_eq!(needed_names(Format::Protobuf, &format!("import 'b'; {text} import 'a';")).unwrap(), ["b", "a"]);

    let text = proto3(
        "import 'google/protobuf/timestamp.proto'; import 'google/type/date.proto';
         message A { google.protobuf.Timestamp at = 1; google.type.Date on = 2; }",
    );
    let timestamp = proto3("package google.protobuf; message Timestamp { int64 seconds = 1; int32 nanos = 2; }");
    let date = proto3("package google.type; message Date { int32 era = 4; }");
    let schema =
        parse_with(&text, &[("google/protobuf/timestamp.proto", &timestamp), ("google/type/date.proto", &date)])
            .unwrap();
    assert_eq!(decode(&schema, b"\0\x0a\0\x12\0").unwrap(), r#"{"at":"1970-01-01T00:00:00Z","on":{"era":0}}"#);
}

#[test]
fn the_options_of_confluent_need_no_import() {
    let message = "message A { string a = 1 [(confluent.field_meta) = { tags: 'PII' }]; }";
    let stored = print(&proto3(message), Form::Stored);
    assert_eq!(stored, print(&proto3(&format!("import 'confluent/meta.proto'; {message}")), Form::Stored));
    assert_has(&stored, "[(confluent.field_meta) = {tags: [\"PII\"]}]");
}

#[test]
fn a_descriptor_that_no_text_gives_is_rejected() {
    let good = descriptor("message A { map<bool, bool> m = 1; optional bytes b = 2; } enum E { X = 1; }");
    type Change = fn(&mut File);
    let cases: [(Change, &str); 10] = [
        (|file| file.syntax = "editions".to_owned(), "editions are not supported"),
        (|file| file.messages[0].name = "A {} message B".to_owned(), "is not a name"),
        (|file| file.public_imports.push(-1), "no import at index -1"),
        (|file| file.options = vec![0xc0, 0x3e, 1], "FileOptions has no field 1000; import the file"),
        (|file| file.options = vec![0xba, 0x3e, 0], "are not compiled"),
        (|file| file.messages[0].options = MAP_ENTRY.to_vec(), "is not the entry of a map"),
        (|file| file.messages[0].fields[0].set_label(Label::Optional), "the field m is not one that protoc would make"),
        (|file| file.messages[0].fields[0].name = "other".to_owned(), "is not the map or group that protoc would make"),
        (
            |file| file.messages[0].fields[1].default_value = Some("\\777".to_owned()),
            "is not a value of the type of A.b",
        ),
        (|file| file.enums[0].values[0].name = "option".to_owned(), "not valid as .proto text, at `option = 1;`"),
    ];
    for (change, expected) in cases {
        let mut file = good.clone();
        change(&mut file);
        assert_has(&error(&BASE64.encode(file.encode_to_vec())), expected);
    }
}

#[test]
fn a_damaged_descriptor_is_rejected_or_prints_a_text_that_parses() {
    let text = "package p; message A { map<int32, A> m = 1; oneof o { group G = 2 { required E e = 1 [default = X]; } }
        extensions 9 to 20; reserved 5; repeated float f = 3 [packed = true]; } enum E { X = 1; }
        extend A { optional bytes b = 9 [default = '\\1']; } service S { rpc R(A) returns (stream A); }";
    let bytes = descriptor(text).encode_to_vec();
    let mut random = Random(1);
    let mut accepted = 0;
    for _ in 0..400 {
        let mut damaged = bytes.clone();
        for _ in 0..=random.below(2) {
            damaged[random.index(bytes.len())] = random.below(20) as u8;
        }
        let Ok(schema) = parse_with(&BASE64.encode(damaged), &[]) else { continue };
        let stored = schema.print(Form::Stored).unwrap();
        assert_eq!(print(&stored, Form::Stored), stored);
        accepted += 1;
    }
    assert!(accepted > 0);
}

#[test]
fn an_option_is_also_looked_for_from_the_root() {
    let [with_dot, without] = [".confluent", "confluent"].map(|package| {
        let field = format!("string email = 1 [({package}.field_meta) = {{ tags: ['PII'] }}];");
        let file = format!("package acme.confluent.orders; import 'confluent/meta.proto'; message A {{ {field} }}");
        parse(&proto3(&file)).print(crate::Form::Stored).unwrap()
    });
    assert_eq!(with_dot, without);
}
