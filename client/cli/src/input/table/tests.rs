//! Files as people save them. JSON has single quotes here.

use clap::Parser;
use encoding_rs::{GBK, MACINTOSH, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};

use super::*;

#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    flags: CsvFlags,
}

/// Returns the values, and the messages.
fn read(file: &[u8], flags: &str) -> Result<(String, String)> {
    let flags = Arguments::parse_from(["test"].into_iter().chain(flags.split_whitespace())).flags;
    let options = CsvOptions { flags, key_schema: None, value_schema: SchemaTypes::default() };
    let (plan, source) = Plan::of_pipe(Box::new(Cursor::new(file.to_vec())), &options)?;
    let mut table = plan.open(source)?;
    let mut values = String::new();
    while let Some(record) = table.next()? {
        values += str::from_utf8(&record.value.unwrap()).unwrap();
    }
    Ok((values.replace('"', "'"), plan.messages(true).join("\n")))
}

#[track_caller]
fn check(file: impl AsRef<[u8]>, flags: &str, expected: &str, message: &str) {
    let (values, messages) = read(file.as_ref(), flags).unwrap();
    assert_eq!(values, expected, "{messages}");
    assert!(messages.contains(message) && messages.is_empty() == message.is_empty(), "{messages}");
}

#[track_caller]
fn rejects(file: impl AsRef<[u8]>, flags: &str, message: &str) {
    let error = read(file.as_ref(), flags).unwrap_err().to_string();
    assert!(error.contains(message), "{error}");
}

/// The title was the header, and each empty row a record of nulls.
#[test]
fn titles_and_empty_rows_are_skipped() {
    let table = "sku,name,price\r\n1,Tea,1.5\r\n";
    let record = "{'sku':1,'name':'Tea','price':1.5}";
    for title in ["Price list,,\r\n,,\r\n", "Price list\n\n", "Prices\nShop 7\n", "Shop,7,\nDay,Monday,\n", "\n\n"] {
        check(format!("{title}{table}"), "", record, "skipped 2 rows above the header");
    }
    check(format!("{table},,\r\n , ,\r\n"), "", record, "skipped 2 empty rows");
    check(",sku,name,price,\n,1,Tea,1.5,\n", "", record, "skipped 2 empty columns");
    check("\"sep=:\"\nsku:name:price\n1: \"Tea\" :1.5", "", record, "");
    check(format!("a,b,c\n\n{table}"), "--header-row 3", record, "");
}

/// The key of the row `1, Berlin` was " Berlin", which no filter for "Berlin" matched.
#[test]
fn a_space_after_each_separator_is_no_part_of_a_cell() {
    let records =
        "{'id':1,'city':'Berlin','note':null}{'id':2,'city':' Oslo','note':null}{'id':3,'city':null,'note':'x'}";
    let file = "id, city, note\r\n1, Berlin, \r\n2, \" Oslo\",\r\n3,, x";
    check(file, "", records, "");
    for separator in [";", "\t", "|"] {
        check(file.replace(',', separator), "", records, "");
    }
    check(format!("Cities,2026\n\n{file}"), "", records, "skipped 2 rows above the header");

    let cities = "{'id':1,'city':'Berlin'}{'id':2,'city':'Oslo'}";
    for file in
        ["id, city\n1, Berlin\n2,Oslo\n", "id,city\n1, Berlin\n2, Oslo\n", "id,  city\n1,  Berlin\n2,    Oslo\n"]
    {
        check(file, "", cities, "");
    }
    check("id,city\n1, Berlin\n", "", "{'id':1,'city':'Berlin'}", "");
}

#[test]
fn spaces_in_quotes_or_in_a_tight_file_are_data() {
    let cities = "{'id':1,'city':'Ulm'}{'id':2,'city':' Oslo'}";
    check("id, city\n1, Ulm\n2,\" Oslo\"\n", "", cities, "");
    check("id,city\n1,Ulm\n2, Oslo\n", "", cities, "");
}

#[test]
fn a_header_with_empty_cells_is_no_title() {
    check(",name\nx,Tea\ny,7\n", "", "{'column0':'x','name':'Tea'}{'column0':'y','name':'7'}", "is text");
    check("a,\nx,1\ny,2\n", "", "{'a':'x','column1':1}{'a':'y','column1':2}", "--header-row");
    rejects("name\nDoe, Jane\nRoe, Jim\n", "", "--header-row");
}

/// The header was skipped as a title, and the first row of data became the header.
#[test]
fn a_row_that_may_be_a_title_or_the_header_needs_a_flag() {
    let file = "name,,age\nAnn,x,NA\nBob,y,4\nCy,z,5\n";
    rejects(file, "", "add --header-row 1 or --header-row 2");
    let (values, _) = read(file.as_bytes(), "--header-row 1").unwrap();
    assert!(values.starts_with("{'name':'Ann','column1':'x',"), "{values}");
}

/// The first row of a file without a header was lost, with only a warning.
#[test]
fn a_header_with_a_number_needs_a_flag() {
    rejects("Tea,1.5\nCake,2\n", "", "--header-row 0");
    check("town,2025\nUlm,7\n", "", "{'town':'Ulm','2025':7}", "--header-row");
}

