//! `highwater subscription`, and subscriptions in `apply`, `export` and `cluster health`.

use std::cell::Cell;

use highwater_tests::command::{CommandOutput, DEADLINE, ERROR, NOT_FOUND, OK, USAGE, finish, spawn_with};
use highwater_tests::endpoint::{Endpoint, Reply};
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use serde_json::{Value, json};

const TOKEN: &str = "Bearer t0ken";

/// A broker with the topic `orders`, and an endpoint that it may call.
struct NodeWithEndpoint {
    broker: TestNode,
    url: String,
    endpoint: Endpoint,
    /// How many accepted requests [`NodeWithEndpoint::delivery`] has returned.
    deliveries: Cell<usize>,
}

impl NodeWithEndpoint {
    fn new() -> Self {
        let endpoint = Endpoint::start(|_| closing(200));
        let address = endpoint.address().to_string();
        let broker = TestNode::start(&[("offsets.topic.num.partitions", "1"), ("push.allow", &address)]);
        broker.ok(&["topic", "create", "orders"], "");
        Self { broker, url: format!("http://{address}/orders"), endpoint, deliveries: Cell::new(0) }
    }

    /// Runs a command with the variable TOKEN, which no output may show.
    fn run(&self, code: i32, arguments: &[&str]) -> CommandOutput {
        let address = self.broker.process.kafka().to_string();
        let done = finish(spawn_with(arguments, &[("HIGHWATER_BOOTSTRAP", &address), ("TOKEN", TOKEN)]), b"");
        let all = format!("{}{}", done.text(), done.stderr);
        assert!(done.code == code && !all.contains("t0ken"), "{arguments:?} ends with {}: {all}", done.code);
        done
    }

    fn create(&self, code: i32, options: &[&str]) -> CommandOutput {
        self.run(code, &[&["subscription", "create", "billing", "-t", "orders", "--url", &self.url], options].concat())
    }

    fn apply(&self, code: i32, text: &str, options: &[&str]) -> CommandOutput {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, text).expect("writes");
        self.run(code, &[&["apply", file.path().to_str().expect("text"), "--yes"], options].concat())
    }

    fn describe(&self) -> Value {
        self.run(OK, &["subscription", "describe", "billing", "--json"]).objects().remove(0)
    }

    /// Waits for the next accepted request, and returns whether it has the token, and the value of its first record.
    fn delivery(&self) -> (bool, Value) {
        let earlier = self.deliveries.get();
        let call = wait::until_some("the endpoint accepts a request", DEADLINE, || {
            self.endpoint.calls().into_iter().filter(|call| call.status == 200).nth(earlier)
        });
        self.deliveries.set(earlier + 1);

        wait::until("the answer is saved", DEADLINE, || self.describe()["lag"] == json!(0));
        let has_token = call.headers.values().any(|value| value.contains(TOKEN));
        (has_token, call.records()[0]["value_text"].clone())
    }
}

/// Returns a reply after which the node needs a new connection.
fn closing(status: u16) -> Reply {
    Reply::Header(status, "connection: close".to_owned())
}

