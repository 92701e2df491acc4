//! The format `schema`. JSON has single quotes here.

use std::sync::Arc;

use highwater_iceberg::{Field, Type};
use highwater_schema::Format::{Avro, Json, Protobuf};
use highwater_schema::{Checks, Schema as RecordSchema, frame};

use super::*;

/// A table that gets a new writer for each record, as if the archiver had been started again.
struct Table(Schema);

impl Table {
    fn new() -> Self {
        Self(Format::Schema.first_schema().unwrap())
    }

    fn add(&mut self, schema: &Arc<RecordSchema>, json: &str) -> String {
        self.add_payload(schema, &payload(schema, json))
    }

    fn add_payload(&mut self, schema: &Arc<RecordSchema>, payload: &[u8]) -> String {
        let mut writer = writer_of(&Format::Schema, &self.0).unwrap();
        writer.push(&record(&[&frame::prefix(1), payload].concat()), Some(Ok(schema.clone())));
        self.0 = writer.schema().clone();
        values(&finish(&mut writer)).remove(0).replace('"', "'")
    }

    fn columns(&self) -> String {
        described(&self.0.fields[8..])
    }
}

fn described(fields: &[Field]) -> String {
    fn kind(field: &Field) -> String {
        match &field.kind {
            Type::Struct(fields) => format!("{{{}}}", described(fields)),
            Type::List(element) => format!("[{}]", kind(element)),
            Type::Map { key, value } => format!("<{} {}>", kind(key), kind(value)),
            other => other.to_string(),
        }
    }
    fields.iter().map(|field| format!("{}:{}", field.name, kind(field))).collect::<Vec<_>>().join(" ")
}

fn parsed(format: highwater_schema::Format, text: &str) -> Arc<RecordSchema> {
    RecordSchema::parse(format, &text.replace('\'', "\""), &[], Checks::Syntax).unwrap().into()
}

fn payload(schema: &RecordSchema, json: &str) -> Vec<u8> {
    let mut payload = Vec::new();
    schema.encode(&json.replace('\'', "\""), None, &mut payload).unwrap();
    payload
}

fn avro_record(name: &str, fields: &[(&str, &str)]) -> String {
    let fields: Vec<_> = fields.iter().map(|(name, kind)| format!("{{'name':'{name}','type':{kind}}}")).collect();
    format!("{{'type':'record','name':'{name}','fields':[{}]}}", fields.join(","))
}

fn avro(fields: &[(&str, &str)]) -> Arc<RecordSchema> {
    parsed(Avro, &avro_record("R", fields))
}

fn array(items: &str) -> String {
    format!("{{'type':'array','items':{items}}}")
}

fn decimal(precision: u32, scale: u32) -> String {
    format!("{{'type':'bytes','logicalType':'decimal','precision':{precision},'scale':{scale}}}")
}

#[test]
fn avro_nests_structs_lists_maps_and_unions() {
    let item = avro_record("Item", &[("sku", "'string'"), ("tags", &format!("['null',{}]", array("['null','int']")))]);
    let schema = avro(&[
        ("items", &array(&format!("['null',{item}]"))),
        ("stock", &format!("{{'type':'map','values':{}}}", array("'long'"))),
        ("either", "['null','string','Item']"),
        ("state", "{'type':'enum','name':'State','symbols':['NEW']}"),
        ("next", "['null','R']"),
        ("marker", &avro_record("Marker", &[("nothing", "'null'")])),
    ]);
    let mut table = Table::new();
    let json = "{'items':[{'sku':'a','tags':[1,null]},null,{'sku':'b','tags':[]},{'sku':'c','tags':null}],\
                'stock':{'x':[1,2],'y':[]},'either':'s','state':'NEW','marker':{'nothing':null},\
                'next':{'items':[],'stock':{},'either':null,'state':'NEW','next':null,'marker':{'nothing':null}}}";
    assert_eq!(
        table.add(&schema, json),
        "items=[{sku: 'a', tags: [1, null]}, null, {sku: 'b', tags: []}, {sku: 'c', tags: null}] \
         stock={'x' -> [1, 2], 'y' -> []} either={string: 's', Item: null} state='NEW' \
         next='{'items':[],'stock':{},'either':null,'state':'NEW','next':null,'marker':{'nothing':null}}' marker={_empty: null}"
    );
    assert_eq!(
        table.columns(),
        "items:[{sku:string tags:[int]}] stock:<string [long]> either:{string:string Item:{sku:string tags:[int]}} \
         state:string next:string marker:{_empty:boolean}"
    );
}

