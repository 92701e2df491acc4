//! Broker settings that change while the node runs, and `highwater cluster config --set`.

use std::net::IpAddr;
use std::time::Duration;

use highwater_core::config::table;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_configs_request::DescribeConfigsResource;
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::metadata_request::MetadataRequestTopic;
use highwater_protocol::message::{
    ConsumerGroupHeartbeatRequest, DescribeConfigsRequest, IncrementalAlterConfigsRequest, MetadataRequest,
};
use highwater_protocol::random::Random;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::node::TestNode;
use highwater_tests::spellings::{is_free_text, plain_values, respelled};
use highwater_tests::wait;
use highwater_tests::wire::Wire;

const WITHIN: Duration = Duration::from_secs(20);

struct ConfigurableNode {
    node: TestNode,
    wire: Wire,
}

impl ConfigurableNode {
    fn start(settings: &[(&str, &str)]) -> Self {
        let node = TestNode::start(settings);
        Self { wire: node.connect(), node }
    }

    /// Runs `cluster config`. Returns its exit status and everything that it printed.
    fn config(&self, arguments: &str) -> (i32, String) {
        let arguments: Vec<_> = ["cluster", "config"].into_iter().chain(arguments.split_whitespace()).collect();
        let output = self.node.run(&arguments, "");
        (output.code, output.all_text())
    }

    fn change(&self, arguments: &str) {
        let (status, text) = self.config(arguments);
        assert_eq!(status, 0, "{arguments}: {text}");
    }

    /// Sets a setting of a resource of node 1, as Kafka's tools do.
    fn alter(&mut self, resource_type: i8, name: &str, value: &str, validate_only: bool) -> (ErrorCode, String) {
        let configs =
            vec![AlterableConfig { name: name.to_owned(), config_operation: 0, value: Some(value.to_owned()) }];
        let resources = vec![AlterConfigsResource { resource_type, resource_name: "1".to_owned(), configs }];
        let response = self.wire.call(&IncrementalAlterConfigsRequest { resources, validate_only }, 1);
        let result = response.expect("answers").responses.remove(0);
        (ErrorCode::from_number(result.error_code), result.error_message.unwrap_or_default())
    }

    /// Returns the value that the node lists for a setting of its resource named 1.
    fn listed(&mut self, resource_type: i8, name: &str) -> Option<String> {
        let configuration_keys = Some(vec![name.to_owned()]);
        let resources =
            vec![DescribeConfigsResource { resource_type, resource_name: "1".to_owned(), configuration_keys }];
        let response = self.wire.call(&DescribeConfigsRequest { resources, ..Default::default() }, 4);
        response.expect("answers").results.remove(0).configs.remove(0).value
    }

    fn produce(&mut self, bytes: usize) -> ErrorCode {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.push(&Record::new(Some("key"), Some(&"x".repeat(bytes)), 1000));
        let answer = calls::produce(&mut self.wire, "t", 0, -1, batch.build().expect("a batch")).expect("answers");
        ErrorCode::from_number(answer.error_code)
    }

    /// Opens a connection from 127.0.0.`host`, if the node serves it.
    fn connect_from(&self, host: u8) -> Option<Wire> {
        let mut wire = Wire::connect_from(IpAddr::from([127, 0, 0, host]), self.node.process.kafka()).ok()?;
        calls::metadata(&mut wire, Some(&[])).ok().map(|_| wire)
    }

    fn metric(&self, name: &str) -> u64 {
        self.node.process.first_metric(name).expect("the metric")
    }
}