#[test]
fn a_subscription_is_created_changed_replayed_and_deleted() {
    let fixture = NodeWithEndpoint::new();
    fixture.broker.ok(&["produce", "orders"], "a\n");
    assert!(fixture.create(ERROR, &["--dead-letter", "failed", "--set", "lanes=0"]).stderr.contains("lanes=0"));
    fixture.create(USAGE, &["--header", TOKEN]);
    fixture.create(OK, &["--dead-letter", "failed", "--dry-run"]);
    assert_eq!(fixture.run(OK, &["topics", "--json"]).objects().len(), 1);
    let created =
        fixture.create(OK, &["--start", "earliest", "--header-env", "Authorization:TOKEN", "--timeout", "5s"]);
    assert!(created.text().starts_with("whsec_"), "{}", created.text());
    assert_eq!(fixture.delivery(), (true, json!("a")));

    let altered = fixture.run(OK, &["subscription", "alter", "billing", "--new-secret", "--set", "retry.max_ms=1m"]);
    assert!(altered.text().starts_with("whsec_") && altered.text() != created.text());
    let text = fixture.run(OK, &["subscription", "describe", "billing"]).text().to_owned();
    assert!(["60000", "5000", "(secret)"].iter().all(|part| text.contains(part)) && !text.contains("whsec_"), "{text}");
    assert!(fixture.run(NOT_FOUND, &["subscription", "pause", "biling"]).stderr.contains("did you mean billing?"));
    fixture.run(USAGE, &["consume", "orders", "--share", "billing"]);

    fixture.run(OK, &["subscription", "replay", "billing", "--from", "2h", "--yes"]);
    assert_eq!(fixture.delivery(), (true, json!("a")));
    fixture.run(OK, &["subscription", "pause", "billing"]);
    fixture.run(OK, &["subscription", "replay", "billing", "--from", "start", "--yes"]);
    let listed = fixture.run(OK, &["subscription", "list", "--json"]).objects().remove(0);
    assert_eq!((&listed["state"], &listed["lag"]), (&json!("paused"), &json!(1)));
    fixture.run(OK, &["subscription", "resume", "billing"]);
    assert_eq!(fixture.delivery(), (true, json!("a")));

    fixture.run(USAGE, &["subscription", "delete", "billing"]);
    fixture.run(OK, &["subscription", "delete", "billing", "--yes"]);
    assert_eq!(fixture.run(OK, &["subscription", "list", "--json"]).text(), "");
}

#[test]
fn a_blocked_subscription_is_explained_and_its_letter_is_sent_again() {
    let fixture = NodeWithEndpoint::new();
    fixture.endpoint.set(|_| closing(500));
    fixture.create(OK, &["--retries", "0", "--set", "retry.min_ms=50", "--set", "retry.max_ms=200"]);
    fixture.broker.ok(&["produce", "orders"], "a\n");
    let warns = || fixture.run(OK, &["cluster", "health"]).stderr.contains("subscription billing is blocked");
    wait::until("health names it", DEADLINE, warns);
    let partition = fixture.describe()["partitions"][0].take();
    assert!(
        partition["last_error"].to_string().contains("500") && partition["oldest_timestamp"].is_i64(),
        "{partition}"
    );

    let is_listed = || fixture.run(OK, &["dead-letter", "list", "billing"]).text().contains("keeps retrying");
    wait::until("it is listed without a topic", DEADLINE, is_listed);

    fixture.run(OK, &["subscription", "alter", "billing", "--dead-letter", "failed"]);
    let has_dead_letter = || fixture.run(OK, &["dead-letter", "list", "billing"]).text().contains("500");
    wait::until("the letter is written", DEADLINE, has_dead_letter);
    fixture.endpoint.set(|_| closing(200));
    fixture.run(OK, &["dead-letter", "resend", "billing"]);
    assert_eq!(fixture.delivery(), (false, json!("a")));
}

#[test]
fn an_export_has_no_secret_and_applying_it_changes_nothing() {
    let fixture = NodeWithEndpoint::new();
    let file = format!(
        r#"[topics.refunds]
[topics.failed]
[groups.workers.settings]
share.record.lock.duration.ms = "20s"
[subscriptions.billing]
topics = ["refunds", "orders"]
url = "{}"
headers.Authorization = {{ value_env = "TOKEN" }}
settings = {{ order = "None", timeout_ms = "5s", dead_letter = "failed", start = "earliest" }}
"#,
        fixture.url
    );
    for (wrong, why) in [
        (file.replace("5s", "5h"), "line 9: creating subscription billing"),
        (file.replace("lock.duration", "lock.duraton"), "did you mean"),
        (file.replace("\"orders\"", "\"ordes\""), "topic ordes does not exist: did you mean orders?"),
        (file.replace("[topics.failed]", ""), "topic failed does not exist: add it to the file"),
        (file.replace("value_env = \"TOKEN\"", ""), "needs value_env or value_file"),
    ] {
        let stderr = fixture.apply(ERROR, &wrong, &[]).stderr;
        assert!(stderr.contains("nothing was changed") && stderr.contains(why), "{stderr}");
    }
    fixture.apply(USAGE, &file.replace("{ value_env = \"TOKEN\" }", &format!("\"{TOKEN}\"")), &[]);
    fixture.apply(OK, &file, &[]);
    assert_eq!(fixture.apply(OK, &file, &[]).text(), "");

    fixture.run(OK, &["subscription", "alter", "billing", "--set", "filter.text= a "]);
    let exported = fixture.run(OK, &["export"]).text().to_owned();
    assert!(exported.contains("[groups.workers.settings]") && !exported.contains("whsec_"), "{exported}");
    assert_eq!(fixture.apply(OK, &exported, &["--prune", "topics,settings,subscriptions"]).text(), "");
    fixture.apply(ERROR, &exported.replace("/orders", "/other"), &[]);
    fixture.broker.ok(&["produce", "orders"], "just a test\n");
    assert_eq!(fixture.delivery(), (true, json!("just a test")));

    assert_eq!(fixture.apply(OK, "[subscriptions]", &["--prune", "subscriptions"]).text(), "- subscription billing\n");
}