#[test]
fn logical_types_of_avro_keep_their_meaning() {
    let logical = |base: &str, name: &str| format!("{{'type':'{base}','logicalType':'{name}'}}");
    let schema = avro(&[
        ("day", &logical("int", "date")),
        ("time", &logical("int", "time-millis")),
        ("local", &logical("long", "local-timestamp-millis")),
        ("at", &logical("long", "timestamp-nanos")),
        ("wide", &decimal(50, 1)),
        ("nan", "'float'"),
    ]);
    let mut table = Table::new();
    let json = "{'day':-1,'time':1,'local':1,'at':1000,'wide':1.5,'nan':'NaN'}";
    let row = "day=1969-12-31 time='00:00:00.001' local=1970-01-01 00:00:00.001000 +00:00 \
               at=1970-01-01 00:00:00.000001 +00:00 wide=1.5 nan=NaN";
    assert_eq!(table.add(&schema, json), row);
    assert_eq!(table.columns(), "day:date time:string local:timestamp at:timestamptz wide:decimal(38, 1) nan:float");

    assert_eq!(table.add(&schema, &json.replace("1000", "1001")), format!("kept {row}"));
    let too_late = table.add(&schema, &json.replace("'local':1", "'local':9223372036854775807"));
    assert!(too_late.starts_with("kept error: column local: 9223372036854775807 does not fit"), "{too_late}");
}

#[test]
fn schemas_add_remove_and_widen_fields_at_any_depth() {
    let version = |fields: &[(&str, &str)]| avro(&[&[("in", &*array(&avro_record("In", fields)))], fields].concat());
    let old = version(&[("i", "'int'"), ("f", "'float'"), ("d", &decimal(9, 2)), ("gone", "'string'")]);
    let new = version(&[("new", "'boolean'"), ("i", "'long'"), ("f", "'double'"), ("d", &decimal(20, 2))]);
    let json = |fields: &str| format!("{{'in':[{{{fields}}}],{fields}}}");

    let mut table = Table::new();
    table.add(&old, &json("'i':1,'f':0.5,'d':1.5,'gone':'x'"));
    let ids = table.0.field_ids();
    assert_eq!(
        table.add(&new, &json("'i':4294967296,'f':0.1,'d':-1,'new':true")),
        "in=[{i: 4294967296, f: 0.1, d: -1.00, gone: null, new: true}] i=4294967296 f=0.1 d=-1.00 new=true"
    );
    assert_eq!(
        table.add(&old, &json("'i':1,'f':0.1,'d':1.5,'gone':'x'")),
        "in=[{i: 1, f: 0.10000000149011612, d: 1.50, gone: 'x', new: null}] i=1 f=0.10000000149011612 d=1.50 gone='x'"
    );
    let fields = "i:long f:double d:decimal(20, 2) gone:string new:boolean";
    assert_eq!(table.columns(), format!("in:[{{{fields}}}] {fields}"));
    assert!(table.0.field_ids().into_iter().filter(|id| ids.contains(id)).eq(ids.iter().copied()));
}

#[test]
fn after_another_change_only_that_field_is_null() {
    let version = |kind: &str| {
        let inner = avro_record("In", &[("s", "'string'"), ("x", &format!("['null',{kind}]"))]);
        avro(&[("in", &array(&inner)), ("id", "'int'")])
    };
    let mut table = Table::new();
    table.add(&version(&decimal(5, 2)), "{'in':[],'id':0}");
    let columns = table.columns();

    for kind in ["'double'", &decimal(9, 3)] {
        let row = table.add(&version(kind), "{'in':[{'s':'a','x':null},{'s':'b','x':1.125}],'id':1}");
        let error = "column in[1].x: the record's schema gives 1.125 another type than the table's decimal(5, 2)";
        assert_eq!(row, format!("kept error: {error} in=[{{s: 'a', x: null}}, {{s: 'b', x: null}}] id=1"));
        assert_eq!(table.add(&version(kind), "{'in':[{'s':'a','x':null}],'id':2}"), "in=[{s: 'a', x: null}] id=2");
    }
    assert_eq!(table.columns(), columns);
}