/// The limits were stored and shown, but the node kept those of its start.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn limits_of_connections_change_at_once() {
    let mut fixture = ConfigurableNode::start(&[]);
    fixture.change("--set max.connections.per.ip=2");
    let open = [2, 2, 2, 3].map(|host| fixture.connect_from(host));
    assert_eq!(open.each_ref().map(Option::is_some), [true, true, false, true]);
    assert_eq!(fixture.alter(4, "max.connections", "4", false).0, ErrorCode::None);
    wait::until("the command's connections are closed", WITHIN, || fixture.metric("highwater_connections ") == 4);
    assert!(fixture.connect_from(4).is_none());
    assert_eq!(fixture.alter(4, "max.connections", "2", false).0, ErrorCode::None);

    // The lowest limits survive a restart, and still let an operator in.
    fixture.node.stop();
    fixture.node.restart_with(&[]);
    fixture.wire = fixture.node.connect();
    assert!(fixture.connect_from(2).zip(fixture.connect_from(3)).is_none());
    fixture.wire.stream().shutdown(std::net::Shutdown::Both).expect("closes");
    wait::until("no client is connected", WITHIN, || fixture.metric("highwater_connections ") == 0);
    fixture.change("1 --unset max.connections --set max.connections.per.ip=100");
    assert!([2; 5].map(|host| fixture.connect_from(host)).iter().all(Option::is_some));
}

#[test]
fn defaults_of_topics_apply_to_existing_topics() {
    let mut fixture = ConfigurableNode::start(&[("log.retention.check.interval.ms", "20"), ("log.retention.ms", "-1")]);
    calls::create_topic(&mut fixture.wire, "t", 1, &[]).expect("answers").expect("creates");
    fixture.change("--set message.max.bytes=1KiB");
    assert_eq!(fixture.produce(2000), ErrorCode::MessageTooLarge);
    fixture.change("1 --set message.max.bytes=4KiB");
    assert_eq!(fixture.produce(2000), ErrorCode::None);
    fixture.change("1 --unset message.max.bytes");
    assert_eq!(fixture.produce(2000), ErrorCode::MessageTooLarge);
    fixture.change("--unset message.max.bytes --set log.segment.bytes=1MiB");
    (0..3).for_each(|_| assert_eq!(fixture.produce(700_000), ErrorCode::None));
    fixture.change("--set log.retention.bytes=1 --yes");
    wait::until("old records are deleted", WITHIN, || {
        calls::fetch(&mut fixture.wire, "t", 0, 0).expect("answers").error_code != 0
    });
}

/// The cleaner finished a pause, and a whole compaction, with the settings that they had begun with.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn the_cleaner_gets_new_settings_while_it_waits_and_while_it_works() {
    let slow = [("log.cleaner.backoff.ms", "3600000"), ("log.cleaner.io.max.bytes.per.second", "1")];
    let mut fixture = ConfigurableNode::start(&slow);
    let settings = [("cleanup.policy", "compact"), ("segment.bytes", "1048576")];
    calls::create_topic(&mut fixture.wire, "t", 1, &settings).expect("answers").expect("creates");
    (0..4).for_each(|_| assert_eq!(fixture.produce(700_000), ErrorCode::None));
    let task = |entry: std::io::Result<std::fs::DirEntry>| entry.expect("a thread").path();
    let mut threads =
        std::fs::read_dir(format!("/proc/{}/task", fixture.node.process.pid())).expect("it runs").map(task);
    let read = |thread: &std::path::Path, file| std::fs::read_to_string(thread.join(file)).unwrap_or_default();
    let cleaner = threads.find(|thread| read(thread, "comm") == "cleaner\n").expect("a cleaner");
    fixture.change("--set log.cleaner.backoff.ms=10");
    wait::until("the cleaner reads the log", WITHIN, || !read(&cleaner, "io").starts_with("rchar: 0\n"));
    assert_eq!(fixture.metric("highwater_compactions_total "), 0);
    fixture.change("--set log.cleaner.io.max.bytes.per.second=1e12");
    wait::until("the log is compacted", WITHIN, || fixture.metric("highwater_compactions_total ") > 0);
}

