//! Comparisons.

use super::*;
use crate::{Policy, Role, Steps, limits};

fn problems(new: &str, old: &str, role: Role) -> Vec<String> {
    let problems = schema(new).compare(&schema(old), role, Policy::Strict, &mut Steps::default()).unwrap();
    problems.iter().map(ToString::to_string).collect()
}

fn order(fields: &str) -> String {
    record("Order", fields)
}

fn with_type(field_type: &str) -> String {
    order(&field("a", field_type))
}

fn enumeration(rest: &str) -> String {
    with_type(&format!("{{'type':'enum','name':'E','symbols':{rest}}}"))
}

/// Checks the one problem, and that the old schema and each of `advised` have none.
#[track_caller]
fn check(role: Role, old: &str, new: &str, expected: &str, advised: &[&str]) {
    assert_eq!(problems(new, old, role), [expected]);
    for text in advised.iter().chain([&old]) {
        assert_eq!(problems(text, old, role), [""; 0]);
    }
}

#[test]
fn numbers_may_widen_and_strings_may_become_bytes() {
    let names = ["null", "boolean", "int", "long", "float", "double", "string", "bytes"];
    for (writer_index, writer) in names.iter().enumerate() {
        for (reader_index, reader) in names.iter().enumerate() {
            let widens = (2..reader_index).contains(&writer_index) && reader_index < 6;
            let expected = reader == writer || widens || reader_index.min(writer_index) == 6;
            let found = problems(&format!("'{reader}'"), &format!("'{writer}'"), Role::Reader);
            assert_eq!(found.is_empty(), expected, "{writer} as {reader}");
        }
    }
}

#[test]
fn a_new_reader_gets_advice_that_passes() {
    let check =
        |old: &str, new: &str, expected: &str, advised: &[&str]| check(Role::Reader, old, new, expected, advised);
    check(
        &with_type("'int'"),
        &order("{'name':'b','type':['null','int']}"),
        "Order.b: the new schema adds this field without a default; add a default, such as \"default\": null; if it is a \
         renamed field, put its old name into \"aliases\"",
        &[
            &order("{'name':'b','type':['null','int'],'default':null}"),
            &order("{'name':'b','type':'int','aliases':['a']}"),
        ],
    );
    check(
        &with_type(&array(&record("Item", &field("price", "'long'")))),
        &with_type(&array(&record("Item", &field("price", "'int'")))),
        "Order.a[].price: the type is int in the new schema and long in the old one; keep the type long, or make it a union \
         that also has long",
        &[&with_type(&array(&record("Item", &field("price", "['int','long']"))))],
    );
    check(
        &with_type("['null','int','string']"),
        &with_type("['null','long']"),
        "Order.a: the type is [null, long] in the new schema and [null, int, string] in the old one, and the new schema cannot \
         read string; add string to the union",
        &[&with_type("['null','long','string']")],
    );
    check(
        &with_type(&format!("['null',{}]", record("n.A", ""))),
        &with_type(&format!("['null',{}]", record("m.B", ""))),
        "Order.a: the record is named m.B in the new schema and n.A in the old one; keep the name n.A, or add \"n.A\" to its \
         \"aliases\"",
        &[&with_type("['null',{'type':'record','name':'m.B','aliases':['n.A'],'fields':[]}]")],
    );
    check(
        &enumeration("['A','B','C']"),
        &enumeration("['A']"),
        "Order.a: the new schema lacks the symbols B, C of the old one; keep these symbols, or name another symbol as the \
         enum's \"default\"",
        &[&enumeration("['A'],'default':'A'")],
    );
    check(
        &order("{'name':'a','type':'int'},{'name':'b','type':'int'}"),
        &with_type("'int','aliases':['b']"),
        "Order.a: this field of the new schema matches both a and b of the old one; remove its alias b",
        &[&with_type("'int'")],
    );
    check(
        "{'type':'fixed','name':'F','size':1}",
        "{'type':'fixed','name':'n.F','size':2}",
        "F: the size is 2 in the new schema and 1 in the old one; keep the size 1",
        &["{'type':'fixed','name':'n.F','size':1}"],
    );
}