#[test]
fn names_that_collide_get_a_number_and_keep_it() {
    let object = |names: &str| {
        let properties: Vec<_> = names.split(' ').map(|name| format!("'{name}':{{'type':'integer'}}")).collect();
        format!("{{'properties':{{'s':{{'properties':{{'b':{{'type':'integer'}}}}}},{}}}}}", properties.join(","))
    };
    let mut table = Table::new();
    let row = table.add(
        &parsed(Json, &object("Id id kafka_offset s.b 名.前")),
        "{'Id':1,'id':2,'kafka_offset':3,'s.b':4,'名.前':5}",
    );
    assert_eq!(row, "Id=1 id_2=2 kafka_offset_2=3 s_b=4 名.前=5");
    assert_eq!(table.add(&parsed(Json, &object("id id_2")), "{'id':6,'id_2':7}"), "id_2=6 id_2_2=7");
    assert_eq!(table.0.fields[9].doc.as_deref(), Some(r#"The field "id""#));
}

#[test]
fn protobuf_has_maps_oneofs_and_well_known_types() {
    let schema = parsed(
        Protobuf,
        "syntax = 'proto3'; import 'google/protobuf/timestamp.proto'; import 'google/protobuf/wrappers.proto';
         import 'google/protobuf/struct.proto';
         message M { uint64 big = 1; map<int32, E> states = 2; oneof one { string a = 3; bytes b = 4; } repeated M children = 5;
           google.protobuf.Timestamp at = 6; google.protobuf.Int64Value wrapped = 7; google.protobuf.Struct any = 8; }
         enum E { ZERO = 0; } message Other { bool flag = 1; }",
    );
    let mut table = Table::new();
    let json = "{'big':'18446744073709551615','states':{'-1':'ZERO'},'b':'AQ==','at':'2026-01-01T00:00:00Z','wrapped':'5','any':{'k':[]}}";
    assert_eq!(
        table.add(&schema, json),
        "big=18446744073709551615. states={-1 -> 'ZERO'} b=[1] children=[] at=2026-01-01 00:00:00.000000 +00:00 wrapped=5 \
         any='{'k':[]}'"
    );
    assert_eq!(
        table.columns(),
        "big:decimal(20, 0) states:<int string> a:string b:binary children:[string] at:timestamptz wrapped:long any:string"
    );
    // The second message, and then with a field that the schema does not have.
    assert_eq!(table.add_payload(&schema, b"\x02\x02\x08\x01"), "flag=true");
    assert_eq!(table.add_payload(&schema, b"\x02\x02\x08\x01\x10\x01"), "kept flag=true");
}

#[test]
fn json_schema_gives_columns_as_far_as_it_fixes_types() {
    let schema = parsed(
        Json,
        "{'allOf':[{'$ref':'#/definitions/base'}],'type':'object','definitions':{'base':{'properties':{'n':{'type':'number'}}}},
          'properties':{'n':{'minimum':0},'at':{'oneOf':[{'type':'null'},{'type':'string','format':'date-time'}]},
            'e':{'enum':['a']},'mixed':{'type':['string','integer']},'self':{'$ref':'#'},
            'map':{'type':'object','additionalProperties':{'type':'array','items':{'type':'boolean'}}}}}",
    );
    let mut table = Table::new();
    assert_eq!(table.add(&schema, "{'n':1,'mixed':'x','map':{'k':[true]}}"), "map={'k' -> [true]} mixed=''x'' n=1.0");
    assert_eq!(table.columns(), "at:timestamptz e:string map:<string [boolean]> mixed:string n:double self:string");

    assert_eq!(table.add(&schema, "{'n':1,'other':2}"), "kept n=1.0");
    let leap_second = table.add(&schema, "{'at':'2016-12-31T23:59:60Z'}");
    assert_eq!(leap_second, "kept at=2016-12-31 23:59:59.000000 +00:00");
    assert_eq!(table.add_payload(&schema, b"[1]"), "kept error: schema id 1: the value is no object");
    let row = table.add_payload(&schema, br#"{"map":{"k":[],"k":[]}}"#);
    assert_eq!(row, "kept error: column map['k']: its key is there twice");
    let row = table.add(&parsed(Json, "{'properties':{'e':{}}}"), "{'e':'a'}");
    assert!(row.starts_with("kept error: column e: the record's schema gives 'a' another type"), "{row}");
}

#[test]
fn a_schema_without_fields_has_one_column() {
    assert_eq!(Table::new().add(&parsed(Avro, &array("'int'")), "[1]"), "value=[1]");
}

#[test]
fn a_record_without_a_usable_schema_is_a_row_too() {
    let (mut writer, schema) = (writer(&Format::Schema), avro(&[("a", "'int'")]));
    let headers = [(b"__value_schema_id".as_slice(), Some(b"\0\0\0\0\x07".as_slice()))];
    let records = [
        Record { headers: &headers, ..record(b"\x02") },
        record(b"\0\0\0\0\x07\x02\x02"),
        record(b"\0\0\0\0\x08"),
        record(b"{}"),
        Record { headers: &headers, ..Record::default() },
    ];
    for record in records {
        let found = |id| if id == frame::SchemaId::Id(7) { Ok(schema.clone()) } else { Err(format!("no {id}")) };
        writer.push(&record, record.schema_id().map(found));
    }
    let starts = [
        "a=1",
        "kept error: schema id 7: 1 bytes are left",
        "kept error: no id 8",
        "kept error: the value: it names no",
    ];
    let rows = values(&finish(&mut writer));
    assert!(rows.iter().zip(starts).all(|(row, start)| row.starts_with(start)) && rows[4].is_empty(), "{rows:?}");
}

#[test]
fn schemas_may_change_and_pile_up_while_records_wait() {
    for (staged_day_bytes, schemas_bytes, expected_files) in [(1 << 20, 1 << 20, 1), (0, 1 << 20, 3), (1 << 20, 0, 4)] {
        let (mut writer, mut files) = (writer(&Format::Schema), Vec::new());
        (writer.budget.staged_day_bytes, writer.budget.schemas_bytes) = (staged_day_bytes, schemas_bytes);
        for id in [1, 2, 1, 3] {
            let schema = avro(&[(&format!("f{id}"), "'int'")]);
            writer.push(&record(&[&frame::prefix(id)[..], b"\x02"].concat()), Some(Ok(schema)));
            files.extend(take(&mut writer));
        }
        files.extend(finish(&mut writer));
        assert_eq!(values(&files), ["f1=1", "f2=1", "f1=1", "f3=1"]);
        assert_eq!(files.len(), expected_files);
    }
}

#[test]
fn columns_and_levels_have_limits() {
    // Each message has the next one twice, so there are 2^20 paths.
    let messages: String = (0..20).map(|n| format!("message M{n} {{ M{0} a = 1; M{0} b = 2; }}", n + 1)).collect();
    let mut table = Table::new();
    table.add(&parsed(Protobuf, &format!("syntax = 'proto3'; {messages} message M20 {{}}")), "{}");
    assert_eq!(table.columns().matches("string").count(), 512);

    let names: Vec<_> = (0..1_500).map(|n| format!("f{n}")).collect();
    let wide = avro(&names.iter().map(|name| (name.as_str(), "'int'")).collect::<Vec<_>>());
    let error = "kept error: schema id 1: the table would have 2012 columns, and the limit is 2000";
    assert_eq!(table.add_payload(&wide, &[0; 1_500]), error);
}

#[test]
fn the_types_of_connect_are_numbers_and_times_in_new_columns_only() {
    let debezium = |base: &str, name: &str| format!("{{'type':'{base}','connect.name':'io.debezium.time.{name}'}}");
    let schema = avro(&[
        ("price", &decimal(64, 2)),
        ("day", &debezium("int", "Date")),
        ("at", &debezium("long", "MicroTimestamp")),
    ]);
    let json = "{'price':100.50,'day':1,'at':1}";
    assert_eq!(Table::new().add(&schema, json), "price=100.50 day=1970-01-02 at=1970-01-01 00:00:00.000001 +00:00");

    let mut old = Table::new();
    old.add(&parsed(Json, "{'properties':{'price':{},'day':{'type':'integer'},'at':{'type':'integer'}}}"), "{}");
    assert_eq!(old.add(&schema, json), "at=1 day=1 price='100.50'");

    let protobuf = parsed(
        Protobuf,
        "syntax = 'proto3'; import 'confluent/type/decimal.proto'; message M {
         confluent.type.Decimal price = 1 [(confluent.field_meta) = { params: [{ key: 'scale' value: '2' }] }];
         confluent.type.Decimal open = 2; }",
    );
    let json = "{'price':{'value':'B88=','scale':2},'open':{'value':'/w==','scale':1}}";
    assert_eq!(Table::new().add(&protobuf, json), "price=19.99 open=-0.100000000");
}

#[test]
fn a_time_out_of_range_costs_only_its_field() {
    let row = avro_record("Row", &[("id", "'int'"), ("until", "{'type':'long','logicalType':'timestamp-millis'}")]);
    let changed = Table::new().add(&avro(&[("after", &row)]), "{'after':{'id':1,'until':9223372036825200000}}");
    assert!(
        changed.starts_with("kept error: column after.until: ") && changed.ends_with("after={id: 1, until: null}"),
        "{changed}"
    );

    let text = "syntax = 'proto3'; import 'google/protobuf/timestamp.proto'; message M { int32 id = 1; google.protobuf.Timestamp at = 2; }";
    let row = Table::new().add_payload(&parsed(Protobuf, text), b"\0\x08\x01\x12\x08\x08\xff\xff\xff\xff\xff\xff\x01");
    assert!(row.starts_with("kept error: column at: ") && row.ends_with("id=1"), "{row}");
}

#[test]
fn a_key_with_a_schema_is_decoded_also_in_a_tombstone() {
    let mut writer = writer(&Format::Schema);
    for key in [&b"\0\0\0\0\x01\x0e"[..], b"\0\0\0\0\x01 no Avro"] {
        writer.push_with_key(&Record { key: Some(key), ..Record::default() }, None, Some(avro(&[("id", "'int'")])));
    }
    let rows = rows(&finish(&mut writer));
    assert!(rows[0].to_string().ends_with("kafka_error: null, kafka_key_decoded: {id: 7}}"), "{}", rows[0]);
    assert!(rows[1].to_string().ends_with("kafka_error: null, kafka_key_decoded: null}"), "{}", rows[1]);
}

#[test]
fn files_of_older_schemas_are_merged_into_the_newest() {
    let version = |int: &str, digits: u32, more: &[(&str, &str)]| {
        let own = [("i", int), ("d", &*decimal(digits, 2)), ("tags", &*array("'int'"))];
        let item = format!("['null',{}]", avro_record("In", &[&own, more].concat()));
        avro(&[&[("in", &*array(&item))], more].concat())
    };
    let items = "{'in':[{'i':1,'d':-1.5,'tags':[1,2]},null,{'i':2,'d':3,'tags':[]}]}";
    let records = [
        (version("'int'", 9, &[]), items),
        (version("'int'", 9, &[]), "{'in':[]}"),
        (version("'long'", 20, &[]), items),
        (version("'long'", 38, &[("new", &array("'int'"))]), "{'in':[],'new':[7]}"),
    ];
    let mut writer = writer(&Format::Schema);
    let mut write_all = || {
        let mut files = Vec::new();
        for ((schema, json), id) in records.iter().zip(1..) {
            writer.push(&record(&[&frame::prefix(id)[..], &payload(schema, json)].concat()), Some(Ok(schema.clone())));
            files.extend(finish(&mut writer));
        }
        files
    };
    let growing = write_all();
    let in_newest = write_all();
    assert_ne!(values(&growing), values(&in_newest));
    assert_eq!(rows(&merged(&growing, writer.schema())), rows(&in_newest));
}

/// A number with 18 digits or more was null, so sums left it out.
#[test]
fn a_long_number_is_the_nearest_double() {
    let schema = parsed(Json, "{'properties':{'rate':{'type':'number'}}}");
    let mut table = Table::new();
    assert_eq!(table.add(&schema, "{'rate':0.123456789012345678}"), "kept rate=0.12345678901234568");
    assert_eq!(table.add(&schema, "{'rate':33.333333333333333333}"), "kept rate=33.333333333333336");
    assert!(table.add_payload(&schema, br#"{"rate":1e-400}"#).contains("does not fit"));
}

/// The column was a double, in which base64 was null, or the number that it looked like.
#[test]
fn the_decimals_of_connect_in_a_json_schema_keep_their_digits() {
    let title = "'title':'org.apache.kafka.connect.data.Decimal','connect.parameters':{'scale':'2'}";
    let schema =
        |price: &str| parsed(Json, &"{'properties':{'a':{'oneOf':[{'type':'null'},{?}]}}}".replace('?', price));
    for kind in ["string", "number"] {
        let decimal = schema(&format!("'type':'{kind}',{title}"));
        assert_eq!(Table::new().add_payload(&decimal, br#"{"a":"1234"}"#), "a=-26588.24");
        assert_eq!(Table::new().add_payload(&decimal, br#"{"a":1234567890123456789.01}"#), "a=1234567890123456789.01");

        let mut older = Table::new();
        older.add(&schema("'type':'number'"), "{}");
        assert_eq!(older.add_payload(&decimal, br#"{"a":"1234"}"#), "a=-2.658824E4");
        assert_eq!(older.columns(), "a:double");
    }
}

/// After a change of its scale, every price was null.
#[test]
fn a_number_of_another_type_fits_if_it_keeps_its_digits() {
    let mut table = Table::new();
    table.add(&avro(&[("a", &decimal(10, 2))]), "{'a':5.10}");
    let finer = avro(&[("a", &decimal(12, 4))]);
    assert_eq!(table.add(&finer, "{'a':7.25}"), "a=7.25");
    assert!(table.add(&finer, "{'a':7.2501}").starts_with("kept error: column a"));
}