#[test]
fn a_subscription_with_dead_letters_may_come_before_its_topic() {
    let fixture = NodeWithEndpoint::new();
    fixture.run(OK, &["topic", "delete", "orders", "--yes"]);
    fixture.create(OK, &["--dead-letter", "failed", "--start", "earliest"]);

    fixture.broker.ok(&["produce", "orders", "--create"], "a\n");
    assert_eq!(fixture.delivery(), (false, json!("a")));
}

/// The URL of a chat's webhook is its only credential. The log and the events had its path, and exports and backups all
/// of it.
#[test]
fn the_path_of_a_url_is_not_logged_and_a_secret_url_is_shown_nowhere() {
    let fixture = NodeWithEndpoint::new();
    fixture.create(OK, &["--header-env", "Authorization:TOKEN"]);
    let logged = || format!("{:?} {}", fixture.broker.process.log(), fixture.run(OK, &["cluster", "events"]).text());
    let origin = format!("url=http://{}", fixture.endpoint.address());
    wait::until("the change is logged", DEADLINE, || logged().contains(&origin));

    let file = tempfile::NamedTempFile::new().expect("a file");
    let path = file.path().to_str().expect("text");
    std::fs::write(path, &fixture.url).expect("writes");
    fixture.run(OK, &["subscription", "alter", "billing", "--url-file", path]);
    fixture.broker.ok(&["produce", "orders"], "a\n");
    assert_eq!(fixture.delivery(), (true, json!("a")), "the same URL keeps its headers");
    let refused = fixture.run(ERROR, &["subscription", "alter", "billing", "--url", &fixture.url]).stderr;
    assert!(refused.contains("its URL is secret"), "{refused}");

    let exported = fixture.run(OK, &["export"]).text().to_owned();
    let listed = fixture.run(OK, &["subscription", "list"]).text().to_owned();
    let shown = format!("{} {} {listed} {exported} {refused}", logged(), fixture.describe());
    assert!(!shown.contains(&fixture.url), "{shown}");
    assert_eq!(fixture.apply(OK, &exported, &["--prune", "settings"]).text(), "");

    // `run` checks that no output has this token.
    std::fs::write(path, format!("{}/t0ken", fixture.url)).expect("writes");
    let declared = |url: &str| format!("[subscriptions.billing]\ntopics = ['orders']\nurl = {url}\n");
    let secret = declared(&format!("{{ value_file = '{path}' }}"));
    assert!(
        fixture.apply(ERROR, &secret, &["--reset-passwords"]).stderr.contains("would remove headers.authorization")
    );
    fixture.apply(OK, &secret, &["--reset-passwords", "--prune", "settings"]);
    fixture.broker.ok(&["produce", "orders"], "b\n");
    assert_eq!(fixture.delivery(), (false, json!("b")));
    assert_eq!(fixture.endpoint.calls().pop().expect("a call").path, "/orders/t0ken");
    assert!(!logged().contains("t0ken"));

    fixture.apply(OK, &declared(&format!("'{}'", fixture.url)), &[]);
    assert_eq!(fixture.describe()["url"], json!(fixture.url));
    fixture.apply(OK, &secret, &[]);
    assert_eq!(fixture.describe()["url"], Value::Null);
}