#[test]
fn a_new_writer_gets_advice_that_passes() {
    let check =
        |old: &str, new: &str, expected: &str, advised: &[&str]| check(Role::Writer, old, new, expected, advised);
    check(
        &with_type("'int'"),
        &order(&field("b", "'int'")),
        "Order.a: the new schema lacks this field, and the old one has no default for it; keep the field a",
        &[&order("{'name':'b','type':'int'},{'name':'a','type':'int'}")],
    );
    check(
        "{'type':'map','values':'long'}",
        "{'type':'map','values':['null','int']}",
        "schema{}: the type is [null, int] in the new schema and long in the old one, and the old schema cannot read null; \
         remove null from the union",
        &["{'type':'map','values':['int']}"],
    );
    check(
        &enumeration("['A']"),
        &enumeration("['A','B'],'default':'A'"),
        "Order.a: the new schema adds the symbols B, and the old enum has no default; remove these symbols",
        &[&enumeration("['A'],'default':'A'")],
    );
    check(
        &record("A", ""),
        "{'type':'record','name':'B','aliases':['A'],'fields':[]}",
        "B: the record is named B in the new schema and A in the old one; keep the name A",
        &[],
    );
    check(
        &with_type("'int','aliases':['b']"),
        &order("{'name':'a','type':'int'},{'name':'b','type':'int'}"),
        "Order.a: this field of the old schema matches both a and b of the new one; rename the field b",
        &[&order("{'name':'a','type':'int'},{'name':'c','type':'int'}")],
    );
}

#[test]
fn one_branch_of_a_union_is_enough() {
    let (fails, reads) = (record("m.A", &field("a", "'int'")), record("n.A", ""));
    assert_eq!(problems(&format!("[{fails},{reads}]"), &record("m.A", ""), Role::Reader), [""; 0]);
    assert_eq!(problems(&format!("[{fails},'int']"), &record("m.A", ""), Role::Reader).len(), 1);
}

#[test]
fn types_may_recurse_and_form_long_chains() {
    let list = |value: &str| record("List", &[field("next", "['null','List']"), field("value", value)].join(","));
    assert_eq!(problems(&list("'long'"), &list("'int'"), Role::Reader), [""; 0]);
    assert_eq!(problems(&list("'long'"), &list("'int'"), Role::Writer).len(), 1);

    let long = |first: &str| chain(2_000, &field("a", first), |last| [field("a", last), field("b", last)].join(","));
    assert_has(problems(&long("'int'"), &long("'long'"), Role::Reader).concat(), "All.f0.a: the type is int");
}

#[test]
fn problems_and_steps_have_limits() {
    let fields: Vec<_> = (0..500).map(|index| field(&format!("f{index}"), "'int'")).collect();
    assert_eq!(problems(&order(&fields.join(",")), &order(""), Role::Reader).len(), limits::PROBLEMS);

    let branches: Vec<_> = (0..3_200).map(|index| record(&format!("n{index}.A"), "")).collect();
    let union = schema(&format!("[{}]", branches.join(",")));
    assert_has(union.compare(&union, Role::Reader, Policy::Strict, &mut Steps::default()).unwrap_err(), "steps");
}

/// Another scale was only a warning, and a reader with the new schema got 1.25 for the price 12.50.
#[test]
fn another_logical_type_is_a_misreading() {
    let findings = |new: &str, old: &str| {
        let (new, old) = (with_type(&format!("['null',{new}]")), with_type(old));
        assert_eq!(problems(&new, &old, Role::Reader), [""; 0]);
        [Schema::misreadings, Schema::warnings].map(|find| {
            let found = find(&schema(&new), &schema(&old), &mut Steps::default()).unwrap();
            found.iter().map(ToString::to_string).collect::<String>()
        })
    };
    let expected = "Order.a: the new schema has timestamp-micros, and the old one has timestamp-millis, so old \
                    values get another meaning; keep timestamp-millis, and add a field for the new values";
    assert_eq!(findings(&logical("long", "timestamp-micros"), &logical("long", "timestamp-millis")), [expected, ""]);

    let [misreadings, warnings] = findings("'long'", &logical("int", "date"));
    assert_eq!(misreadings, "");
    assert_has(warnings, "has plain long, and the old one has date");
    let [misreadings, _] = findings(&array(&decimal(9, 3)), &array(&decimal(9, 2)));
    assert_has(misreadings, "Order.a[]: the new schema has decimal");
    assert_eq!(findings(&decimal(12, 2), &decimal(9, 2)), ["", ""]);
}
