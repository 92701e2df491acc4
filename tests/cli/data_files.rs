//! `produce` with the files of downloads and exports.

use highwater_tests::command::{ERROR, OK};
use highwater_tests::node::TestNode;

/// Both have the lines `a` and `b`.
const GZIP: &[u8] = b"\x1f\x8b\x08\x00\x00\x00\x00\x00\x02\x03\x4b\xe4\x4a\xe2\x02\x00\x97\x2a\x57\x18\x04\x00\x00\x00";
const ZSTD: &[u8] = b"\x28\xb5\x2f\xfd\x20\x04\x21\0\0a\nb\n";

/// Checks the exit status and a part of the messages, and returns the values, each with `|` after it.
#[track_caller]
fn produce(broker: &TestNode, flags: &str, input: &[u8], code: i32, message: &str) -> String {
    let topic = uuid::Uuid::new_v4().to_string();
    broker.ok(&["topic", "create", &topic, "-p", "1"], "");
    let done =
        broker.run(&["produce", &topic, "-q"].into_iter().chain(flags.split_whitespace()).collect::<Vec<_>>(), input);
    assert!(
        done.code == code && done.stderr.contains(message) && done.stderr.is_empty() == message.is_empty(),
        "{}",
        done.stderr
    );
    String::from_utf8_lossy(&broker.run(&["consume", &topic, "-e", "-f", "%v|"], "").stdout).into_owned()
}

#[test]
fn compressed_text_is_unpacked_and_other_containers_are_refused() {
    let broker = TestNode::start(&[]);
    for file in [GZIP, ZSTD] {
        assert_eq!(produce(&broker, "", &file.repeat(2), OK, ""), "a|b|a|b|");
        assert_eq!(produce(&broker, "--input raw", file, OK, ""), format!("{}|", String::from_utf8_lossy(file)));
        produce(&broker, "", &file[..file.len() - 1], ERROR, "stdin");
    }
    assert_eq!(produce(&broker, "", b"PAR1\x15\n", ERROR, "Parquet"), "");
    assert_eq!(produce(&broker, "--binary", b"Obj\x01\n", OK, ""), "Obj\x01|");
}

#[test]
fn the_elements_of_an_array_are_values() {
    let broker = TestNode::start(&[]);
    let file = b"[\r\n {\"a\": \"], \\\"\"},\r\n 1.50, [2] ]\r\n[]";
    assert_eq!(produce(&broker, "--input array", file, OK, ""), r#"{"a":"], \""}|1.50|[2]|"#);
    assert_eq!(produce(&broker, "--input array", b"[1,2", ERROR, "ends within its array"), "1|");
    produce(&broker, "--input array", b"[1 2]", ERROR, "not JSON");
    produce(&broker, "", file, OK, "--input array");
}

#[test]
fn csv_gives_the_same_records_however_it_was_saved() {
    let broker = TestNode::start(&[]);
    let file =
        |separator, end| "zip^price^note$007^9.90^\"ü,;\n\"\"\"$123^\"1\"^$".replace('^', separator).replace('$', end);
    let utf_16 = format!("\u{feff}{}", file("\t", "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect();
    let expected = r#"{"zip":"007","price":9.90,"note":"ü,;\n\""}|{"zip":"123","price":1,"note":null}|"#;
    for bytes in [
        file(",", "\n").into_bytes(),
        file("|", "\r").into(),
        format!("\u{feff}sep=;\r\n{}", file(";", "\r\n")).into(),
        utf_16,
    ] {
        assert_eq!(produce(&broker, "--input csv", &bytes, OK, ""), expected);
    }
    assert_eq!(
        produce(&broker, "--input csv --strings --separator :", b"a:b\n1:true", OK, ""),
        r#"{"a":"1","b":"true"}|"#
    );
    assert_eq!(produce(&broker, "--input csv", b"a\n-.5\ninf", OK, ""), r#"{"a":-0.5}|{"a":"Infinity"}|"#);
    produce(&broker, "", b"a,b\n1,2\n", OK, "--input csv");
}

#[test]
fn csv_that_could_be_misread_is_refused() {
    let broker = TestNode::start(&[]);
    for (file, cause) in [
        (&b"a,b\n1,\"x\n2,y\n"[..], "not closed"),
        (b"a,b\n1,\"x\\\"y\"\n", "in line 2, text follows"),
        (b"a,b\n1,2,3\n", "row 2 has 3 cells"),
        (b"a,a\n1,2\n", "twice"),
        (b"Report\n1;2\n3;4\n", "above the header"),
        (b"a,b\n1,2\na,b\n", "repeats the header"),
        (b"BZh11AY&SY", "bzip2"),
        (b"a,b;c\n1,2;3\n", "--separator"),
    ] {
        assert_eq!(produce(&broker, "--input csv", file, ERROR, cause), "");
    }
}