#[test]
fn flags_settle_odd_headers_and_rows() {
    check("1,1\n", "--header-row 0", "{'column0':1,'column1':1}", "");
    check("a,a\n1,2\n", "--header-row 1", "{'a':1,'a_1':2}", "");
    rejects("a,b\n\n1\n", "", "row 3 has 1 cells, and the header has 2: correct it, add --pad-rows");
    check("a,b\n1\n2,3,\n", "--pad-rows", "{'a':1,'b':null}{'a':2,'b':3}", "");
    rejects("a,b\n1,2,3\n", "--pad-rows", "row 2 has 3 cells");
    rejects(",".repeat(30_000), "", "20,000 cells");
}

/// The quantity 1.200 of a German file was 1.2.
#[test]
fn decimal_commas_need_proof_or_a_flag() {
    check("a;b\n9,50;950\n12,00;1.200\n", "", "{'a':9.50,'b':950}{'a':12.00,'b':1200}", "decimal commas");
    check("a;b\n-1\u{a0}234,5;192.168.100.200\n", "", "{'a':-1234.5,'b':'192.168.100.200'}", "decimal commas");
    check("a,b\n\"1,200\",0.5\n", "", "{'a':1200,'b':0.5}", "thousands");
    rejects("a;b\n1.200;x\n", "", "--decimal comma");
    check("a;b\n1.200;x\n", "--decimal point", "{'a':1.200,'b':'x'}", "");
    check("a;b\n1.200;1,200\n", "--decimal comma", "{'a':1200,'b':1.200}", "");
    check("a,b\n1.200,x\n", "", "{'a':1.200,'b':'x'}", "");
    check("a,b\n\"1,2\",\"1,200\"\n", "", "{'a':'1,2','b':'1,200'}", "--decimal");
    check("a;b\n1,5;2.5\n", "", "{'a':'1,5','b':2.5}", "--decimal");
    rejects("a;b\n1,200;x\n", "--type a:number", "--decimal");
}

/// Beside "9,50 €", the quantity 1.200 was 1.2.
#[test]
fn numbers_with_units_show_the_decimal_mark() {
    let file = |price: &str| format!("a,b\n1.200,\"{price}\"\n");
    for price in ["9,50 €", "0,24%", "R$ 9,5", "-1.009,50\u{a0}EUR", "(€9,50)"] {
        check(file(price), "", &format!("{{'a':1200,'b':'{price}'}}"), "decimal commas");
    }
    for price in ["9,5 kg", "kr 9,50", "9,50-"] {
        rejects(file(price), "", "--decimal comma");
    }
    rejects(file("9,50"), "--type b:string", "--decimal comma");
    rejects("a,b,c\n1.200,\"9,50 €\",0.5\n", "", "--decimal comma");
    rejects("a\n950\n1.200\n", "", "--decimal comma");
    check("a,b\n\"1,200\",$9.50\n", "", "{'a':1200,'b':'$9.50'}", "thousands");
}

#[test]
fn numbers_stay_text_only_with_a_warning() {
    check("a;b\n+2.400,00;+5\n12,50;-3\n", "", "{'a':2400.00,'b':5}{'a':12.50,'b':-3}", "decimal commas");
    for cell in ["+49", "007", "5%", "(12)", "12-", "1,23,456", ":", "true"] {
        let file = format!("a\n1\n2\n\"{cell}\"\n");
        let expected = format!("{{'a':'1'}}{{'a':'2'}}{{'a':'{cell}'}}");
        check(&file, "", &expected, &format!("{cell:?} in row 4"));
        check(&file, "--type a:string", &expected, "");
    }
    check("a,b\n007,Room 12\n", "", "{'a':'007','b':'Room 12'}", "");
}

/// The file was rejected, and `--pad-rows` sent each note as a record.
#[test]
fn notes_below_a_table_are_skipped() {
    let table = "town,year,people\nUlm,2025,7\n";
    let record = "{'town':'Ulm','year':2025,'people':7}";
    let close_notes = "Source: office, Ulm\n* estimated";
    for notes in
        ["\nThese figures are provisional.\nSource: office\n", ",,\nSource: office,,\n* estimated,,\n", close_notes]
    {
        check(format!("{table}{notes}"), "", record, "skipped 2 rows of notes");
    }
    rejects(format!("{table}{close_notes}"), "--pad-rows", "--footer-rows 2");
    for notes in [
        "\nProvisional\nSource: office\n",
        ",,\nProvisional,,\nOffice,,\n,,\n",
        "Source: office,,\n* estimated,,\n",
        "Footnotes:\n1,Without visitors\n",
    ] {
        rejects(format!("{table}{notes}"), "", "skip the last 2 rows with --footer-rows 2");
        check(format!("{table}{notes}"), "--footer-rows 2", record, if notes.starts_with(',') { "empty" } else { "" });
    }
    rejects(format!("Towns\n\n{table}\na\nb\nc\nd\n"), "", "\"a\" in row 6");
    rejects(format!("{table}Bonn,,\nSource: office,,\n"), "", "--footer-rows 1");

    for no_notes in ["Bonn", "Bonn,2025", "\nNorth\nKiel,2025,3\n"] {
        rejects(format!("{table}{no_notes}"), "", "--footer-rows");
    }
    let with_bonn = format!("{record}{{'town':'Bonn','year':null,'people':null}}");
    check(format!("{table}Bonn,,\n"), "", &with_bonn, "");
    check(format!("{table}\nBonn,,\n"), "--footer-rows 0", &with_bonn, "");
}