#[test]
fn groups_get_a_new_assignment_interval() {
    let settings = [("group.consumer.assignment.interval.ms", "15000"), ("offsets.topic.num.partitions", "1")];
    let mut fixture = ConfigurableNode::start(&settings);
    calls::create_topic(&mut fixture.wire, "t", 4, &[]).expect("answers").expect("creates");
    let find = highwater_protocol::message::FindCoordinatorRequest { key: "g".to_owned(), ..Default::default() };
    wait::until("the group has a coordinator", WITHIN, || {
        fixture.wire.call(&find, 3).expect("answers").error_code == 0
    });
    let join = |fixture: &mut ConfigurableNode, member: &str| {
        let request = ConsumerGroupHeartbeatRequest {
            group_id: "g".to_owned(),
            member_id: member.to_owned(),
            rebalance_timeout_ms: 60_000,
            subscribed_topic_names: Some(vec!["t".to_owned()]),
            topic_partitions: Some(Vec::new()),
            ..Default::default()
        };
        let mut epoch = None;
        wait::until("the member joins", WITHIN, || {
            let response = fixture.wire.call(&request, 1).expect("answers");
            epoch = (response.error_code == 0).then_some(response.member_epoch);
            epoch.is_some()
        });
        epoch
    };
    let first = join(&mut fixture, "a");
    assert_eq!(join(&mut fixture, "b"), first, "no new assignment yet");
    fixture.change("--set group.consumer.assignment.interval.ms=0");
    assert!(join(&mut fixture, "c") > first);
}

#[test]
fn the_level_of_the_log_changes_but_not_that_of_the_audit_log() {
    const LOGGERS: i8 = 8;
    let mut fixture = ConfigurableNode::start(&[]);
    let levels = |fixture: &mut ConfigurableNode| {
        let resource =
            DescribeConfigsResource { resource_type: LOGGERS, resource_name: "1".to_owned(), configuration_keys: None };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let configs = fixture.wire.call(&request, 4).expect("answers").results.remove(0).configs;
        configs
            .into_iter()
            .map(|one| format!("{}={}", one.name, one.value.expect("a level")))
            .collect::<Vec<_>>()
            .join(" ")
    };
    fixture.change("--set log.level=Off");
    calls::create_topic(&mut fixture.wire, "quiet", 1, &[]).expect("answers").expect("creates");
    let mut lines = std::iter::from_fn(|| fixture.node.process.wait_for_log("quiet", WITHIN));
    assert!(lines.next().expect("a line").contains("\"target\":\"audit\""));
    assert_eq!(fixture.alter(LOGGERS, "raft", "DEBUG", false).0, ErrorCode::None);
    assert_eq!(levels(&mut fixture), "root=OFF highwater=OFF highwater_node=OFF raft=DEBUG");
    fixture.change("--unset log.level");
    assert_eq!(levels(&mut fixture), "root=INFO highwater=INFO highwater_node=INFO raft=DEBUG");
    calls::create_topic(&mut fixture.wire, "loud", 1, &[]).expect("answers").expect("creates");
    let line = fixture.node.process.wait_for_log("\"level\":\"DEBUG\"", WITHIN).expect("a line");
    assert!(line.contains("\"target\":\"raft\""));
    assert!(fixture.node.process.wait_for_log("topics created", WITHIN).expect("a line").contains("loud"));
    assert_eq!(fixture.alter(LOGGERS, "audit", "OFF", false).0, ErrorCode::InvalidConfig);
}

