//! Decoding, encoding and validating.

use super::{chain, parse, quoted};

/// Validates a record, and asserts that the error starts with `expected`. An empty `expected` means that it is valid.
fn check(schema: &str, record: &str, expected: &str) {
    let error = parse(schema).validate(quoted(record).as_bytes()).err().map(|error| error.0).unwrap_or_default();
    assert!(error.starts_with(&quoted(expected)) && error.is_empty() == expected.is_empty(), "{record}: {error}");
}

#[test]
fn a_record_goes_onto_one_line_and_keeps_its_spelling() {
    let (schema, text) = (parse("{'type':'object'}"), "\u{feff}{\r\n \"b\": \"\\\" [\\\\\",\t\"a\": 1.50 }\n");
    let (mut json, mut payload) = (Vec::new(), Vec::new());
    schema.decode(text.as_bytes(), &mut json).unwrap();
    schema.encode(text, None, &mut payload).unwrap();
    assert_eq!(json, br#"{"b":"\" [\\","a":1.50}"#);
    assert_eq!(payload, json);

    assert!(schema.decode(b"[]", &mut json).is_ok() && schema.encode("[]", None, &mut payload).is_err());
    for bytes in [b"".as_slice(), b"{} {}", b"1 2", b"{} // no", b"\"\xff\""] {
        assert!(schema.decode(bytes, &mut json).unwrap_err().0.starts_with("it is not JSON"));
    }
}

#[test]
fn a_mistake_names_its_field() {
    let order = "{'properties':{'items':{'items':{'required':['id'],'additionalProperties':false,'properties':{
        'id':{'type':'integer'},'price':{'multipleOf':0.01},'note':{'anyOf':[{'type':'string','maxLength':2},{'type':'null'}]}}}}}}";
    check(order, "{'items':[{'id':1.0,'price':19.99,'note':'éé'}]}", "");
    check(order, "{'items':[{'id':1},{}]}", "$.items[1]: the required property 'id' is missing");
    check(order, "{'items':[{'id':'1'}]}", "$.items[0].id: it is of type string, and the schema needs integer");
    check(order, "{'items':[{'id':1,'x':1}]}", "$.items[0].x: the schema does not allow it");
    check(order, "{'items':[{'id':1,'price':0.001}]}", "$.items[0].price: it does not keep the schema");
    check(
        order,
        "{'items':[{'id':1,'note':'abc'}]}",
        "$.items[0].note: its length is 3, and the schema has maxLength 2",
    );
    check(order, "{'items':[{'id':1,'note':1}]}", "$.items[0].note: it fits no branch of anyOf");
}

#[test]
fn patterns_have_the_meaning_of_javascript() {
    let decimal = r"{'pattern':'^(?!^[-+.]*$)[+-]?0*(?:\\d{0,2}$|(?=[\\d.]{1,4}$)\\d*\\.\\d*$)'}";
    check(decimal, "'-1.5'", "");
    for record in ["'-.'", "'1.234'", "'١'"] {
        check(decimal, record, "$: it does not keep");
    }
    check(r"{'pattern':'^\\p{L}{1,500}$'}", "'Zoë'", "");
    check(
        r"{'not':{'pattern':'(a)\\1'}}",
        "'a'",
        r"the pattern '(a)\\1' cannot be checked, because it has a back-reference",
    );
    check(r"{'pattern':'a\\b'}", "'aé'", "");
    let long = format!("{{'pattern':'{}'}}", "a".repeat(4_097));
    assert!(parse(&long).validate(b"\"a\"").unwrap_err().0.contains("it is too large"));
}

#[test]
fn no_schema_makes_validation_long_or_deep() {
    let nested = |levels: usize| "[".repeat(levels) + &"]".repeat(levels);
    check("{'items':{'$ref':'#'}}", &nested(64), "");
    check("{}", &nested(65), "the JSON has more than 64 levels");
    check(&chain(30, "{'allOf':[NEXT,NEXT]}", "{}"), "1", "checking its 1 bytes takes more than 4352 steps");
    check(
        &chain(30, "{'anyOf':[false,NEXT]}", "{'items':{'$ref':'#'}}"),
        &nested(64),
        "checking it leads through more",
    );
    check("{'pattern':'(((?=a)|b){9999}){9999}'}", "'a'", "checking its 3 bytes takes more");
    check("{'pattern':'^(a+)+$'}", &format!("'{}b'", "a".repeat(1_000)), "$: it does not keep");
}
