//! `highwater user` and `highwater acl`.

use std::path::PathBuf;

use highwater_tests::certificates::Certificates;
use highwater_tests::command::{CommandOutput, ERROR, NOT_FOUND, OK, USAGE, finish, spawn, spawn_with};
use highwater_tests::loopback::unused_address;
use highwater_tests::node::TestNode;
use serde_json::json;

/// ACLs decide, and clients without a login may do everything.
pub(crate) const WITH_ACLS: &[(&str, &str)] = &[
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("super.users", "User:ANONYMOUS"),
];

#[test]
fn users_are_created_with_a_password_that_is_shown_once() {
    let broker = TestNode::start(&[]);
    let created = broker.ok(&["user", "create", "orders"], "");
    assert_eq!(created.text().trim().len(), 32, "{}", created.text());
    let stderr = broker.fails(ERROR, &["user", "create", "orders"]);
    assert!(stderr.contains("highwater user password orders"), "{stderr}");
    let shown = broker.ok(&["user", "create", "a\"b", "--show", "java"], "");
    for part in ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512", r#"username="a\\"b" password=""#] {
        assert!(shown.text().contains(part), "{part} is missing in {}", shown.text());
    }
    let both_forms = broker.ok(&["user", "create", "ann", "--show", "librdkafka", "--json"], "").objects().remove(0);
    assert!(both_forms["settings"].as_str().is_some_and(|text| text.contains("sasl.username=ann")), "{both_forms}");
    broker.ok(&["user", "delete", "ann", "--yes"], "");
    let only = ["user", "create", "billing", "--mechanism", "scram-sha-256", "--new-password-file", "-", "--json"];
    let object = broker.ok(&only, "secret\n").objects().remove(0);
    assert_eq!(object, json!({ "user": "billing", "result": "created" }), "a given password is not shown");
    let listed = broker.ok(&["user", "list", "--json"], "").objects();
    let both = ["SCRAM-SHA-256", "SCRAM-SHA-512"];
    assert_eq!(listed[1], json!({ "user": "billing", "mechanisms": &both[..1] }));
    assert_eq!(listed[2], json!({ "user": "orders", "mechanisms": both }));

    let changed = broker.ok(&["user", "password", "orders", "--disconnect", "--show", "librdkafka"], "");
    assert!(changed.text().contains("sasl.username=orders\nsasl.password="), "{}", changed.text());
    broker.fails(NOT_FOUND, &["user", "password", "nobody"]);
    broker.fails(USAGE, &["user", "delete", "orders"]);
    broker.ok(&["user", "delete", "orders", "billing", "--yes"], "");
    assert_eq!(broker.ok(&["user", "list", "--json"], "").objects().len(), 1);
    broker.fails(NOT_FOUND, &["user", "delete", "orders", "--yes"]);
}

/// In a pod, the settings had 127.0.0.1, which no other pod can use.
#[test]
fn shown_settings_have_an_address_that_other_hosts_can_use() {
    let kafka = unused_address();
    let port = kafka.port();
    // The resolver takes 127.1 and 127.0.1 for 127.0.0.1. To the command, they are names of other hosts.
    let advertised = format!("127.1:{port}");
    let _node = TestNode::builder().address(kafka).start(&[("node.advertise", &advertised)]);

    for (given, shown) in [("127.0.0.1", "127.1"), ("localhost", "127.1"), ("127.0.1", "127.0.1")] {
        let done = finish(spawn(&["user", "create", given, "--show", "java"], &format!("{given}:{port}")), b"");
        assert!(done.text().starts_with(&format!("bootstrap.servers={shown}:{port}\n")), "{given}: {}", done.stderr);
    }
}