#[test]
fn the_command_says_why_a_change_would_not_act() {
    let fixture = ConfigurableNode::start(&[]);
    for (arguments, status, text) in [
        ("--set max.conections=9", 2, "unknown node setting max.conections: did you mean max.connections?"),
        ("--unset retention.ms", 2, "did you mean log.retention.ms?"),
        ("--set log.retention.ms=1d --set num.partitions=3", 2, "num.partitions needs a restart: change it in"),
        ("--set push.allow=example.com:443", 2, "push.allow needs a restart"),
        ("--set broker.session.timeout.ms=1", 2, "broker.session.timeout.ms has no effect: the controller"),
        ("--set log.retention.ms=1d --set log.level=loud", 1, "LOUD is not a log level: write error, warn"),
        ("--set ssl.client.auth=none", 1, "ssl.client.auth cannot be changed while brokers run"),
        ("--set max.connections=0", 1, "max.connections must be at least 2"),
        ("--set follower.replication.throttled.rate=fast", 1, "Not a number"),
        ("--set follower.replication.throttled.rate=10MB", 2, "10MB is not a size: write a number and optionally KiB"),
        ("7 --set max.connections=9", 3, "node 7 does not exist"),
        ("--dry-run", 2, "--set"),
        ("--set log.retention.ms=1d --dry-run", 0, "could change the cluster"),
        ("--set num.io.threads=9", 0, "num.io.threads has no effect: the broker sizes threads"),
        ("1 --set max.connections=90 --json", 0, r#""brokers":[1]"#),
        ("--set max.connections=80", 0, "node 1 keeps its own value of max.connections; to remove it, run"),
    ] {
        let found = fixture.config(arguments);
        assert!(found.0 == status && found.1.contains(text), "{arguments}: {found:?}");
    }
    let (_, shown) = fixture.config("");
    assert!(shown.contains("max.connections") && !shown.contains("log.retention.ms"), "{shown}");
}

/// The reference page has its column for live settings from `is_live`.
#[test]
fn exactly_the_live_settings_can_be_changed() {
    let mut fixture = ConfigurableNode::start(&[]);
    let folder = tempfile::tempdir().expect("a folder");
    let bucket = format!("file://{}", folder.path().display());
    for setting in table::BROKER.iter().filter(|setting| setting.has_effect()) {
        let value = if setting.name == "remote.bucket" { &bucket } else { setting.default.unwrap_or("1") };
        let (code, message) = fixture.alter(4, setting.name, value, true);
        let is_live = code == ErrorCode::None || message.contains("is a setting of the whole cluster");
        assert_eq!(setting.is_live(), is_live, "{}: {message}", setting.name);
    }
}

/// A topic with `delivery.delay.enable=True` was listed with that text, and `produce --delay` took it for false.
#[test]
fn another_spelling_is_listed_as_the_plain_value_or_rejected_by_name() {
    let mut fixture = ConfigurableNode::start(&[("log.flush.mode", "os")]);
    fixture.node.create_topic("1", 1, &[]);
    let mut random = Random(1);
    let mut accepted = 0;
    for (kind, table) in [(2, &table::TOPIC), (4, &table::BROKER), (16, &table::CLIENT_METRICS), (32, &table::GROUP)] {
        // A request with a bucket makes the node connect to it.
        for setting in table.iter().filter(|setting| !["remote.bucket", "remote.region"].contains(&setting.name)) {
            let name = setting.name;
            // The default comes last, so that no value is left that conflicts with the next setting.
            let mut values = plain_values(setting);
            values.sort_by_key(|plain| setting.default == Some(plain));
            for plain in values {
                if fixture.alter(kind, name, plain, true).0 != ErrorCode::None {
                    continue;
                }
                for value in respelled(plain, &mut random) {
                    let (code, message) = fixture.alter(kind, name, &value, false);
                    if code != ErrorCode::None {
                        assert!(value.trim() != plain, "{name}={value:?}: {message}");
                        assert!(message.contains(name), "{name}={value:?}: {message}");
                        continue;
                    }
                    let listed = fixture.listed(kind, name).expect("a value");
                    let is_same = listed == plain || is_free_text(setting) && listed.eq_ignore_ascii_case(plain);
                    assert!(
                        is_same || listed.parse::<f64>().is_ok_and(|number| plain.parse() == Ok(number)),
                        "{name}={value:?}: {listed}"
                    );
                    accepted += 1;
                }
            }
        }
    }
    assert!(accepted > 200, "only {accepted} spellings were accepted");
}

/// The node compared these values with lower-case text: it deleted the topic, and created none.
#[test]
fn booleans_of_a_template_take_effect() {
    let mut fixture =
        ConfigurableNode::start(&[("delete.topic.enable", "False"), ("auto.create.topics.enable", "True")]);
    fixture.node.create_topic("orders", 1, &[("delivery.delay.enable", "True")]);
    assert_ne!(fixture.node.run(&["topic", "delete", "orders", "--yes"], "").code, 0);
    fixture.node.ok(&["produce", "orders", "--delay", "1m"], "later\n");

    let topics = Some(vec![MetadataRequestTopic { name: Some("wanted".to_owned()), ..Default::default() }]);
    let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
    fixture.wire.call(&request, 4).expect("answers");
    wait::until("the topic exists", WITHIN, || fixture.node.run(&["topic", "describe", "wanted"], "").code == 0);
    assert_eq!(fixture.listed(4, "delete.topic.enable").as_deref(), Some("false"));
}
