//! Records that an endpoint does not take, and their dead letters.

use super::*;

#[test]
fn one_bad_record_becomes_a_dead_letter_and_takes_no_others_with_it() {
    for order in ["key", "none"] {
        let mut fixture = PushedTopic::start(fails_at_bad);
        fixture.create(&format!("{QUICK} order={order} retry.max=3 batch.max_records=16 dead_letter=failed"));
        fixture.produce(&format!("{} k=bad {}", numbered("k=a#", 10), numbered("k=b#", 10)));
        let mut accepted = fixture.endpoint.wait_for_accepted(20);
        if order == "none" {
            accepted.sort();
        }
        assert_eq!(accepted.join(" ") + " ", numbered("a#", 10) + &numbered("b#", 10));

        let letters = fixture.wait_for_dead_letters(1);
        let told = [letter::OFFSET, letter::DELIVERY_COUNT, letter::MESSAGE].map(|name| header_of(&letters[0], name));
        assert_eq!(told, ["10", "4", "the endpoint answered 500 Internal Server Error"]);
        assert_eq!((letters.len(), letters[0].value.as_deref()), (1, Some(b"bad".as_slice())));
        fixture.wait_for_metric("records_total", "exhausted", 1);
        fixture.finish(&[]);
    }
}

#[test]
fn without_dead_letters_a_bad_record_blocks_its_key_until_somebody_acts() {
    let mut fixture = PushedTopic::start(fails_at_bad);
    fixture.create("retry.max=0 batch.max_records=1 lanes=64");
    fixture.produce("k=bad k=behind");
    let blocked = fixture.wait_for_state(DeliveryState::Blocked);
    assert_eq!(blocked.last_error.as_deref(), Some("the endpoint answered 500 Internal Server Error"));
    fixture.wait_for_metric("stopped", "", 1);
    fixture.produce("other=free");
    assert_eq!(fixture.endpoint.wait_for_accepted(1), ["free"]);

    // Neither change waits for the ten minutes of retry.max_ms.
    fixture.runtime.block_on(fixture.admin.resume_subscription("s")).expect("resumes");
    let calls = fixture.endpoint.wait_for_calls(3);
    assert_eq!((calls[2].attempt(), &calls[2].headers["webhook-id"]), (2, &calls[0].headers["webhook-id"]));
    fixture.alter("exhausted=drop");
    assert_eq!(fixture.endpoint.wait_for_accepted(2), ["free", "behind"]);
    fixture.wait_for_metric("stopped", "", 0);
    fixture.finish(&[STOPPED]);
}

