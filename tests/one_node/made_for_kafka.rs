//! Compatibility with Apache Kafka's images: environment variables, compose files, scripts and data directories.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use highwater_protocol::message::MetadataRequest;
use highwater_tests::command::{ERROR, finish, spawn_with};
use highwater_tests::network::Network;
use highwater_tests::node::TestNode;
use highwater_tests::programs::binary;
use highwater_tests::wait;
use tempfile::TempDir;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../broker/container/kafka.sh");
const CONTAINER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../broker/container");

#[test]
fn a_lone_broker_starts_with_the_variables_of_kafkas_images() {
    let variables = [
        "env",
        "KAFKA_BROKER_ID=1",
        "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181",
        "KAFKA_CREATE_TOPICS=orders:3:1, prices:1:1:compact",
        // Kubernetes sets these for a Service called highwater.
        "HIGHWATER_PORT=tcp://10.0.0.1:9092",
        "HIGHWATER_SERVICE_HOST=10.0.0.1",
    ];
    let node = TestNode::start_under(&variables, &[]);
    for line in ["Transitioning from RECOVERY to RUNNING", "[KafkaServer id=1] started (kafka.server.KafkaServer)"] {
        assert!(node.process.wait_for_log(line, Duration::from_secs(10)).is_some(), "tools wait for {line:?}");
    }
    let mut wire = node.connect();
    let request = MetadataRequest { topics: None, ..Default::default() };
    let topics = wire.call(&request, 12).expect("answers").topics;
    let found: Vec<_> = topics.iter().map(|topic| (topic.name.as_deref(), topic.partitions.len())).collect();
    assert_eq!(found, [(Some("orders"), 3), (Some("prices"), 1)]);
}

/// Each of these started a node that was not what somebody had asked for, or did not say what was wrong.
#[test]
fn a_start_that_cannot_be_meant_is_refused_with_the_reason() {
    let dir = tempfile::tempdir().expect("a directory");
    let (file, kafkas, fresh) = (dir.path().join("file"), dir.path().join("kafkas"), dir.path().join("fresh"));
    std::fs::write(&file, "").expect("writes");
    std::fs::create_dir(&kafkas).expect("creates");
    std::fs::write(kafkas.join("meta.properties"), "version=1\n").expect("writes");
    let is_a_file = format!("{} is not a directory", file.display());
    for (variable, data, reason) in [
        (
            "HIGHWATER_NODE_ID=2",
            &fresh,
            "unknown environment variable HIGHWATER_NODE_ID; did you mean HIGHWATER_NODE__ID?",
        ),
        ("HIGHWATER_LOG__LEVEL=warning", &fresh, "did you mean warn?"),
        ("HIGHWATER_LOG__FORMAT=jsn", &fresh, "log.format: String must be one of: text, json"),
        ("KAFKA_BROKER_ID=2", &fresh, "KAFKA_BROKER_ID=2 belongs to a cluster of several nodes"),
        (
            "KAFKA_RSM_CONFIG_ENCRYPTION_ENABLED=true KAFKA_REMOTE_BUCKET=file:///bucket",
            &fresh,
            "does not encrypt objects",
        ),
        ("KAFKA_HEAP_OPTS=-Xmx1g", &kafkas, "has data of Apache Kafka in it"),
        ("KAFKA_HEAP_OPTS=-Xmx1g", &file, &is_a_file),
    ] {
        let variables: Vec<_> = variable.split(' ').map(|pair| pair.split_once('=').expect("NAME=VALUE")).collect();
        let serve = ["serve", "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dir", data.to_str().expect("text")];
        let ended = finish(spawn_with(&serve, &variables), b"");
        let said = ended.stderr;
        assert_eq!(ended.code, ERROR, "{variable}: {said}");
        assert!(said.contains(reason), "{variable}: {said}");
        assert!(!fresh.exists(), "{variable}: nothing is written");
    }
}

/// Kafka's scripts as the image has them, beside a broker.
struct KafkaScripts {
    node: TestNode,
    /// Holds the links to the scripts, their input and the secrets.
    dir: TempDir,
    server: String,
    /// How to get into the broker's network, if it has one.
    enter: Vec<String>,
}