/// Carl had no address, and was skipped as a note.
#[test]
fn a_last_row_that_may_be_data_needs_a_flag() {
    for last in ["\nCarl,\n", "\nCarl\n", "* Carl,\n", "Carl has no address yet.,\n"] {
        rejects(format!("name,email\nAnn,a@x\n{last}"), "", "may be data, or a note");
    }
}

/// The row was sent with a warning, so each sum over the topic was doubled.
#[test]
fn a_row_of_totals_needs_a_flag() {
    rejects("a,b\nx,1\nTotal,1\n", "", "\"Total\" in row 3 suggests a row of totals");
    check("a,b\nx,1\nTotal,1\n", "--footer-rows 0", "{'a':'x','b':1}{'a':'Total','b':1}", "\"Total\" in row 3");
    check("a,b\nx,1\nTotal,1\n", "--footer-rows 1", "{'a':'x','b':1}", "");
    rejects("a,b\nx,1\ny,2\nz,4\n,7\n", "", "the sum in row 5 suggests a row of totals");
    check("a\n0.1\n0.2\n4\n4.3\n", "", "{'a':0.1}{'a':0.2}{'a':4}{'a':4.3}", "row 5 may have totals");
}

/// One `NA` made text of all prices.
#[test]
fn a_missing_number_is_null_only_among_numbers() {
    let file = "a,b\n9,DE\nNA,NA\n";
    check(file, "", "{'a':9,'b':'DE'}{'a':null,'b':'NA'}", "1 missing number");
    check(file, "--strings", "{'a':'9','b':'DE'}{'a':'NA','b':'NA'}", "");
    check("a\n1\n2\nfree\n", "", "{'a':'1'}{'a':'2'}{'a':'free'}", "\"free\" in row 4");
}

#[test]
fn a_flag_names_the_type() {
    check("a,b,c\n7,007,1\n", "--type a:string --type b:number --type c:boolean", "{'a':'7','b':7,'c':true}", "");
    rejects("a\nx\n", "--type a:number", "\"x\" in row 2 of the column \"a\" is no number");
    rejects("a\nx\n", "--type b:number", "no column \"b\"");
}

#[test]
fn encodings_are_detected_or_named() {
    let western = ["Müller", "Crème brûlée", "São Paulo", "1 · Cash", "5 €", "Zoë", "Peña", "Århus", "it’s", "20 °C"];
    let others = [
        (WINDOWS_1250, "Głogów"),
        (WINDOWS_1251, "Москва и область"),
        (SHIFT_JIS, "東京の天気です"),
        (GBK, "北京市的天气很好"),
    ];
    for (encoding, text) in western.map(|text| (WINDOWS_1252, text)).into_iter().chain(others) {
        check(encoding.encode(&format!("a\n{text}\n")).0, "", &format!("{{'a':'{text}'}}"), "--encoding");
    }
    check(b"a\n\xa35\n", "--encoding windows-1252", "{'a':'£5'}", "no plain number");
    let (of_mac, ..) = MACINTOSH.encode("a\nFrédéric\n");
    check(&of_mac, "--encoding macintosh", "{'a':'Frédéric'}", "");
    check("a\nÃ¼\n", "--encoding latin1", "{'a':'Ã¼'}", "");
}

#[test]
fn a_late_row_in_another_encoding_is_rejected() {
    let rows = format!("a\n{}", format!("{}ü\n", "x".repeat(1000)).repeat(140));
    rejects([rows.as_bytes(), b"M\xfcller\n"].concat(), "", "row 142 is not UTF-8");
}

/// A file without a header lost its first row, unless that had a number.
#[test]
fn a_first_row_that_looks_like_data_needs_a_flag() {
    for (first, second) in [
        ("2026-01-09", "2026-11-10"),
        ("1/9/2026 8:30", "11/10/2026 12:00"),
        ("ann@example.com", "bob@example.org"),
        ("TRUE", "false"),
        ("A-9", "A-10"),
        ("https://a.example", "http://b.example/c"),
    ] {
        rejects(format!("Ann,{first}\nEve,\nBob,{second}\n"), "", "looks like the cells below it");
    }
    check("Ann,A-9\nBob,A-10\n", "--header-row 1", "{'Ann':'Bob','A-9':'A-10'}", "");
    check("line1,2026-01-09,@type\nRoad 5,7,@a\n", "", "{'line1':'Road 5','2026-01-09':7,'@type':'@a'}", "");
}
