//! The columns of every table, and the formats `raw` and `json`.

use highwater_iceberg::{Field, Type};
use parquet::record::RowAccessor;

use super::*;

/// Each case is the value of the column `a`, and what the row has for it. `None` says that it does not fit.
#[track_caller]
fn check(kind: &str, cases: &[(&str, Option<&str>)]) {
    let mut writer = writer(&json_format(&[&format!("a:{kind}")]));
    for (value, _) in cases {
        writer.push(&record(format!(r#"{{"a":{value}}}"#).as_bytes()), None);
    }
    let rows = values(&finish(&mut writer));
    assert_eq!(rows.len(), cases.len());
    for (row, (value, expected)) in rows.iter().zip(cases) {
        let whole = format!(r#"value="{{"a":{value}}}""#);
        match expected {
            Some(expected) => assert_eq!(*row, format!("{whole} a={expected}")),
            None => {
                assert!(row.starts_with(&format!("kept error: column a: {value} ")) && row.ends_with(&whole), "{row}")
            }
        }
    }
}

#[test]
fn a_raw_row_has_all_of_its_record() {
    let mut writer = writer(&Format::Raw);
    let headers = [(b"a".as_slice(), Some(b"1".as_slice())), (b"a", None), (b"", Some(b""))];
    writer.push(
        &Record { partition: 3, offset: 7, timestamp: 1, key: Some(b""), headers: &headers, ..record(b"\xff") },
        None,
    );
    writer.push(&Record { offset: 8, headers: &[(b"\xffk", None)], ..Record::default() }, None);
    writer.push(&record(b""), None);

    let rows: Vec<_> = rows(&finish(&mut writer)).iter().map(ToString::to_string).collect();
    assert_eq!(
        rows[0],
        "{kafka_partition: 3, kafka_offset: 7, kafka_timestamp: 1970-01-01 00:00:00.001000 +00:00, kafka_key: [], \
         kafka_headers: [{key: \"a\", value: [49]}, {key: \"a\", value: null}, {key: \"\", value: []}], \
         kafka_tombstone: false, kafka_value: [255], kafka_error: null}"
    );
    assert!(
        rows[1].contains(
            r#"[{key: "\xffk", value: null}], kafka_tombstone: true, kafka_value: null, kafka_error: "the key"#
        )
    );
    assert!(
        rows[2].ends_with(
            "kafka_key: null, kafka_headers: [], kafka_tombstone: false, kafka_value: [], kafka_error: null}"
        )
    );
}

#[test]
fn a_value_fills_a_column_only_if_the_column_holds_it() {
    check("int", &[("-2147483648", Some("-2147483648")), ("1e19", None), ("1.5", None), ("[]", None)]);
    check("long", &[(r#""12""#, Some("12")), (r#""012""#, None), ("true", None)]);
    check("double", &[("0.5", Some("0.5")), ("9007199254740992", Some("9007199254740992.0")), ("1e400", None)]);
    check("float", &[("1.1", Some("1.1")), ("1e400", None)]);
    check("decimal(4,2)", &[("-12.3", Some("-12.30")), ("1e36", None), ("0.001", None)]);
    check("decimal(18,2)", &[("-1234567890123456.78", Some("-1234567890123456.78"))]);
    check("decimal(19,1)", &[("-999999999999999999.9", Some("-999999999999999999.9"))]);
    check("boolean", &[("false", Some("false")), ("0", None)]);
    check("string", &[(r#""\u00e9\"""#, Some(r#""é"""#)), ("1.50", Some(r#""1.50""#)), ("{}", None)]);
    check("json", &[(r#"{"b": [1.50]}"#, Some(r#""{"b": [1.50]}""#))]);
    check("binary", &[(r#""AP8=""#, Some("[0, 255]")), (r#""?""#, None)]);
    check("date", &[(r#""1969-12-31""#, Some("1969-12-31")), (r#""20260101""#, None), (r#""2026-02-30""#, None)]);
    let time = Some("1969-12-31 23:59:59.999999 +00:00");
    check(
        "timestamptz",
        &[(r#""1970-01-01T00:59:59.9999999+01:00""#, time), (r#""1970-01-01T00:00""#, None), ("0", None)],
    );
    check("timestamp", &[(r#""1969-12-31 23:59:59.999999""#, time), (r#""1970-01-01T00:00Z""#, None)]);
    check("timestamp_s", &[("-0.000001", time), ("1767225600000", None)]);
}

/// These values were null, although Iceberg lets their columns grow.
#[test]
fn a_declared_column_is_widened_for_a_value() {
    let format = json_format(&["n:int", "f:float", "d:decimal(4,2)"]);
    let large = br#"{"n":5000000000,"f":0.1234567891,"d":12345.5}"#;
    let expected = "n=5000000000 f=0.1234567891 d=12345.50";

    let mut writer = writer(&format);
    writer.push(&record(br#"{"n":1,"f":0.5,"d":1}"#), None);
    let mut files = finish(&mut writer);
    writer.push(&record(large), None);
    files.extend(finish(&mut writer));
    let rows = values(&merged(&files, writer.schema()));
    assert!(rows[0].ends_with("n=1 f=0.5 d=1.00") && rows[1].ends_with(expected), "{rows:?}");

    // The table's property still has the narrow types.
    let mut next = writer_of(&format, writer.schema()).unwrap();
    next.push(&record(large), None);
    assert_eq!(next.schema(), writer.schema());
    assert!(values(&finish(&mut next))[0].ends_with(expected));
}

/// An id became another id, and nothing in its row said so.
#[test]
fn a_whole_number_that_a_double_rounds_has_an_error() {
    let mut writer = writer(&json_format(&["a:double"]));
    writer.push(&record(br#"{"a":9007199254740993}"#), None);
    let row = values(&finish(&mut writer)).remove(0);
    assert!(row.contains("column a: 9007199254740993 is rounded") && row.ends_with("a=9007199254740992.0"), "{row}");
}

#[test]
fn what_is_no_json_keeps_its_bytes() {
    let mut writer = writer(&json_format(&["a:int"]));
    let deep = "[".repeat(300);
    let cases: [(&[u8], &str); 6] = [
        (b"", "is not JSON: it needs a value at byte 0"),
        (b"{\"a\":1}{}", "is not JSON: more follows its end, at byte 7"),
        (b"\"\xff\"", "is not UTF-8 at byte 1"),
        (br#"{"a":1,"b":"\ud83d"}"#, "is not JSON: it needs the other half of a surrogate pair at byte 12"),
        (b"{\"a\":NaN}", "is not JSON: it needs a value at byte 5"),
        (deep.as_bytes(), "has more than 256 levels, which is the limit"),
    ];
    cases.iter().for_each(|(value, _)| writer.push(&record(value), None));

    let files = finish(&mut writer);
    assert_eq!(values(&files), cases.map(|(_, error)| format!("kept error: the value {error}")));
    assert!(rows(&files).iter().zip(cases).all(|(row, (value, _))| row.get_bytes(6).unwrap().data() == value));
    assert_eq!((files[0].records, files[0].errors), (6, 6));
}

#[test]
fn pointers_find_their_values() {
    let mut writer = writer(&json_format(&["x:int=/a/x", "y:int=/a/b~1c/1", "名\".前:int=/é"]));
    let cases = [
        (r#"{"a":{"x":1,"b/c":[0,2]},"\u00e9":3}"#, "", " x=1 y=2 名\".前=3"),
        (r#"{"a":5,"z":1,"z":2}"#, "", ""),
        (r#"{"a":{"x":1,"x":1},"é":3}"#, "kept error: column x: its key is there twice ", " 名\".前=3"),
        (" null\n", "", ""),
    ];
    cases.iter().for_each(|(value, ..)| writer.push(&record(value.as_bytes()), None));
    writer.push(&record("\u{feff}{}".as_bytes()), None);
    writer.push(&Record::default(), None);

    let rows = values(&finish(&mut writer));
    assert_eq!(rows[..4], cases.map(|(value, before, after)| format!(r#"{before}value="{value}"{after}"#)));
    assert_eq!(rows[4..], [r#"kept value="{}""#, ""]);
}

#[test]
fn a_format_comes_back_from_the_properties() {
    for format in [Format::Raw, Format::Schema, json_format(&[]), json_format(&[r#""a:b":timestamp_ms=/c~0"#])] {
        assert_eq!(Format::from_properties(&format.to_properties()), Ok(Some(format)));
    }
    assert_eq!(Format::from_properties(&Default::default()), Ok(None));
}

#[test]
fn declared_columns_can_be_added_and_widened_but_not_changed() {
    let table = json_format(&["a:int", "s:string"]).first_schema().unwrap();
    let writer = writer_of(&json_format(&["a:long", "b:date"]), &table).unwrap();
    let fields = &writer.schema().fields;
    assert_eq!(
        [&fields[9], &fields[11]],
        [&Field::optional(13, "a", Type::Long), &Field::optional(15, "b", Type::Date)]
    );

    for (columns, part) in [
        (["a:string", "b:int"], "column \"a\" has the type int"),
        (["s:json", "b:int"], "column \"s\" has the type string"),
        (["id:int", "ID:int"], "as in ID_2:int=/ID"),
        (["Value:int", "b:int"], "\"Value\" belongs to another column"),
        (["kafka_key:int", "b:int"], "\"kafka_key\" belongs to another column"),
    ] {
        let error = writer_of(&json_format(&columns), &table).err().unwrap();
        assert!(error.contains(part), "{error}");
    }
}

#[test]
fn other_programs_may_add_and_move_columns() {
    let format = json_format(&["a:int"]);
    let mut table = format.first_schema().unwrap();
    table.fields.reverse();
    table
        .fields
        .insert(0, Field::optional(50, "theirs", Type::List(Field::required(51, "element", Type::Fixed(3)).into())));
    let mut writer = writer_of(&format, &table).unwrap();
    writer.push(&record(br#"{"a":1}"#), None);
    assert_eq!(values(&finish(&mut writer)), [r#"a=1 value="{"a":1}""#]);

    table.fields.pop();
    assert!(writer_of(&format, &table).err().unwrap().contains("no required column kafka_partition"));
    table.fields[0].is_required = true;
    assert!(writer_of(&format, &table).err().unwrap().contains("\"theirs\" is required"));
}

#[test]
fn usual_timestamps_fit() {
    let cases = [
        ("timestamptz", "2026-03-01 14:30:00 UTC", true),
        ("timestamptz", "2026-03-01 15:30:00 +0100", true),
        ("timestamptz", "2026-03-01 15:30:00.000 +0100 CET", true),
        ("timestamptz", "Sun, 01 Mar 2026 14:30:00 GMT", true),
        ("timestamp_ns", "1772375400000000000", true),
        ("timestamptz", "Sun, 01 Mar 2026 14:30:00 CET", false),
        ("timestamp", "2026-03-01 14:30:00 UTC", false),
    ];
    for (kind, text, fits) in cases {
        let mut writer = writer(&json_format(&[&format!("at:{kind}")]));
        writer.push(&record(format!(r#"{{"at":"{text}"}}"#).as_bytes()), None);
        let row = values(&finish(&mut writer)).remove(0);
        assert!(row.contains(if fits { "at=2026-03-01 14:30:00.000000" } else { "does not fit" }), "{row}");
    }
}