impl KafkaScripts {
    fn start() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let node = TestNode::start(&[]);
        let server = node.bootstrap();
        Self { node, dir, server, enter: Vec::new() }
    }

    fn run(&self, tool: &str, arguments: &[&str], input: &str) -> Output {
        let link = self.dir.path().join(tool);
        if !link.exists() {
            symlink(Path::new(SCRIPT), &link).expect("links");
        }
        let programs: PathBuf = binary().parent().expect("a folder").into();
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").expect("a path"));
        let text = self.dir.path().join("input");
        std::fs::write(&text, input).expect("writes");
        let mut command = Command::new("env");
        command.args(&self.enter).arg("sh").arg(link).args(["--bootstrap-server", &self.server]).args(arguments);
        command.env("PATH", path).stdin(Stdio::from(std::fs::File::open(text).expect("opens")));
        command.output().expect("runs")
    }

    /// What a script prints that must work.
    fn ok(&self, tool: &str, arguments: &[&str], input: &str) -> String {
        let done = self.run(tool, arguments, input);
        let said = String::from_utf8(done.stderr).expect("text");
        assert!(done.status.success(), "{tool} {arguments:?} says {said}; the log: {:#?}", self.node.process.log());
        String::from_utf8(done.stdout).expect("text")
    }
}

#[test]
fn scripts_take_the_options_of_kafkas() {
    let scripts = KafkaScripts::start();
    let create = ["--create", "--topic", "orders", "--partitions", "2", "--replication-factor", "1"];
    scripts.ok("kafka-topics.sh", &create, "");
    let lists = "cleanup.policy=[compact,delete],retention.ms=1000000";
    let alter = ["--alter", "--entity-type", "topics", "--entity-name", "orders", "--add-config", lists];
    scripts.ok("kafka-configs.sh", &alter, "");
    let described = scripts.ok("kafka-topics.sh", &["--describe", "--topic", "orders"], "");
    let first = described.lines().next().expect("a line");
    assert!(first.starts_with("Topic: orders\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: "), "{first}");
    assert!(first.contains("cleanup.policy=compact,delete") && first.contains("retention.ms=1000000"), "{first}");
    assert_eq!(described.lines().filter(|line| line.contains("Leader: 1\tReplicas: 1\tIsr: 1")).count(), 2);
    let missing = scripts.ok("kafka-topics.sh", &["--describe", "--under-replicated-partitions"], "");
    assert!(!missing.contains("orders"), "{missing}");
    assert_eq!(scripts.ok("kafka-topics.sh", &["--list", "--exclude-internal"], ""), "orders\n");
    let reset = ["--reset-offsets", "--group", "g", "--topic", "orders:0", "--to-earliest", "--execute"];
    scripts.ok("kafka-consumer-groups.sh", &reset, "");
    let all = ["--reset-offsets", "--group", "g", "--all-topics", "--to-latest", "--execute"];
    scripts.ok("kafka-consumer-groups.sh", &all, "");
    assert_eq!(scripts.ok("kafka-consumer-groups.sh", &["--list"], ""), "g\n");
    scripts.ok("kafka-configs.sh", &["--describe", "--entity-type", "brokers", "--entity-name", "1"], "");
    let unknown = scripts.run("kafka-cluster.sh", &["unregister", "--id", "9"], "");
    let message = String::from_utf8_lossy(&unknown.stderr);
    assert!(!unknown.status.success() && message.contains("unregistering broker 9"), "{message}");
    let absent = scripts.run("kafka-topics.sh", &["--describe", "--topic", "none"], "");
    assert_eq!(absent.status.code(), Some(1));
}

/// `--timeout-ms` was the time of the whole dump: what came later was missing, and the status was 0.
#[test]
fn a_console_consumer_ends_once_nothing_has_come_for_a_while() {
    let scripts = KafkaScripts::start();
    let keyed = ["--topic", "lines", "--property", "parse.key=true", "--property", "key.separator=:"];
    scripts.ok("kafka-console-producer", &keyed, "a:1\nb:2\n");
    let read = ["--topic", "lines", "--from-beginning", "--timeout-ms", "300", "--property", "print.key=true"];
    let offsets = ["--property", "print.offset=true"];
    let read = [&read[..], &offsets].concat();
    // On a busy host, the timeout may pass before the first record arrives.
    let printed = wait::until_some("the consumer prints records", Duration::from_secs(60), || {
        let printed = scripts.ok("kafka-console-consumer", &read, "");
        (!printed.is_empty()).then_some(printed)
    });
    assert_eq!(printed, "Offset:0\ta\t1\nOffset:1\tb\t2\n");
    assert_eq!(scripts.ok("kafka-get-offsets.sh", &["--topic", "lines"], ""), "lines:0:2\n");
}