/// A function that crashes before it writes its list of failures, or misspells it, must not have its records counted as done.
#[test]
fn a_partial_answer_that_is_empty_or_wrong_fails_the_whole_batch() {
    let bodies = ["", r#"{"batchItemFailures":[]}"#, r#"{"failed":["0:9"]}"#, r#"{"failed":["0:1"]}"#];
    let mut bodies = bodies.into_iter();
    let mut fixture = PushedTopic::start(move |_| Reply::Body(bodies.next().unwrap_or(r#"{"failed":[]}"#).to_owned()));
    fixture.create(&format!("{QUICK} partial=true"));
    fixture.produce("k=a k=b k=c");
    fixture.wait_for_metric("records_total", "done", 3);
    let calls = fixture.endpoint.calls();
    let sent: Vec<String> = calls.iter().map(|call| format!("{}{}", call.values().concat(), call.attempt())).collect();
    assert_eq!(sent, ["abc1", "abc2", "abc3", "abc4", "b5", "c4"]);
    assert_ne!(calls[0].headers["webhook-id"], calls[1].headers["webhook-id"], "it has answered that id with 200");

    // Without an order, only the named records come again.
    fixture.alter("order=none");
    fixture
        .endpoint
        .set(|call| Reply::Body(json!({ "failed": if call.has("d") { vec!["0:4"] } else { vec![] } }).to_string()));
    fixture.produce("k=d k=e k=f");
    fixture.wait_for_metric("records_total", "done", 6);
    assert_eq!(
        fixture.endpoint.calls()[6..].iter().map(|call| call.values().concat()).collect::<Vec<_>>(),
        ["def", "e"]
    );
    fixture.finish(&[]);
}

/// A firewall answers 403 to one record. That looks like an outage, but the records of other keys have to go on.
#[test]
fn a_record_that_is_always_refused_holds_back_no_other_lane() {
    for order in ["key", "none"] {
        let mut fixture = PushedTopic::start(|call| Reply::Status(if call.has("bad") { 403 } else { 200 }));
        fixture.create(&format!("{QUICK} order={order} retry.max=0 exhausted=drop lanes=64"));
        fixture.produce("k=bad");
        fixture.endpoint.wait_for_calls(3);
        fixture.produce("other=free");
        assert_eq!(fixture.endpoint.wait_for_accepted(1), ["free"]);
        fixture.endpoint.set(ok);
        assert_eq!(fixture.endpoint.wait_for_accepted(2), ["free", "bad"]);
        fixture.finish(&[]);
    }
}

/// With these back-offs, a single pause of the partition would take half of the deadline.
#[test]
fn a_hundred_bad_records_in_a_row_are_no_outage() {
    for options in
        ["order=key", "order=none", "order=partition", "order=key partial=true", "order=partition partial=true"]
    {
        let mut fixture = PushedTopic::start(move |call| match options.contains("partial") {
            true => Reply::Body(json!({ "failed": ids_of(call, "bad") }).to_string()),
            false => Reply::Status(if call.has("bad") { 400 } else { 200 }),
        });
        fixture.create(&format!("{options} dead_letter=failed retry.max=0 retry.min_ms=30000"));
        fixture.produce("first=good");
        fixture.wait_for_metric("records_total", "done", 1);
        fixture.produce(&(keyed("bad", 100) + &keyed("good", 1000)));
        fixture.wait_for_metric("records_total", "done", 1001);
        assert_eq!(fixture.wait_for_dead_letters(100).len(), 100, "{options}");
    }
}

#[test]
fn an_endpoint_that_rejects_everything_makes_few_dead_letters() {
    for status in [400, 502] {
        let mut fixture = PushedTopic::start(move |_| Reply::Status(status));
        fixture.create("dead_letter=failed retry.max=0 retry.min_ms=30000");
        fixture.produce(&keyed("good", 1000));
        fixture.wait_for_state(DeliveryState::BackingOff);
        let exhausted = r#"highwater_subscription_records_total{subscription="s",topic="t",outcome="exhausted""#;
        let given_up = fixture.node.process.metric(exhausted);
        assert!(given_up < 30.0, "{given_up} after {status}");
    }
}

#[test]
fn a_rejected_record_is_a_dead_letter_at_once_and_alone() {
    let mut fixture = PushedTopic::start(|call| match call.has("bad") {
        true => Reply::Header(422, "Highwater-Retry: Never".to_owned()),
        false => Reply::Body(json!({ "rejected": ids_of(call, "named") }).to_string()),
    });
    fixture.create("dead_letter=failed order=partition retry.min_ms=600000");
    fixture.produce("a b bad c d named e");
    fixture.wait_for_metric("records_total", "done", 5);
    let values: Vec<_> = fixture.wait_for_dead_letters(2).into_iter().filter_map(|letter| letter.value).collect();
    assert_eq!(values, ["bad", "named"]);
}

#[test]
fn batches_stay_smaller_after_a_413() {
    let mut fixture = PushedTopic::start(|call| Reply::Status(if call.records().len() > 30 { 413 } else { 200 }));
    fixture.create("order=partition retry.min_ms=600000");
    fixture.produce(&"value ".repeat(1000));
    fixture.wait_for_metric("records_total", "done", 1000);
    fixture.wait_for_metric("deliveries_total", "failed", 2);
}

#[test]
fn dead_letters_that_cannot_be_written_show_as_blocked_and_are_not_lost() {
    let mut fixture = PushedTopic::start(fails_at_bad);
    calls::delete_topic(&mut fixture.wire, "failed").expect("answers").expect("deletes");
    fixture.create("retry.max=0 dead_letter=failed");
    fixture.produce("bad");
    let why = fixture.wait_for_state(DeliveryState::Blocked).last_error.expect("a reason");
    assert!(why.contains("topic failed does not exist"), "{why}");
    calls::create_topic(&mut fixture.wire, "failed", 1, &[]).expect("answers").expect("creates");
    assert_eq!(fixture.wait_for_dead_letters(1).len(), 1);
    fixture.wait_for_state(DeliveryState::Delivering);
}

#[test]
fn a_dead_letter_has_a_record_that_fitted_only_compressed() {
    let mut fixture = PushedTopic::start(|_| Reply::Status(400));
    fixture.create("dead_letter=failed retry.max=0");
    fixture.produce_to("t", Compression::Zstd, &[Record::new(None, Some(&"x".repeat(9 << 20)), now_ms())]);
    assert_eq!(fixture.wait_for_dead_letters(1)[0].value.as_ref().map(|value| value.len()), Some(9 << 20));
}

/// Such a batch is read once more with the memory of the topic's limit, and its letters take several writes.
#[test]
fn each_record_of_a_large_batch_gets_its_own_dead_letter() {
    let mut fixture = PushedTopic::start(|_| Reply::Status(400));
    fixture.create("dead_letter=failed retry.max=0");
    let values = ["a", "b", "c", "d"].map(|letter| letter.repeat(4_300_000));
    let records = values.each_ref().map(|value| Record::new(None, Some(value), now_ms()));
    fixture.produce_to("t", Compression::Zstd, &records);
    for copy in fixture.wait_for_dead_letters(records.len()) {
        let offset: usize = header_of(&copy, letter::OFFSET).parse().expect("a number");
        assert!(copy.value == records[offset].value, "offset {offset}");
    }
}
