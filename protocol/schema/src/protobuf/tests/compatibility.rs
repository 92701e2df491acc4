//! Comparisons. Each case that fails also has the schema that follows the advice, which must pass.

use super::*;
use crate::{Policy, Role, Steps};

const BOTH: &[Role] = &[Role::Reader, Role::Writer];
const READER: &[Role] = &[Role::Reader];
const WRITER: &[Role] = &[Role::Writer];

fn problems(new: &Schema, old: &Schema, role: Role) -> String {
    let problems = new.compare(old, role, Policy::Strict, &mut Steps::default()).unwrap();
    problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

/// `new` has a problem in these roles alone, and `advised` has none there.
#[track_caller]
fn check(old: &str, new: &str, roles: &[Role], problem: &str, advised: &str) {
    let references = [("b.proto", "message B {}")];
    let [old, new, advised] = [old, new, advised].map(|text| parse_with(text, &references).unwrap());
    for &role in BOTH {
        assert_eq!(problems(&new, &old, role), if roles.contains(&role) { problem } else { "" }, "{role:?}");
    }
    for &role in roles {
        assert_eq!(problems(&advised, &old, role), "");
    }
}

/// A schema in proto2 whose message has these fields.
fn fields(fields: &str) -> String {
    format!("message A {{ {fields} }} message M {{}} enum E {{ X = 0; }}")
}

#[test]
fn a_scalar_may_change_within_its_class() {
    let classes = [
        "int32 int64 uint32 uint64 bool E",
        "sint32 sint64",
        "string bytes",
        "fixed32 sfixed32",
        "fixed64 sfixed64",
        "float",
        "double",
        "A",
        "M",
    ];
    let mut schemas = Vec::new();
    for class in classes {
        schemas.extend(class.split(' ').map(|kind| (class, kind, parse(&fields(&format!("optional {kind} a = 1;"))))));
    }
    for (old_class, old_kind, old) in &schemas {
        for (new_class, new_kind, new) in &schemas {
            assert_eq!(problems(new, old, Role::Reader).is_empty(), old_class == new_class, "{old_kind} to {new_kind}");
        }
    }
}

#[test]
fn fields_may_come_and_go_and_change_their_names() {
    let old = fields("optional int32 a = 1; optional string b = 2; map<int32, A> m = 3; optional bool gone = 4;");
    let new = fields(
        "oneof o { int32 x = 1; bool y = 9; } repeated string b = 2; map<int64, A> n = 3; map<bool, E> more = 5;",
    );
    check(&old, &new, &[], "", &new);
}

/// A single number in place of a list passed at every compatibility level, since proto3 has no label for a single
/// field. Python then read `[42]` as 0.
#[test]
fn a_single_number_does_not_read_a_list() {
    let [single, list] = ["message A { int32 a = 1; }", "message A { repeated int32 a = 1; }"].map(proto3);
    let problem = "A.a: field 1 is repeated in the new schema, and optional in the old one; keep field 1 as it was, and add an optional field with a new number";
    check(&single, &list, WRITER, problem, &single);
}

#[test]
fn a_field_keeps_its_type_and_label() {
    let cases = [
        ("optional int32 a = 1;", "optional string a = 1;", "string", "int32"),
        ("repeated M a = 1;", "map<bool, M> a = 1;", "map<bool, M>", "M"),
        ("map<bool, A> a = 1;", "map<bool, M> a = 1;", "map<bool, M>", "map<bool, A>"),
        ("optional E a = 1;", "repeated E a = 1;", "repeated", "optional"),
    ];
    for (old, new, is, was) in cases {
        let problem = format!(
            "A.a: field 1 is {is} in the new schema, and {was} in the old one; keep field 1 as it was, and add an optional field with a new number"
        );
        check(&fields(old), &fields(new), BOTH, &problem, &fields(&format!("{old} {}", new.replace("a = 1", "b = 2"))));
    }
}

#[test]
fn required_fields_stay() {
    let [none, optional, required] = ["", "optional string a = 1;", "required string a = 1;"].map(fields);
    check(&none, &required, BOTH, "A.a: the new schema adds the required field 1; make it optional", &optional);
    check(&required, &none, BOTH, "A.a: the new schema removes the required field 1; keep it", &required);
    assert_has(
        &problems(&parse(&required), &parse(&optional), Role::Reader),
        "field 1 is required in the new schema, and optional",
    );
    assert_has(
        &problems(&parse(&optional), &parse(&required), Role::Writer),
        "field 1 is optional in the new schema, and required",
    );
    assert_eq!(problems(&parse(&optional), &parse(&required), Role::Reader), "");
}

#[test]
fn the_package_stays() {
    let [none, a, b] =
        ["", "package a;", "package b;"].map(|package| format!("{package} message A {{ optional A a = 1; }}"));
    check(
        &a,
        &b,
        BOTH,
        "package: the new schema has the package b, and the old one has the package a; keep the package a",
        &a,
    );
    check(
        &none,
        &a,
        BOTH,
        "package: the new schema has the package a, and the old one has no package; remove the package",
        &none,
    );
}

#[test]
fn the_reader_needs_every_message_of_the_writer() {
    let (one, two) = ("message A {}", "message B {} message A { optional B b = 1; }");
    check(
        two,
        one,
        READER,
        "B: the new schema removes this message; keep it, even if no field uses it",
        "message A {} message B {}",
    );
    let problem =
        "B: the new schema adds this message, which the old one cannot read; move it to a file that the schema imports";
    check(one, two, WRITER, problem, "import 'b.proto'; message A { optional B b = 1; }");
}

#[test]
fn oneofs_keep_their_fields() {
    let [both, one, beside, apart] = [
        "oneof o { bool a = 1; bool b = 2; }",
        "oneof o { bool a = 1; }",
        "oneof o { bool a = 1; } optional bool b = 2;",
        "optional bool a = 1; optional bool b = 2;",
    ]
    .map(fields);
    check(&both, &one, READER, "A.b: the new schema removes it from the oneof o; keep it there", &both);
    check(&one, &both, WRITER, "A.b: the new schema adds it to the oneof o; put it outside of that oneof", &beside);
    let problem =
        "A.b: the new schema has a and b in the oneof o, and the old one can set both; leave them where they were";
    check(&apart, &both, READER, problem, &apart);
    let problem =
        "A.b: the new schema can set both a and b, and the old one has them in the oneof o; keep them in that oneof";
    check(&both, &apart, WRITER, problem, &both);
    check(&both, &fields(""), &[], "", &both);
}

#[test]
fn messages_of_references_are_compared_too() {
    let [old, new] = ["int32", "string"].map(|kind| {
        let reference = format!("package common; message B {{ optional B next = 1; optional {kind} b = 2; }}");
        parse_with("import 'b.proto'; message A { map<bool, common.B> b = 1; }", &[("b.proto", &reference)]).unwrap()
    });
    assert!(
        problems(&new, &old, Role::Reader).starts_with("common.B.b: field 2 is string in the new schema, and int32")
    );
}

#[test]
fn a_message_may_move_if_its_fields_stay() {
    let [old, moved, changed] =
        [("shop", "int64"), ("common", "int64"), ("common", "string")].map(|(package, kind)| {
            let money = format!("package {package}; message Money {{ optional {kind} cents = 1; }}");
            let order = format!("import 'm.proto'; message A {{ optional {package}.Money price = 1; }}");
            parse_with(&order, &[("m.proto", &money)]).unwrap()
        });
    for &role in BOTH {
        assert_eq!(problems(&moved, &old, role), "");
        assert_has(&problems(&changed, &old, role), "common.Money.cents: field 1 is string");
    }

    let [order, refund] = ["Order", "Refund"].map(|outer| parse(&format!("message A {{ optional {outer}.Item a = 1; }} message Order {{ message Item {{}} }} message Refund {{ message Item {{}} }}")));
    assert_has(&problems(&refund, &order, Role::Reader), "field 1 is Refund.Item");
}

#[test]
fn a_new_name_does_not_hide_a_change_of_a_oneof() {
    let [old, renamed, smaller] =
        ["oneof o { bool a = 1; bool b = 2; }", "oneof p { bool a = 1; bool b = 2; }", "oneof p { bool a = 1; }"]
            .map(fields);
    check(&old, &smaller, READER, "A.b: the new schema removes it from the oneof o; keep it there", &renamed);
}