#[test]
fn acls_are_written_in_words() {
    let broker = TestNode::start(WITH_ACLS);
    broker.ok(&["acl", "allow", "billing", "consume", "topic:orders", "group:billing"], "");
    broker.ok(&["acl", "allow", "CN=shop", "read,write", "topic:ord*", "--host", "10.0.0.7"], "");
    broker.ok(&["acl", "deny", "*", "delete", "topic:*", "--json"], "");
    let listed = broker.ok(&["acl", "list"], "");
    let rows: Vec<String> =
        listed.text().lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    let expected = [
        "PERMISSION USER OPERATION RESOURCE HOST",
        "deny * delete topic:* *",
        "allow CN=shop read topic:ord* 10.0.0.7",
        "allow CN=shop write topic:ord* 10.0.0.7",
        "allow billing read topic:orders *",
        "allow billing read group:billing *",
    ];
    assert_eq!(rows, expected);
    assert_eq!(broker.ok(&["acl", "list", "topic:orders", "--json"], "").objects().len(), 4);
    // The DENY for all users is one of them.
    assert_eq!(broker.ok(&["acl", "list", "--of", "billing", "--json"], "").objects().len(), 3);

    let why = |arguments: &[&str]| broker.ok(&[&["acl", "why"], arguments].concat(), "").text().to_owned();
    assert_eq!(why(&["billing", "describe", "topic:orders"]), "allowed: billing may read topic:orders\n");
    let denied = why(&["billing", "write", "topic:orders"]);
    assert!(denied.contains("no ACL allows it. `highwater acl allow billing write topic:orders`"), "{denied}");
    let denied = why(&["billing", "delete", "topic:orders"]);
    let advice = "no user may delete topic:*. `highwater acl remove '*' delete 'topic:*' --permission deny`";
    assert!(denied.contains(advice), "{denied}");
    let allowed = broker.ok(&["acl", "allow", "billing", "delete", "topic:orders"], "");
    assert!(allowed.stderr.contains(&format!("still denied: {advice}")), "{}", allowed.stderr);
    broker.ok(&["acl", "remove", "billing", "delete", "topic:orders", "--yes"], "");
    assert!(why(&["CN=shop", "write", "topic:ordinary"]).starts_with("denied"));
    assert!(why(&["CN=shop", "write", "topic:ordinary", "--host", "10.0.0.7"]).starts_with("allowed"));

    broker.fails(USAGE, &["acl", "remove", "billing"]);
    broker.ok(&["acl", "remove", "billing", "consume", "topic:orders", "--yes"], "");
    broker.fails(NOT_FOUND, &["acl", "remove", "billing", "consume", "topic:orders", "--yes"]);
    broker.ok(&["acl", "remove", "CN=shop", "--yes"], "");
    assert_eq!(broker.ok(&["acl", "list", "--json"], "").objects().len(), 2);
}

/// `acl why` said "denied", and advised an ACL that would have locked out all other users.
#[test]
fn a_resource_without_acls_may_be_open_to_all() {
    let broker = TestNode::start(&[WITH_ACLS, &[("allow.everyone.if.no.acl.found", "true")]].concat());
    let why = || broker.ok(&["acl", "why", "app", "write", "topic:t"], "").text().to_owned();
    assert_eq!(why(), "allowed: no ACL names it, and allow.everyone.if.no.acl.found is true\n");

    broker.ok(&["acl", "allow", "billing", "read", "topic:t"], "");
    assert!(why().starts_with("denied"));
}

#[test]
fn wrong_words_are_explained() {
    let broker = TestNode::start(&[]);
    for (arguments, why) in [
        (["billing", "produce", "group:billing"], "produce is no operation on a group: use consume, read"),
        (["billing", "frobnicate", "topic:a"], "frobnicate is no operation on a topic: use produce, consume"),
        (["billing", "", "topic:a"], "name an operation"),
        (["", "read", "topic:a"], "a value is required"),
        (["billing", "read", "orders"], "write topic:NAME"),
        (["billing", "read", "topic:a,b"], "a,b names no topic"),
    ] {
        let stderr = broker.fails(USAGE, &[&["acl", "allow"], &arguments[..]].concat());
        assert!(stderr.contains(why), "{arguments:?}: {stderr}");
    }
    let stderr = broker.fails(ERROR, &["acl", "list"]);
    assert!(stderr.contains("No Authorizer is configured"), "{stderr}");
}

/// A broker with TLS, logins and ACLs, and files that people write.
struct SecuredBroker {
    broker: TestNode,
    certificates: Certificates,
}

impl SecuredBroker {
    /// Starts a broker with a topic `t`.
    fn new() -> Self {
        let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
        let broker = TestNode::start(&[("tls.dir", &certificates.text("127.0.0.1"))]);
        let secured = Self { broker, certificates };
        secured.operate(&["topic", "create", "t"], "");
        secured
    }

    /// Runs a command with these variables, and no other that says how to connect.
    fn run(&self, variables: &[(&str, &str)], arguments: &[&str], input: &str) -> CommandOutput {
        let address = self.broker.process.kafka().to_string();
        let bootstrap = [("HIGHWATER_BOOTSTRAP", address.as_str())];
        let is_url = variables.iter().any(|(name, _)| *name == "HIGHWATER_URL");
        let all = [if is_url { &[][..] } else { &bootstrap }, variables].concat();
        finish(spawn_with(arguments, &all), input.as_bytes())
    }

    /// Runs a command as an administrator.
    fn operate(&self, arguments: &[&str], input: &str) -> String {
        let done = self.run(&[("HIGHWATER_TLS", &self.certificates.text("127.0.0.1"))], arguments, input);
        assert_eq!(done.code, OK, "{arguments:?} says {}", done.stderr);
        done.text().to_owned()
    }

    /// Writes a file, and returns its path.
    fn file(&self, name: &str, text: &str) -> String {
        let path: PathBuf = self.certificates.path(name);
        std::fs::write(&path, text).expect("writes");
        path.to_str().expect("a path of letters").to_owned()
    }
}

