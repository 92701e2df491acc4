//! Dead letters: which records become one, and what it holds.

use bytes::Bytes;
use highwater_protocol::api::ApiKey;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Header, Record};
use highwater_tests::calls;

use super::consumer::{ACCEPT, Consumer, GAP, REJECT, RELEASE};
use super::{FROM_EARLIEST, reading};
use crate::scenarios::Scenario;
use crate::scenarios::configs::{SET, change};
use crate::scenarios::describe_configs::GROUP;
use crate::scenarios::records::{THEN, appended};
use crate::side::Side;
use crate::value::Value;

pub(super) const SCENARIOS: [Scenario; 3] = [
    Scenario { key: ApiKey::ShareAcknowledge, name: "letters", run: |side| written(side, "false") },
    Scenario { key: ApiKey::ShareAcknowledge, name: "copies", run: |side| written(side, "true") },
    Scenario { key: ApiKey::IncrementalAlterConfigs, name: "letters", run: settings },
];

const TOPIC_NAME: &str = "errors.deadletterqueue.topic.name";
const CONSENT: (&str, &str) = ("errors.deadletterqueue.group.enable", "true");

fn written(side: &mut Side, is_copied: &str) {
    let topic = side.make("t", 1, &[]);
    let letters = side.make_named(format!("dlq.{}", topic.name), 1, &[CONSENT]);
    let mut builder = BatchBuilder::new(Compression::None);
    for number in 0..4 {
        let headers = vec![Header { key: Bytes::from_static(b"own"), value: calls::text("header") }];
        builder.push(&Record { headers, ..Record::new(Some("key"), Some(&format!("value {number}")), THEN) });
    }
    appended(side, &topic, 0, builder.build().expect("a batch"));

    let settings = [
        FROM_EARLIEST,
        (TOPIC_NAME, &letters.name),
        ("errors.deadletterqueue.copy.record.enable", is_copied),
        ("share.delivery.count.limit", "2"),
    ];
    let group = reading(side, "g", &topic, &settings);
    let mut consumer = Consumer::new(&group, "m-a", &topic);
    consumer.take(side);

    consumer.case(side, "rejected", &[(0, 3, &[ACCEPT, GAP, REJECT, RELEASE])]);
    observe_dead_letter(side, "letter-of-a-rejected-record", &letters.name, 0);
    consumer.take(side);
    consumer.case(side, "released-too-often", &[(3, 3, &[RELEASE])]);
    observe_dead_letter(side, "letter-after-the-last-attempt", &letters.name, 1);
}

/// Waits for the letter at an offset, and makes it a case.
fn observe_dead_letter(side: &mut Side, case: &str, topic: &str, offset: i64) {
    let mut letters = Vec::new();
    side.until("the letter is written", |wire| {
        letters = calls::read_all(wire, topic, 0, offset).expect("answers");
        !letters.is_empty()
    });

    let text = |bytes: Option<&Bytes>| {
        bytes.map_or(Value::Null, |bytes| Value::Text(String::from_utf8_lossy(bytes).into_owned()))
    };
    let letter = &letters[0];
    let mut fields = vec![
        ("count".to_owned(), Value::word(letters.len())),
        ("timestamp".to_owned(), Value::word(letter.timestamp)),
        ("key".to_owned(), text(letter.key.as_ref())),
        ("value".to_owned(), text(letter.value.as_ref())),
    ];
    for header in &letter.headers {
        let name = String::from_utf8_lossy(&header.key).replace('.', "_");
        fields.push((name, text(header.value.as_ref())));
    }
    side.observe_value(case, Value::Fields(fields));
}

fn settings(side: &mut Side) {
    let group = side.name("g");
    let consenting = side.make_named(format!("dlq.{}", side.name("yes")), 1, &[CONSENT]).name;
    let silent = side.make_named(format!("dlq.{}", side.name("no")), 1, &[]).name;
    let without_prefix = side.make("plain", 1, &[CONSENT]).name;

    let topics = [
        ("consenting", consenting.as_str()),
        ("without-consent", &silent),
        ("without-prefix", &without_prefix),
        ("absent", "dlq.absent"),
        ("internal", "__dlq"),
        ("illegal", "dlq.a/b"),
        ("empty", ""),
    ];
    for (name, topic) in topics {
        side.case(name, &change(&[(GROUP, &group, &[(TOPIC_NAME, SET, Some(topic))])], true));
    }
}
