//! Produce: batches with a right CRC and wrong records, in every codec. Each case shows the error, or what was stored.

use bytes::BytesMut;
use highwater_protocol::api::ApiKey;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::records;
use highwater_tests::{calls, malformed};

use super::Scenario;
use crate::side::Side;
use crate::value::Value;

pub(super) const SCENARIOS: [Scenario; 1] = [Scenario { key: ApiKey::Produce, name: "codecs", run: codecs }];

/// The records are the same in every version, so only this one runs.
const VERSION: i16 = 12;

fn codecs(side: &mut Side) {
    if side.version != VERSION {
        return;
    }
    let topic = side.make("a", 1, &[]);
    let gzip = side.make("gzip", 1, &[("compression.type", "gzip")]);
    let lz4 = side.make("lz4", 1, &[("compression.type", "lz4")]);
    for codec in Compression::ALL {
        let wrong_offsets = malformed::with_wrong_offsets(codec);
        let cases = [malformed::with_claimed_timestamps(codec), wrong_offsets.clone(), malformed::unreadable(codec)];
        for (case, batch) in cases.concat() {
            let outcome = produce(side, &topic.name, batch);
            side.observe_value(&format!("{}-{case}", codec.name()), outcome);
        }

        let other_topic = if codec == Compression::Gzip { &lz4 } else { &gzip };
        for (case, batch) in wrong_offsets {
            let outcome = produce(side, &other_topic.name, batch);
            side.observe_value(&format!("recompressed-{}-{case}", codec.name()), outcome);
        }
    }
}

fn produce(side: &mut Side, topic: &str, batch: BytesMut) -> Value {
    let response = side.setup(&calls::produce_request(topic, 0, -1, batch), VERSION);
    let answer = &response.responses[0].partition_responses[0];
    let stored = if answer.error_code == 0 { stored(side, topic, answer.base_offset) } else { "nothing".to_owned() };
    Value::Fields(vec![
        ("error_code".to_owned(), Value::word(answer.error_code)),
        ("stored".to_owned(), Value::Text(stored)),
    ])
}

/// Describes the batch at an offset as a consumer sees it.
fn stored(side: &mut Side, topic: &str, base_offset: i64) -> String {
    let batch = calls::batches(side.wire(), topic, 0, base_offset).expect("answers").remove(0);
    let decoded = records(&batch, 1 << 20).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let Ok(decoded) = decoded else { return "a malformed batch".to_owned() };

    let offsets: Vec<String> = decoded.iter().map(|record| (record.offset - base_offset).to_string()).collect();
    format!("offsets {} until {}", offsets.join(" "), batch.header.max_timestamp)
}