#[test]
fn each_error_on_the_way_to_a_secured_broker_names_the_next_step() {
    let secured = SecuredBroker::new();
    let fails = |code: i32, variables: &[(&str, &str)], arguments: &[&str], why: &str| {
        let done = secured.run(variables, arguments, "v\n");
        assert!(done.code == code && done.stderr.contains(why), "{arguments:?}: {} {}", done.code, done.stderr);
    };
    // The directory has only the CA.
    let (tls, produce) = (secured.certificates.text(""), ["produce", "t"]);
    let with_tls = ("HIGHWATER_TLS", tls.as_str());
    fails(ERROR, &[], &produce, "it speaks TLS: add --tls");
    fails(ERROR, &[with_tls], &produce, "wants a login (SCRAM-SHA-512, SCRAM-SHA-256, PLAIN): name a user");
    secured.operate(&["user", "create", "Ann M\u{fc}ller", "--new-password-file", "-"], "p@ss: w%rd\n");
    let user = ("HIGHWATER_USER", "Ann M\u{fc}ller");
    let (wrong, empty) = (secured.file("wrong", "secret"), secured.file("empty", "\u{feff}\r\n"));
    fails(ERROR, &[with_tls, user], &["produce", "t", "--password-file", &wrong], "wrong user or password");
    fails(USAGE, &[with_tls, user], &["produce", "t", "--password-file", &empty], "empty is empty");
    fails(NOT_FOUND, &[with_tls, user], &["produce", "t", "--password-file", "nowhere"], "cannot read nowhere");
    let right = secured.file("right", "\u{feff}p@ss: w%rd\r\n");
    let produce = ["produce", "t", "--password-file", &right];
    fails(ERROR, &[with_tls, user], &produce, "`highwater acl allow 'Ann M\u{fc}ller' produce topic:t`");
    fails(ERROR, &[with_tls, user], &produce, "`highwater acl why 'Ann M\u{fc}ller' produce topic:t` shows whether");
    secured.operate(&["acl", "allow", "Ann M\u{fc}ller", "produce", "topic:t"], "");
    let done = secured.run(&[with_tls, user], &produce, "v\n");
    assert_eq!(done.code, OK, "{}", done.stderr);
    secured.operate(&["acl", "allow", "Ann M\u{fc}ller", "consume", "group:g"], "");
    let reset = ["group", "reset", "g", "-t", "t", "--to", "start", "--yes", "--password-file", &right];
    fails(ERROR, &[with_tls, user], &reset, "`highwater acl allow 'Ann M\u{fc}ller' consume topic:t`");

    let address = secured.broker.process.kafka();
    let url = format!("kafka+tls://Ann%20M%C3%BCller:p@ss: w%25rd@{address}");
    let done = secured.run(&[("HIGHWATER_URL", &url), with_tls], &["produce", "t"], "v\n");
    assert_eq!(done.code, OK, "{}", done.stderr);
    fails(USAGE, &[("HIGHWATER_URL", &url.replace("w%25", "w%")), with_tls], &["produce", "t"], "with %25 for %");
    let slip = secured.run(
        &[("HIGHWATER_TLS", &secured.certificates.text("127.0.0.1"))],
        &["acl", "why", "ann muller", "read", "topic:t"],
        "",
    );
    assert!(slip.stderr.contains("did you mean Ann M\u{fc}ller?"), "{}", slip.stderr);
}

#[test]
fn settings_that_are_shown_work_in_a_file() {
    let secured = SecuredBroker::new();
    for (client, user) in [("java", "M\u{fc}ller \"x\\"), ("librdkafka", "billing")] {
        let settings = secured.operate(&["user", "create", user, "--show", client], "");
        secured.operate(&["acl", "allow", user, "produce", "topic:t"], "");
        // As an editor on Windows saves it.
        let text = format!("\u{feff}# {client}\n{settings}").replace('\n', "\r\n");
        let file = secured.file(client, &text);
        for flag in ["--config", "--command-config"] {
            let done = secured.run(&[], &["produce", "t", flag, &file], "v\n");
            assert_eq!(done.code, OK, "{client}: {}", done.stderr);
        }
        let misspelt = secured.file("misspelt", &text.replace("security.protocol", "Securty.protocol"));
        let done = secured.run(&[], &["topics", "--config", &misspelt], "");
        assert!(done.code == USAGE && done.stderr.contains("did you mean security.protocol?"), "{}", done.stderr);
    }
    let settings = secured.operate(&["user", "password", "billing", "--show", "librdkafka"], "");
    let options: Vec<&str> = settings.lines().flat_map(|line| ["-X", line]).collect();
    let done = secured.run(&[], &[&["produce", "t"], &options[..]].concat(), "v\n");
    assert_eq!(done.code, OK, "{}", done.stderr);
}

/// Through a forgotten one, everybody could still do everything.
#[test]
fn health_names_a_broker_that_rejects_no_client() {
    let broker = TestNode::start(&[("security.enforce", "false")]);
    let health = broker.ok(&["cluster", "health", "--json"], "").objects().remove(0);
    let warning = "node 1 accepts every client, because it has security.enforce=false";
    assert_eq!(health, json!({ "is_healthy": true, "troubles": [], "warnings": [warning], "disks": health["disks"] }));
}