/// Runs a command with copies of files where a container would have them. Only this command sees them.
const WITH_VOLUMES: &str = r#"
set -e
layer=$1 volumes=$2
shift 2
mount -t tmpfs tmpfs "$layer"
for top in etc opt; do
  mkdir "$layer/$top" "$layer/$top.work"
  mount -t overlay -o "lowerdir=/$top,upperdir=$layer/$top,workdir=$layer/$top.work" overlay "/$top"
done
for volume in $volumes; do
  mkdir -p "$(dirname "${volume#*:}")"
  cp -r "${volume%%:*}" "${volume#*:}"
done
exec "$@"
"#;

/// Returns the items below a key of a compose file, each as `NAME=VALUE` or as it is. A longer item continues on deeper lines.
fn items(compose: &str, key: &str) -> Vec<String> {
    let depth = |line: &str| line.len() - line.trim_start().len();
    let mut lines = compose.lines().skip_while(|line| line.trim() != key);
    let above = lines.next().map(depth).expect("the key is there");
    let mut items: Vec<String> = Vec::new();
    let mut first = None;
    for line in lines.take_while(|line| depth(line) > above) {
        if depth(line) > *first.get_or_insert(depth(line)) {
            items.last_mut().expect("an item").push_str(&format!(" {}", line.trim()));
            continue;
        }
        let text = line.trim().trim_start_matches("- ");
        let (name, value) = text.split_once(": ").unwrap_or((text, ""));
        let value = value.trim_matches('"').trim_start_matches(">-");
        items.push(if text.contains(": ") { format!("{name}={value}") } else { text.to_owned() });
    }
    items
}

impl KafkaScripts {
    /// Starts a broker with the variables and volumes of a compose file, in a network of its own.
    fn start_composed(file: &str, network: &Network) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let compose = std::fs::read_to_string(format!("{CONTAINER}/kafka/{file}")).expect("a compose file");
        let secrets = Command::new(format!("{CONTAINER}/kafka/secrets")).arg(dir.path().join("secrets")).status();
        assert!(secrets.expect("bash runs").success());
        std::fs::create_dir(dir.path().join("layer")).expect("creates");
        let here = |volume: String| {
            let (from, to) = volume.split_once(':').expect("FILE:PATH");
            format!("{}:{}", dir.path().join(from).display(), to.trim_end_matches(":ro"))
        };
        let volumes: Vec<String> = items(&compose, "volumes:").into_iter().map(here).collect();
        let enter = network.enter(0).to_vec();
        let mut wrapper = enter.clone();
        wrapper.extend(["unshare", "--mount", "sh", "-c", WITH_VOLUMES, "sh"].map(str::to_owned));
        wrapper.extend([dir.path().join("layer").display().to_string(), volumes.join(" "), "env".to_owned()]);
        wrapper.push(format!("HIGHWATER_CONFIG={CONTAINER}/highwater.toml"));
        wrapper.extend(items(&compose, "environment:"));
        let wrapper: Vec<&str> = wrapper.iter().map(String::as_str).collect();
        let node = TestNode::builder().wrapper(&wrapper).configured_listeners().start(&[]);
        Self { node, dir, server: "localhost:9093".to_owned(), enter }
    }

    /// Returns the file with the properties of a user.
    fn login(&self, user: &str) -> String {
        self.dir.path().join(format!("secrets/{user}.properties")).display().to_string()
    }
}

/// Each of these files is written for another image, and only its `image:` changes.
#[test]
#[ignore = "needs root"]
fn compose_files_with_tls_and_passwords_need_no_change() {
    let network = Network::new(1);
    for (file, user) in
        [("secure-apache.yaml", "orders"), ("secure-bitnami.yaml", "orders"), ("secure-confluent.yaml", "admin")]
    {
        let scripts = KafkaScripts::start_composed(file, &network);
        let login = scripts.login(user);
        scripts.ok("kafka-topics.sh", &["--command-config", &login, "--create", "--topic", "lines"], "");
        scripts.ok("kafka-console-producer", &["--producer.config", &login, "--topic", "lines"], "hello\n");
        let read = ["--consumer.config", &login, "--topic", "lines", "--from-beginning", "--max-messages", "1"];
        assert_eq!(scripts.ok("kafka-console-consumer", &read, ""), "hello\n", "{file}");
        let refused = scripts.run("kafka-topics.sh", &["--command-config", &scripts.login("stranger"), "--list"], "");
        assert!(!refused.status.success(), "{file}: {refused:?}");
    }
}
