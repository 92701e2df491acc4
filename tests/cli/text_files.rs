//! Files and arguments that were written for Kafka, or saved on Windows, from the broker's start to a login.

use std::path::Path;
use std::time::Duration;

use highwater_tests::command::{ERROR, OK, USAGE, finish, spawn_with};
use highwater_tests::node::TestNode;

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const PROVIDER: &str =
    "config.providers=file\nconfig.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n";

fn save(dir: &Path, name: &str, bytes: impl AsRef<[u8]>) -> String {
    let path = dir.join(name);
    std::fs::write(&path, bytes).expect("writes");
    path.display().to_string()
}

/// As `>` in PowerShell 5 writes it, and as Notepad saves "Unicode".
pub(crate) fn utf_16(text: &str) -> Vec<u8> {
    format!("\u{feff}{}", text.replace('\n', "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn latin_1(text: &str) -> Vec<u8> {
    text.chars().map(|letter| u8::try_from(letter).expect("in Latin-1")).collect()
}

/// An accent in a comment stopped the start, and the text of a placeholder became the password.
#[test]
fn a_password_comes_through_a_provider_in_any_encoding() {
    let dir = tempfile::tempdir().expect("a directory");
    let placeholder = format!("${{file:{}:bob}}", save(dir.path(), "secrets", utf_16("bob=grün\n")));
    let server = format!("# Größe\r{PROVIDER}sasl.jaas.config={PLAIN} \\\r  user_bob=\"{placeholder}\";\r");
    let variable = format!("HIGHWATER_CONFIG={}", save(dir.path(), "server.properties", latin_1(&server)));
    let settings = [("listeners", "SASL_PLAINTEXT://127.0.0.1:0"), ("sasl.enabled.mechanisms", "PLAIN")];
    let node = TestNode::builder().wrapper(&["env", &variable]).configured_listeners().start(&settings);
    let warning = node.process.wait_for_log("guessed the encoding", Duration::from_secs(60)).expect("a warning");
    assert!(warning.contains("server.properties") && warning.contains("windows-1252"), "{warning}");
    let address = node.process.kafka().to_string();
    let list = |more: &[&str]| finish(spawn_with(&[&["topic", "list"], more].concat(), &[]), b"");

    let client = format!(
        "metadata.broker.list={address}\nsecurity.protocol=SASL_PLAINTEXT\n{PROVIDER}\
         sasl.jaas.config={PLAIN} username = \"bob\" password = \"{placeholder}\"; // test\n"
    );
    let done = list(&["--command-config", &save(dir.path(), "client.properties", utf_16(&client))]);
    assert_eq!(done.code, OK, "{}", done.stderr);

    let done =
        list(&["--command-config", &save(dir.path(), "client.properties", latin_1(&format!("# Größe\n{client}")))]);
    assert!(done.code == OK && done.stderr.contains("was read as windows-1252"), "{}", done.stderr);

    let log_in = |password: Vec<u8>| {
        let file = save(dir.path(), "password", password);
        list(&["-b", &address, "--user", "bob", "--password-file", &file, "-X", "sasl.mechanism=PLAIN"])
    };
    assert_eq!(log_in(utf_16("grün\n")).code, OK);
    assert_ne!(log_in(placeholder.into()).code, OK);
    let rejected = log_in(latin_1("grün\r\n"));
    assert!(rejected.code == USAGE && rejected.stderr.contains("never guessed"), "{}", rejected.stderr);
}

#[test]
fn a_start_that_fails_names_the_cause_and_no_secret() {
    let dir = tempfile::tempdir().expect("a directory");
    let login = "listeners=SASL_PLAINTEXT://127.0.0.1:0\nsasl.enabled.mechanisms=PLAIN\nsasl.jaas.config=";
    for (name, text, reason) in [
        ("a.toml", "[security]\nadmin.password = s3cret\n".to_owned(), "line 2 is not TOML"),
        ("a.conf", "ssl.key.password=s3cret\n".to_owned(), "needs a name that ends in .properties"),
        ("a.properties", "ssl.key.password=s3cret\\user\n".to_owned(), "line 1: \\u needs four"),
        ("a.properties", format!("{login}{PLAIN} user_a=my s3cret;"), "option 2 of"),
        ("a.properties", format!("{login}{PLAIN} user_a=\"${{s3cret:a}}\";"), "config.providers lists no provider"),
        ("a.properties", "create.topic.policy.class.name=a.B".to_owned(), "a.B cannot be loaded"),
        ("a.properties", format!("{login}\nprincipal.builder.class=a.B"), "a.B cannot be loaded"),
        ("a.properties", "max.connections.per.ip.overrides=127.0.0.1".to_owned(), "list of IP_ADDRESS:COUNT"),
        ("a.properties", "listener.name.a.ssl.client.auht=required".to_owned(), "did you mean ssl.client.auth?"),
        ("a.toml", "tls.dir = 'tls'\nkafka.ssl.client.auth = 'required'".to_owned(), "where a password is enough"),
        ("a.properties", "listener.name.PLAINTEXT.ssl.client.auth=required".to_owned(), "no effect with capitals"),
        (
            "a.toml",
            "tls.dir = 'tls'\nkafka.listener.name.sasl_ssl.ssl.enabled.protocols = 'TLSv1.3'".to_owned(),
            "set ssl.enabled.protocols",
        ),
        ("a.properties", "#".repeat(5 << 20), "larger than the limit of 4 MiB"),
    ] {
        let data = dir.path().join("data").display().to_string();
        let serve = ["serve", "--http", "127.0.0.1:0", "--dir", &data, "--config", &save(dir.path(), name, text)];
        let ended = finish(spawn_with(&serve, &[]), b"");
        let said = ended.stderr;
        assert!(ended.code == ERROR && said.contains(reason) && !said.contains("s3cret"), "{said}");
    }
}

#[test]
fn client_properties_of_java_and_librdkafka_work() {
    let broker = TestNode::start(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    let text = "partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor\n\
                auto.offset.reset=smallest\nenable.auto.commit=False\nacks=ALL\nqueue.buffering.max.ms=0.5\n";
    let file = save(dir.path(), "client.properties", text);
    broker.ok(&["produce", "t", "--create", "--command-config", &file], "a\n");
    assert_eq!(broker.consumed(&["t", "-f", "%v", "--command-config", &file]), "a");
}

/// `user create --password-file` generated another password, and `6M` was six minutes.
#[test]
fn arguments_that_would_be_ignored_or_misread_are_rejected() {
    let broker = TestNode::start(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    let secret = save(dir.path(), "secret", "s3cret\n");
    let revoked = save(dir.path(), "client.properties", "ssl.crl.location=ca.crl\n");
    for (arguments, reason) in [
        (&["user", "create", "app", "--password-file", &secret][..], "--new-password-file"),
        (&["topics", "--user", "app", "--token-file", &secret], "either with --token-file"),
        (&["topics", "--tls-server-name", "broker"], "needs --tls"),
        (&["topics", "--command-config", &revoked], "ssl.crl.location is not supported"),
        (&["topics", "-X", "sasl.password=${env:s3cret}"], "config.providers lists no provider"),
        (&["topics", "-X", "sasl.password s3cret"], "is not KEY=VALUE"),
        (&["topic", "create", "t", "-c", "retention.ms=6M"], "months"),
    ] {
        let said = broker.fails(USAGE, arguments);
        assert!(said.contains(reason) && !said.contains("s3cret"), "{said}");
    }

    let help = finish(spawn_with(&["topics", "--help"], &[("HIGHWATER_BOOTSTRAP", "kafka://a:s3cret@b")]), b"");
    assert!(help.text().contains("HIGHWATER_BOOTSTRAP") && !help.text().contains("s3cret"), "{}", help.text());
}

/// `--group` joined the group that the file names, and moved its offsets.
#[test]
fn flags_win_over_the_file() {
    let broker = TestNode::start(&[("group.initial.rebalance.delay.ms", "0")]);
    let dir = tempfile::tempdir().expect("a directory");
    let file = save(dir.path(), "client.properties", "group.id=production\n");
    broker.ok(&["produce", "t", "--create"], "a\n");
    broker.ok(&["consume", "t", "-n", "1", "--group", "mine", "--command-config", &file], "");
    let groups = broker.ok(&["group", "list"], "");
    assert!(groups.text().contains("mine") && !groups.text().contains("production"), "{}", groups.text());
}

/// The second user got what was left of standard input.
#[test]
fn one_new_password_serves_several_users() {
    let broker = TestNode::start(&[]);
    broker.ok(&["user", "create", "a", "b", "--new-password-file", "-", "--mechanism", "SCRAM-SHA-256"], "secret\n");
    assert_eq!(broker.ok(&["user", "list", "--json"], "").objects().len(), 2);
}

/// An address with the limit 0 could connect.
#[test]
fn an_address_may_have_a_limit_of_its_own() {
    const LIMITS: &str = "max.connections.per.ip.overrides";
    let closed = TestNode::start(&[(LIMITS, "[::1]:5, 127.0.0.1:0")]);
    assert_ne!(closed.run(&["topics"], "").code, OK);

    let open = TestNode::start(&[("max.connections.per.ip", "0"), (LIMITS, "127.0.0.1:50")]);
    open.ok(&["topics"], "");
    let locked = open.run(&["cluster", "config", "--set", &format!("{LIMITS}=127.0.0.1:0")], "");
    assert!(locked.code != OK && locked.stderr.contains("from a loopback address"), "{}", locked.stderr);
}

/// The command connected anonymously and without TLS, and did not say so.
#[test]
fn properties_for_security_without_a_protocol_cause_a_warning() {
    let broker = TestNode::start(&[]);
    let login = format!("sasl.jaas.config={PLAIN} username=\"a\" password=\"s3cret\";");
    for (property, warning) in [
        ("sasl.username=a", "sasl.username has no effect"),
        (login.as_str(), "sasl.jaas.config has no effect"),
        ("ssl.ca.location=ca.crt", "connects without TLS"),
    ] {
        let said = broker.ok(&["topics", "-X", property], "").stderr;
        assert!(said.matches(warning).count() == 1 && !said.contains("s3cret"), "{said}");
    }
}

/// The benchmark measured `acks=all` without compression, whatever the properties said.
#[test]
fn bench_produce_honours_properties() {
    let broker = TestNode::start(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    let file = save(dir.path(), "client.properties", "acks=1\ncompression.type=lz4\n");
    let bench = ["bench", "produce", "--for", "100ms", "--batch-size", "2k", "--json", "--command-config", &file];
    for (more, acks, codec) in
        [(&["--acks", "all"][..], -1, "lz4"), (&["--codec", "gzip", "-X", "compression.type=zstd"], 1, "zstd")]
    {
        let report = broker.ok(&[&bench[..], more].concat(), "").objects().remove(0);
        assert_eq!((report["acks"].as_i64(), report["codec"].as_str()), (Some(acks), Some(codec)), "{report}");
    }
}

/// These were ignored, or selected nothing, without a word.
#[test]
fn options_without_effect_cause_a_warning() {
    let broker = TestNode::start(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    let tls = dir.path().to_str().expect("text");
    broker.ok(&["topic", "create", "t"], "");
    for (arguments, warning) in [
        (&["consume", "t", "-e", "-X", "auto.offset.reset=latest"][..], "use --offset end"),
        (&["group", "list", "--state", "nonsense"], "use one of Stable"),
        (&["group", "list", "--type", "nonsense"], "use one of classic"),
        (&["certificates", tls, "--client", "app", "--host", "broker.example"], "--host has no effect"),
        (&["certificates", tls, "--new-ca", "--host", "broker.example"], "--host has no effect"),
    ] {
        let said = broker.ok(arguments, "").stderr;
        assert!(said.contains(warning), "{arguments:?}: {said}");
    }
}
