//! The application's own types as values.

use std::net::TcpListener;
use std::sync::mpsc;

use futures_util::future::join_all;
use highwater_client::registry::{Codec, Definition, Format, Part, Registry, RegistryErrorKind};
use highwater_tests::http_server::{self, Response};
use highwater_tests::node::TestNode;
use highwater_tests::process::any_port;
use serde::{Deserialize, Serialize};

use super::{SETTINGS, TopicWithGroup};

#[derive(Serialize, Deserialize, prost::Message, Clone, PartialEq)]
struct Order {
    #[prost(string, tag = "1")]
    city: String,
    #[prost(int32, optional, tag = "2")]
    cents: Option<i32>,
}

fn order() -> Order {
    Order { city: "Zürich".to_owned(), cents: Some(7) }
}

#[tokio::test]
async fn a_bad_record_has_its_place_and_bytes_and_the_next_ones_follow() {
    let fixture = TopicWithGroup::new().await;
    let from_windows = "\u{feff}{\"city\": \"Zürich\",\r\n\"cents\": 7}\r\n";
    let record = || fixture.record();
    fixture
        .write([
            record().value("{"),
            record(),
            record().value(from_windows),
            record().json(&order()).expect("is JSON"),
            record().protobuf(&order()),
        ])
        .await;
    let records = fixture.read(5).await;

    let error = records[0].json::<Order>().expect_err("is cut off");
    assert!(error.to_string().contains(&format!("offset 0 of {}-0", fixture.name)), "{error}");
    assert_eq!(error.record(), &records[0]);
    assert!(records[0].protobuf::<Order>().is_err());

    assert_eq!(records[1].json::<Option<Order>>().expect("may be null"), None);
    for decoded in [records[1].json::<Order>(), records[1].protobuf()] {
        assert!(decoded.expect_err("is null").to_string().contains("tombstone"));
    }
    for decoded in [records[2].json::<Order>(), records[3].json(), records[4].protobuf()] {
        assert_eq!(decoded.expect("is an order"), order());
    }
}

#[tokio::test]
async fn types_pass_through_the_registry_in_each_format() {
    let node = TestNode::start(SETTINGS);
    let registry =
        Registry::builder(&format!("http://{}", node.process.http())).expect("a URL").build().expect("builds");
    let avro = r#"{"type":"record","name":"Order","fields":[{"name":"city","type":"string"},{"name":"cents","type":["null","int"]}]}"#;
    let proto = r#"syntax = "proto3"; message Other {} message Order { string city = 1; optional int32 cents = 2; }"#;
    let codec = Codec::new(registry.clone());
    let encoder = async |subject, format, text: &str| {
        registry.register(subject, &Definition::new(format, text)).await.expect("is valid");
        codec.encoder(subject, None).await.expect("exists")
    };
    let values = [
        encoder("a", Format::Avro, avro).await.serialize(&order()),
        encoder("j", Format::Json, r#"{"required":["city"]}"#).await.serialize(&order()),
        encoder("p", Format::Protobuf, proto).await.message("Order").protobuf(&order()),
    ];

    let fixture = TopicWithGroup::new().await;
    fixture.write(values.map(|value| fixture.record().value(value.expect("fits")))).await;
    let records = fixture.read(3).await;
    for record in &records {
        assert_eq!(codec.deserialize::<Order>(record, Part::Value).await.expect("fits"), order());
        assert!(record.json::<Order>().expect_err("has a prefix").to_string().contains("registry::Codec"));
    }
    assert_eq!(records[2].protobuf::<Order>().expect("fits"), order());
    let error = codec.deserialize::<u8>(&records[1], Part::Value).await.expect_err("is no number");
    assert!(!error.is_about_record() && error.to_string().contains("offset 1 of"), "{error}");
}

/// A worker with 100 calls asked the registry 100 times for its first schema.
#[tokio::test]
async fn concurrent_calls_ask_for_a_schema_once() {
    let (note, requests) = mpsc::channel();
    let address = http_server::serve(TcpListener::bind(any_port()).expect("a port"), None, move |mut connection| {
        loop {
            note.send(connection.read_request()?).expect("the test runs");
            connection.send(&Response::new(200, r#"{"subject":"s","version":1,"id":1,"schema":"\"long\""}"#))?;
        }
    });
    let codec = Codec::new(Registry::builder(&format!("http://{address}")).expect("a URL").build().expect("builds"));
    let encoder = join_all((0..100).map(|_| codec.encoder("s", None))).await.remove(99).expect("exists");

    let fixture = TopicWithGroup::new().await;
    fixture.write([fixture.record().value(encoder.serialize(&7).expect("fits"))]).await;
    let record = fixture.read(1).await.remove(0);
    for number in join_all((0..100).map(|_| codec.deserialize::<i64>(&record, Part::Value))).await {
        assert_eq!(number.expect("fits"), 7);
    }
    assert_eq!(requests.try_iter().count(), 2);
}

#[derive(Deserialize, PartialEq, Debug)]
struct Price<Currency> {
    cents: u8,
    currency: Currency,
}

/// A new field made all older records fail, with an error for which the manual says to skip them.
#[tokio::test]
async fn an_older_record_gets_the_defaults_of_a_newer_schema() -> Result<(), Box<dyn std::error::Error>> {
    let node = TestNode::start(SETTINGS);
    let registry = Registry::builder(&format!("http://{}", node.process.http()))?.build()?;
    for added in ["", r#",{"name":"currency","type":["string","null"],"default":"EUR"}"#] {
        let text = format!(r#"{{"type":"record","name":"Price","fields":[{{"name":"cents","type":"int"}}{added}]}}"#);
        registry.register("prices", &Definition::new(Format::Avro, text)).await?;
    }
    let codec = Codec::new(registry);
    let old = codec.encoder("prices", Some(1)).await?;
    let fixture = TopicWithGroup::new().await;
    let values = [old.encode(r#"{"cents":7}"#)?, old.encode(r#"{"cents":300}"#)?, vec![0, 0, 0, 9, 9].into()];
    fixture.write(values.map(|value| fixture.record().value(value))).await;
    let records = fixture.read(3).await;

    assert_eq!(codec.deserialize::<Price<String>>(&records[0], Part::Value).await?.currency, "EUR");
    let reader = codec.with_reader_schema("prices", None).await?;
    let record = records[0].clone();
    let in_task = tokio::spawn(async move { reader.deserialize(&record, Part::Value).await });
    assert_eq!(Price { cents: 7, currency: Some("EUR".to_owned()) }, in_task.await??);

    let elsewhere = codec.in_context(".empty");
    for (codec, offset, kind) in [
        (&codec, 0, RegistryErrorKind::Type),
        (&codec, 1, RegistryErrorKind::Record),
        (&codec, 2, RegistryErrorKind::NotFound),
        (&elsewhere, 0, RegistryErrorKind::Config),
    ] {
        let error = codec.deserialize::<Price<bool>>(&records[offset], Part::Value).await.expect_err("does not fit");
        assert_eq!(error.kind(), kind, "{error}");
    }
    Ok(())
}
