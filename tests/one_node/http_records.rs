//! Records over HTTP: writing, reading, searching and following them.

use std::os::unix::fs::FileExt;
use std::time::{Duration, Instant};

use highwater_client::admin::ChangeMode;
use highwater_client::{Client, Record as NewRecord};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::caller::Caller;
use highwater_tests::calls;
use highwater_tests::node::TestNode;
use highwater_tests::process::{pause, segment_of};
use highwater_tests::wire::Wire;
use serde_json::{Value, json};

const DEADLINE: Duration = Duration::from_secs(20);
const WRITE: &str = "/v1/topics/t/records";
const READ: &str = "/v1/topics/t/partitions/0/records";
const NDJSON: &str = "application/x-ndjson";

/// A node with a topic `t`.
struct HttpTopic {
    node: TestNode,
    http: Caller,
    wire: Wire,
}

impl HttpTopic {
    fn start(partitions: i32) -> Self {
        let node = TestNode::start(&[]);
        node.create_topic("t", partitions, &[]);
        let wire = node.connect();
        Self { http: node.caller(), node, wire }
    }

    /// Writes one batch with a Kafka client. The number of a record is its key, and the end of its timestamp.
    fn write(&mut self, partition: i32, codec: Compression, numbers: impl IntoIterator<Item = i64>, value: &str) {
        let mut batch = BatchBuilder::new(codec);
        let time = |number| 1_700_000_000_000 + number;
        numbers.into_iter().for_each(|one| batch.push(&Record::new(Some(&one.to_string()), Some(value), time(one))));
        let answer = calls::produce(&mut self.wire, "t", partition, -1, batch.build().expect("a batch"));
        assert_eq!(answer.expect("answers").error_code, 0);
    }

    fn search(&self, query: &str) -> String {
        self.http.get(&format!("/v1/topics/t/search?{query}")).found().keys()
    }

    fn wait_for_searches(&self, count: usize) {
        let deadline = Instant::now() + DEADLINE;
        let is_search =
            |task: &std::fs::DirEntry| std::fs::read(task.path().join("comm")).is_ok_and(|name| name == b"search\n");
        let tasks = || std::fs::read_dir(format!("/proc/{}/task", self.node.process.pid())).expect("it runs").flatten();
        while tasks().filter(is_search).count() != count {
            assert!(Instant::now() < deadline, "{count} searches have a thread");
            pause();
        }
    }
}

fn numbers(numbers: impl Iterator<Item = i64>) -> String {
    numbers.map(|number| number.to_string()).collect::<Vec<_>>().join(" ")
}

fn column(records: &Value, field: &str) -> Value {
    records.as_array().expect("an array").iter().map(|record| record[field].clone()).collect()
}

#[test]
fn what_is_written_comes_back_byte_for_byte() {
    let mut fixture = HttpTopic::start(1);
    let exact = "{\"id\": 9007199254740993,\r\n \"price\":412.50}";
    let body = format!(
        "\u{feff}[{{\"key\":\"ü\",\"value\":{exact},\"timestamp\":5,\"headers\":[[\"a\",\"b\"],[\"c\",null],[\"d\",{{\"base64\":\"/w==\"}}]]}},
        {{\"key_base64\":\"/w==\",\"value_text\":\"null\"}}, {{\"value_base64\":\"/wA=\"}}, {{\"key\":\"gone\",\"value\":null}}]"
    );
    let written = fixture.http.post_as("Application/JSON; charset=utf-8", WRITE, body.as_bytes()).json(200);
    assert_eq!(column(&written["results"], "offset"), json!(["0", "1", "2", "3"]));
    fixture.http.post_as("image/png", &format!("{WRITE}?key=a+b&partition=0"), "aaü\n".as_bytes()).json(200);
    let stored = calls::read_all(&mut fixture.wire, "t", 0, 0).expect("reads");
    assert_eq!((&stored[0].key, &stored[0].value), (&calls::text("ü"), &calls::text(exact)));
    assert_eq!((&stored[3].value, &stored[4].key), (&None, &calls::text("a b")));

    let text = String::from_utf8(fixture.http.get(READ).bytes(200)).expect("text");
    assert!(text.contains(exact) && text.ends_with("\"next\":\"5\",\"start\":\"0\",\"end\":\"5\"}\n"), "{text}");
    let read: Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!(read["records"][0]["headers"], json!([["a", "b"], ["c", null], ["d", { "base64": "/w==" }]]));
    assert_eq!((&read["records"][0]["timestamp"], &read["records"][1]["key_base64"]), (&json!(5), &json!("/w==")));
    assert_eq!(column(&read["records"], "value_text"), json!([null, "null", null, null, "aaü\n"]));
    assert_eq!(column(&read["records"], "value_base64"), json!([null, null, "/wA=", null, null]));
    assert_eq!(read["records"][3].get("value"), Some(&Value::Null));
    assert_eq!(fixture.http.get(&format!("{READ}?as=TEXT")).json(200)["records"][0]["value_text"], exact);
    let records = fixture.http.get("/v1/topics/t/search?key=ü").found().records;
    assert_eq!(records[0]["value"]["id"], 9_007_199_254_740_993_u64);

    let cut = &fixture.http.get(&format!("{READ}?from=4&preview=3")).json(200)["records"][0];
    assert_eq!((&cut["value_text"], &cut["value_bytes"]), (&json!("aa"), &json!(5)));
    let whole = fixture.http.get(&format!("{READ}/0/value"));
    assert_eq!(whole.header("content-disposition"), Some("attachment; filename=\"t-0-0.bin\""));
    assert_eq!(whole.bytes(200), exact.as_bytes());
    fixture.http.get(&format!("{READ}/3/value")).bytes(204);
    for offset in ["5", "99", "-1", "x"] {
        fixture.http.get(&format!("{READ}/{offset}/value")).fails(404, "has no record at offset");
    }

    fixture.http.post(WRITE, &read["records"].to_string()).json(200);
    assert_eq!(calls::read_all(&mut fixture.wire, "t", 0, 0).expect("reads")[7].value, stored[2].value);
}

#[test]
fn mistakes_of_a_writer_are_named() {
    let mut fixture = HttpTopic::start(7);
    let too_many = format!("[{}{{}}]", "{},".repeat(10_000));
    for (body, status, reason) in [
        (r#"[{"value":1},{"price":1}]"#, 400, "record 2: unknown field `price`"),
        (r#"[{"value":"a","offset":0}]"#, 400, "load that output with `highwater produce --input json`"),
        (r#"{"value":1,"value_text":"a"}"#, 400, "only one of value"),
        (r#"{"value_base64":"?"}"#, 400, "value_base64 is not base64"),
        (r#"{"partition":7}"#, 400, "there is no partition 7"),
        (r#"{"timestamp":-5}"#, 400, "is negative"),
        ("[1]", 400, "not a JSON object"),
        ("[{", 400, "not JSON"),
        ("{\0}\0", 400, "UTF-16"),
        (&too_many, 413, "10000 records at most"),
    ] {
        fixture.http.post(WRITE, body).fails(status, reason);
    }
    fixture.http.post("/v1/topics/other/records", "{}").fails(404, "topic other does not exist");
    fixture.http.post(&format!("{WRITE}?key=a"), "{}").fails(400, "unknown parameter key");
    let huge = fixture.http.with("Content-Type", "application/json").with("Content-Length", "10485761");
    huge.begin("POST", WRITE).answer().fails(413, "limit of 10485760 bytes");
    assert_eq!(fixture.search(""), "", "nothing was written");

    let lines = "{\"key\":\"foobar\"}\r\n\r\noops\n{\"key\":\"b\",\"partition\":1}";
    let results = &fixture.http.post_as(NDJSON, WRITE, lines.as_bytes()).json(207)["results"];
    // Java's murmur2 of "foobar" is -790332482.
    assert_eq!(column(results, "partition"), json!([(-790_332_482 & i32::MAX) % 7, null, 1]));
    assert!(results[1]["message"].as_str().is_some_and(|why| why.starts_with("line 3: ")), "{results}");
    calls::set_config(&mut fixture.wire, "t", "max.message.bytes", "70").expect("answers").expect("sets");
    fixture.http.post(WRITE, r#"{"value":"more than the topic allows"}"#).fails(413, "MESSAGE_TOO_LARGE");
}

#[test]
fn a_read_starts_at_any_position_and_waits_for_records() {
    let mut fixture = HttpTopic::start(1);
    fixture.write(0, Compression::Lz4, 0..10, "v");
    fixture.write(0, Compression::None, 10..20, "v");
    calls::delete_records(&mut fixture.wire, "t", 0, 3).expect("answers").expect("deletes");
    for (from, keys, next) in [
        ("earliest", json!(["3", "4"]), "5"),
        ("9", json!(["9", "10"]), "11"),
        ("-1", json!(["19"]), "20"),
        ("-99", json!(["3", "4"]), "5"),
        ("Latest", json!([]), "20"),
        ("@1700000000007", json!(["7", "8"]), "9"),
        ("2023-11-14T23:13:20.012+01:00", json!(["12", "13"]), "14"),
        ("2099-01-01T00:00:00Z", json!([]), "20"),
    ] {
        let read = fixture.http.get(&format!("{READ}?max=2&from={from}")).json(200);
        assert_eq!((column(&read["records"], "key"), &read["next"]), (keys, &json!(next)), "{from}");
    }
    for (query, status, reason) in [
        ("from=2", 416, "t-0 has no offset 2: it starts at 3 and ends at 20"),
        ("from=21", 416, "no offset 21"),
        ("from=yesterday", 400, "from=yesterday: write earliest"),
        ("max=0", 400, "max=0: write 1 to 10000"),
        ("as=xml", 400, "write json or text or base64"),
        ("preview=x", 400, "preview=x: write a whole number"),
        ("form=1", 400, "unknown parameter form"),
    ] {
        fixture.http.get(&format!("{READ}?{query}")).fails(status, reason);
    }
    fixture.http.get("/v1/topics/t/partitions/1/records").fails(404, "topic t has no partition 1");
    fixture.http.get(WRITE).fails(405, "GET /v1/topics/TOPIC/partitions/N/records");
    fixture.http.get("/v1/topics").fails(404, "there is no route /v1/topics: the routes are POST");

    let waiting = fixture.http.begin("GET", &format!("{READ}?from=20&wait_ms=20000"));
    // A line is written when it arrives, long before its request ends.
    let mut lines = fixture.http.with("Content-Type", NDJSON).with("Content-Length", "1000").begin("POST", WRITE);
    lines.write(b"{\"key\":\"first\"}\n{\"key\":");
    assert_eq!(column(&waiting.answer().json(200)["records"], "key"), json!(["first"]));
}

#[test]
fn a_search_returns_the_records_of_all_partitions_in_the_order_of_time() {
    let mut fixture = HttpTopic::start(3);
    // Sizes that change make reads backward too short and too long.
    for (round, size) in (0..).zip([10, 30_000, 10, 10, 9000, 10]) {
        for partition in 0..3 {
            let numbers = (round * 90 + i64::from(partition)..(round + 1) * 90).step_by(3);
            let codec = [Compression::None, Compression::Lz4, Compression::Snappy][partition as usize];
            fixture.write(partition, codec, numbers, &"x".repeat(size));
        }
    }
    assert_eq!(fixture.search("preview=0"), numbers((490..540).rev()));
    assert_eq!(fixture.search("preview=0&from=earliest&max=4&partition=0,2"), "0 2 3 5");
    assert_eq!(fixture.search("preview=0&from=@1700000000100&max=3"), "100 101 102");
    assert_eq!(fixture.search("preview=0&from=@1700000000100&max=3&direction=backward"), "99 98 97");
    assert_eq!(fixture.search("preview=0&from=-1"), "537 538 539");
    for (query, expected) in [("from=latest", numbers((0..540).rev())), ("from=earliest", numbers(0..540))] {
        let (mut pages, mut cursor) = (Vec::new(), json!(""));
        while let Some(at) = cursor.as_str() {
            let found = fixture.http.get(&format!("/v1/topics/t/search?{query}&preview=0&max=200&cursor={at}")).found();
            assert_eq!(found.end["reason"], if pages.len() < 2 { "max" } else { "done" });
            pages.push(found.keys());
            cursor = found.end["cursor"].clone();
        }
        assert_eq!(pages.join(" "), expected);
    }
    let end = fixture.http.get("/v1/topics/t/search?key=1&partition=1").found().end;
    assert_eq!([&end["matched"], &end["scanned"], &end["total"]], [1, 180, 180]);
    assert!(end["bytes"].as_u64().is_some_and(|bytes| (1_170_000..1_200_000).contains(&bytes)), "{end}");
    fixture.http.get("/v1/topics/t/search?cursor=1_0_0").fails(400, "another topic");
}

#[test]
fn filters_compare_text_keys_headers_and_fields() {
    let fixture = HttpTopic::start(1);
    let records = r#"[
        {"key":"a","value":{"price":400,"id":9007199254740993,"user":{"name":"Zoë","tags":["x","y"]}},"headers":[["trace","t=1"]]},
        {"key":"b","value":{"price":400.01,"id":9007199254740992,"paid":true,"http.status":404},"headers":[["trace",null]]},
        {"key":"ab","value":{"price":"4.5e2","paid":null}},
        {"key":"c","value":{"price":-0.5}},
        {"key":"d","value_text":"price > 400, says Zoë"}]"#;
    fixture.http.post(WRITE, records).json(200);
    for (filter, keys) in [
        ("text=Zoë", "a d"),
        ("text=ab", "ab"),
        ("text=t=1", "a"),
        ("text=Zoë&text=says", "d"),
        ("text=&key=a", "a"),
        ("header=trace", "a b"),
        ("header=trace=t=1", "a"),
        ("header=price", ""),
        ("where=price > 400", "b ab"),
        ("where=price>=400.0&where=price<4.5E2", "a b"),
        ("where=price < -0.25", "c"),
        ("where=price > -1", "a b ab c"),
        ("where=id == 9007199254740993", "a"),
        ("where=user.name = Zoë", "a"),
        ("where=$.user.tags[1] = \"y\"", "a"),
        ("where=user.name > 'Z'", "a"),
        ("where=http.status = 404", "b"),
        ("where=paid != null", "b"),
    ] {
        assert_eq!(fixture.search(&format!("from=earliest&{filter}")), keys, "{filter}");
        let read = fixture.http.get(&format!("{READ}?{filter}")).json(200);
        assert_eq!(column(&read["records"], "key"), json!(keys.split_whitespace().collect::<Vec<_>>()), "{filter}");
        assert_eq!(read["next"], "5");
    }
    for (comparison, reason) in [
        ("price", "write FIELD"),
        ("price => 4", "write FIELD"),
        ("price > 4,5", "a number"),
        ("a=1 and b=2", "repeat"),
    ] {
        fixture.http.get(&format!("/v1/topics/t/search?where={comparison}")).fails(400, reason);
    }
}

/// A path of 30,000 names overflowed the stack, which ended the node.
#[test]
fn the_path_of_a_comparison_has_a_limit() {
    let fixture = HttpTopic::start(1);
    let nested = |depth: usize| format!(r#"{{"key":"{depth}","value":{}1{}}}"#, "[".repeat(depth), "]".repeat(depth));
    fixture.http.post(WRITE, &format!("[{},{}]", nested(64), nested(30_000))).json(200);
    let filter = |depth: usize| format!("preview=0&where={}=1", vec!["0"; depth].join("."));
    assert_eq!(fixture.search(&filter(64)), "64");
    for route in ["/v1/topics/t/search?", "/v1/tail?topic=t&", &format!("{READ}?")] {
        fixture.http.get(&format!("{route}{}", filter(30_000))).fails(400, "a path has 64 names at most");
    }
}

#[tokio::test]
async fn readers_get_aborted_and_open_transactions_only_if_they_ask() {
    let fixture = HttpTopic::start(1);
    let client = Client::builder(fixture.node.bootstrap()).connect().await.expect("connects");
    let mut producer = client.producer().transactional("x").build().await.expect("starts");
    for key in ["aborted", "committed"] {
        let transaction = producer.begin().await.expect("begins");
        transaction.send(NewRecord::new("t").key(key)).await.expect("writes");
        if key == "aborted" { transaction.abort().await } else { transaction.commit().await }.expect("ends");
    }
    let open = producer.begin().await.expect("begins");
    open.send(NewRecord::new("t").key("open")).await.expect("writes");
    assert_eq!((fixture.search(""), fixture.search("from=0")), ("committed".to_owned(), "committed".to_owned()));
    assert_eq!(fixture.search("isolation=read_uncommitted"), "open committed aborted");
    let read = fixture.http.get(READ).json(200);
    assert_eq!((column(&read["records"], "key"), &read["next"]), (json!(["committed"]), &json!("4")));
    fixture.http.get(&format!("{READ}/0/value")).fails(404, "no record");
    assert_eq!(fixture.http.get("/v1/tail?topic=t&from=earliest").next("message")["key"], "committed");
}

#[test]
fn a_search_never_returns_damaged_bytes() {
    let mut fixture = HttpTopic::start(2);
    fixture.write(0, Compression::None, [0], "precious");
    fixture.write(1, Compression::None, [1], "precious");
    let path = segment_of(fixture.node.dir.path(), "t-0");
    let at = std::fs::read(&path).expect("reads").windows(8).position(|bytes| bytes == b"precious").expect("stored");
    std::fs::File::options().write(true).open(&path).expect("opens").write_all_at(b"P", at as u64).expect("writes");
    let found = fixture.http.get("/v1/topics/t/search?text=recious").found();
    assert_eq!(found.records.iter().map(|record| &record["key"]).collect::<Vec<_>>(), ["1"]);
    assert_eq!(found.failures.iter().map(|failure| &failure["partition"]).collect::<Vec<_>>(), [0]);
}

#[test]
fn readers_get_past_a_batch_that_a_producer_has_encoded_wrongly() {
    let mut fixture = HttpTopic::start(1);
    fixture.write(0, Compression::None, [0], "v");
    fixture.write(0, Compression::Gzip, [1], "v");
    fixture.node.spoil_stored_batch("t", 1);
    fixture.write(0, Compression::None, [2], "v");
    for from in ["earliest", "latest"] {
        let found = fixture.http.get(&format!("/v1/topics/t/search?from={from}")).found();
        assert_eq!((found.records.len(), found.failures.len()), (2, 1), "{found:?}");
    }
    assert_eq!(fixture.http.get(READ).json(200)["next"], "1");
    for words in ["t-0: cannot read offsets 1 to 1", "continue with from=2"] {
        fixture.http.get(&format!("{READ}?from=1")).fails(500, words);
    }
    assert_eq!(fixture.http.get(&format!("{READ}?from=2")).json(200)["next"], "3");
    let mut tail = fixture.http.get("/v1/tail?topic=t&from=1");
    assert_eq!(
        (&tail.next("failure")["error"], &tail.next("message")["key"]),
        (&json!("CORRUPT_MESSAGE"), &json!("2"))
    );
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn searches_keep_to_the_quota_are_limited_and_end_with_their_caller() {
    let mut fixture = HttpTopic::start(1);
    fixture.write(0, Compression::None, [0], &"x".repeat(100_000));
    calls::set_quota(&mut fixture.wire, ("client-id", "http"), "consumer_byte_rate", 100.0)
        .expect("answers")
        .expect("sets");
    let throttled: Vec<_> = (0..16).map(|_| fixture.http.get("/v1/topics/t/search")).collect();
    fixture.wait_for_searches(16);
    fixture.http.get("/v1/topics/t/search").fails(429, "16 searches");
    drop(throttled);
    fixture.wait_for_searches(0);
    assert_eq!(fixture.search("from=1"), "");
}

#[test]
fn a_tail_follows_topics_and_continues_after_its_last_id() {
    let mut fixture = HttpTopic::start(2);
    calls::create_topic(&mut fixture.wire, "u", 1, &[]).expect("answers").expect("creates");
    fixture.write(0, Compression::None, [0], "wanted, but old");
    let path = "/v1/tail?topic=t&topic=u&text=wanted";
    let mut tail = fixture.http.get(path);
    assert_eq!(tail.header("content-type"), Some("text/event-stream"));
    fixture.write(1, Compression::None, [1], "other");
    fixture.write(1, Compression::Gzip, [2], "wanted");
    assert_eq!(tail.next("message")["key"], "2");
    fixture.http.post("/v1/topics/u/records", "{\"value\":[\n\"wanted\"\n]}").json(200);
    assert_eq!(tail.next("message")["value"], json!(["wanted"]));
    // The id of a record follows it, so a reader may get the last one again.
    let reconnecting = fixture.http.with("Last-Event-ID", &tail.last_id.take().expect("an id"));
    calls::delete_records(&mut fixture.wire, "u", 0, 1).expect("answers").expect("deletes");
    drop(tail);

    let mut tail = reconnecting.get(path);
    assert_eq!(tail.next("gap"), json!({ "topic": "u", "partition": 0, "from": "0", "to": "1" }));
    let admin = async {
        Client::builder(fixture.node.bootstrap())
            .connect()
            .await?
            .admin()
            .create_partitions("t", 3, ChangeMode::Apply)
            .await
    };
    tokio::runtime::Runtime::new().expect("a runtime").block_on(admin).expect("adds a partition");
    fixture.http.post(WRITE, r#"{"key":"wanted","partition":2}"#).json(200);
    assert_eq!(tail.next("message")["partition"], 2);
    calls::delete_topic(&mut fixture.wire, "u").expect("answers").expect("deletes");
    assert_eq!(tail.next("failure")["message"], "topic u does not exist");
    assert!(tail.event().is_none());
    fixture.http.get("/v1/tail").fails(400, "name a topic");
    fixture.http.with("Last-Event-ID", "x").get("/v1/tail?topic=t").fails(400, "no cursor");

    let _open = fixture.http.get("/v1/tail?topic=t");
    let warnings: Vec<_> = fixture.node.process.log().into_iter().filter(|line| line.contains("WARN")).collect();
    assert!(warnings.is_empty(), "readers that leave are normal: {warnings:#?}");
    // A tail does not hold up a stop.
    fixture.node.stop();
}

/// The id came in blocks without data. Libraries that ignore those reconnected without it, and lost records.
#[test]
fn an_event_source_gets_each_id_with_an_event() {
    let mut fixture = HttpTopic::start(1);
    let path = "/v1/tail?topic=t&where=a=1&where=b=2";
    let mut tail = fixture.http.with("Accept", "text/event-stream").get(path);
    let mut check = |first: &str, offset: i64| {
        let block = tail.block();
        let has_id =
            block.last().is_some_and(|line| line.starts_with("id: ") && line.ends_with(&format!("_0_{offset}")));
        assert!(
            has_id && block[0].starts_with(first) && block.iter().any(|line| line.starts_with("data: ")),
            "{block:?}"
        );
    };
    check("event: position", 0);
    fixture.write(0, Compression::None, [0], r#"{"a":1,"b":2}"#);
    check("data: {\"topic\"", 1);
    fixture.write(0, Compression::None, [1], r#"{"a":1,"b":3}"#);
    check("event: position", 2);
    // Other callers may take every line of data for a record.
    assert!(matches!(&fixture.http.get(path).block()[..], [line] if line.starts_with("id: ")));
}

/// A tail from the first record jumped to the end when its reader was slow. Most programs never saw the `gap` event.
#[test]
fn a_slow_reader_of_a_tail_gets_a_gap_only_if_it_allows_that() {
    const RECORDS: i64 = 24;
    let mut fixture = HttpTopic::start(1);
    // JSON needs six bytes for each, so these are more than the sockets hold.
    let value = "\u{1}".repeat(100_000);
    (0..RECORDS).for_each(|number| fixture.write(0, Compression::None, [number], &value));
    let has_gap = |options: &str, busy_reads: usize| {
        let mut tail = fixture.http.get(&format!("/v1/tail?topic=t&from=earliest{options}"));
        // The reader is busy with reads that find nothing.
        for _ in 0..busy_reads {
            fixture.http.get(&format!("{READ}?from=latest&wait_ms=3000")).json(200);
        }
        let (mut next, mut has_gap) = (0, false);
        while next < RECORDS {
            let (name, data) = tail.event().expect("an event");
            let number = |field: &str| data[field].as_str().and_then(|text| text.parse::<i64>().ok());
            assert_eq!(number("offset").or(number("from")), Some(next), "{name}");
            next = number("to").unwrap_or(next + 1);
            has_gap |= name == "gap";
        }
        has_gap
    };

    // A slow host takes longer to fill the sockets.
    let busy_reads =
        [1, 3, 9].into_iter().find(|reads| has_gap("&lossless=false", *reads)).expect("a slow reader gets a gap");
    assert!(!has_gap("", busy_reads));
}
