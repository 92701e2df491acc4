//! `highwater apply` and `highwater export`.

use std::time::Instant;

use highwater_tests::certificates::Certificates;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::command::{CommandOutput, DEADLINE, ERROR, NOT_FOUND, OK, USAGE, finish, spawn, spawn_with};
use highwater_tests::node::TestNode;
use serde_json::json;
use tempfile::TempDir;

const SHOP: &str = r#"# Die Größe ist egal.
[settings]
log.retention.ms = "3d"

[brokers.1.settings]
"message.max.bytes" = "2MiB"

[topics.orders]
partitions = 3
replicas = 1
settings.retention.ms = "7d"

[topics."shop.prices".settings]
cleanup.policy = ["compact", "delete"]
min.cleanable.dirty.ratio = 0.25

[users.billing]
password_env = "BILLING"

[users."Ann \"A\" Müller"]
password_file = "ann.txt"

[[acls]]
user = "billing"
allow = "consume"
on = ["topic:orders", "group:billing*"]

[[acls]]
user = "*"
deny = ["delete"]
on = "topic:*"
host = "10.0.0.7"

[quotas."user:billing"]
consume = "10MiB"
requests = 12.5
"#;
const SHOP_DIFFERENCE: &str = r#"+ user Ann "A" Müller
+ user billing
+ acl no user may delete topic:* from 10.0.0.7
+ acl billing may read topic:orders
+ acl billing may read group:billing*
+ quota user:billing
    consume: 10485760
    requests: 12.5
~ settings of all brokers
    log.retention.ms: (not set) -> 3d
~ broker 1
    message.max.bytes: (not set) -> 2MiB
+ topic orders
    partitions: 3
    replicas: 1
    retention.ms: 7d
+ topic shop.prices
    cleanup.policy: compact,delete
    min.cleanable.dirty.ratio: 0.25
"#;
const PASSWORDS: [&str; 2] = ["b1lling-secret", "ann-secret"];

/// A broker with ACLs, and a directory for files.
struct ApplyNode {
    broker: TestNode,
    dir: TempDir,
}

impl ApplyNode {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::write(dir.path().join("ann.txt"), format!("{}\r\n", PASSWORDS[1])).expect("writes");
        let broker = TestNode::start(&[
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("super.users", "User:ANONYMOUS"),
        ]);
        Self { broker, dir }
    }

    /// Applies a file. No output may have a password.
    fn apply(&self, content: impl AsRef<[u8]>, options: &[&str], code: i32) -> CommandOutput {
        let file = self.dir.path().join("shop.toml");
        std::fs::write(&file, content).expect("writes");
        let address = self.broker.process.kafka().to_string();
        let arguments = [&["apply", file.to_str().expect("text")], options].concat();
        let done = finish(spawn_with(&arguments, &[("HIGHWATER_BOOTSTRAP", &address), ("BILLING", PASSWORDS[0])]), b"");
        let all = format!("{}{}", done.text(), done.stderr);
        assert!(done.code == code && !PASSWORDS.iter().any(|password| all.contains(password)), "{}: {all}", done.code);
        done
    }

    fn export(&self) -> String {
        self.broker.ok(&["export"], "").text().to_owned()
    }
}

#[test]
fn a_dash_is_standard_input() {
    let broker = TestNode::start(&[]);
    assert_eq!(broker.ok(&["apply", "-", "--yes"], "\u{feff}[topics.orders]\r\n").text(), "+ topic orders\n");
    assert!(broker.run(&["apply", "-"], "\n[topcs.a]").stderr.contains("stdin, line 2: unknown key topcs"));
    assert!(
        broker.fails(USAGE, &["apply", "-", "--prune", "topics", "--yes"]).contains("stdin, line 1: the file is empty")
    );
}

/// The broker lists each value in one spelling, which must not make a file differ from it for ever.
#[test]
fn another_spelling_of_a_setting_is_no_difference() {
    let broker = TestNode::start(&[]);
    let file = "[topics.orders.settings]\ndelete.protection = 'True'\ncleanup.policy = 'compact, delete'\n";
    assert!(broker.ok(&["apply", "-", "--yes"], file).text().starts_with("+ topic orders"));
    assert_eq!(broker.ok(&["apply", "-"], file).text(), "");
}

#[test]
fn the_difference_is_shown_confirmed_and_made_once() {
    let shop = ApplyNode::new();
    let empty = shop.export();
    assert_eq!(shop.apply(SHOP, &["--dry-run"], OK).text(), SHOP_DIFFERENCE);
    assert!(shop.apply(SHOP, &[], USAGE).stderr.contains("add --yes to make 10 changes"));
    assert_eq!(shop.export(), empty);
    assert_eq!(shop.apply(SHOP, &["--yes"], OK).text(), SHOP_DIFFERENCE);
    assert_eq!(shop.apply(SHOP, &[], OK).text(), "");
    assert_eq!(shop.apply(SHOP, &["--reset-passwords", "--yes", "--json"], OK).objects().len(), 2);

    let changed = SHOP.replace("partitions = 3", "partitions = 4").replace("7d", "1d");
    let details = json!([{ "key": "partitions", "from": "3", "to": "4" }]);
    let grown = json!({ "action": "change", "kind": "topic", "name": "orders", "details": details, "dry_run": false });
    assert_eq!(shop.apply(&changed, &["--yes", "--json"], OK).objects()[1], grown);
    assert_eq!(shop.apply(&changed, &[], OK).text(), "");

    let (exported, all) = (shop.export(), ["--prune", "topics,settings,users,acls,quotas"]);
    assert_eq!(shop.apply(&exported, &all, OK).text(), "", "{exported}");
    let copy = ApplyNode::new();
    let with_passwords = exported.replace("# To create this user,", "password_env = 'BILLING' #");
    copy.apply(with_passwords, &["--yes"], OK);
    assert_eq!(copy.export(), exported);
}

#[test]
fn only_prune_deletes() {
    let shop = ApplyNode::new();
    shop.apply(SHOP, &["--yes"], OK);
    let less = "acls = []\n[settings]\n[topics.orders]\n[users.billing]\n[quotas.'user:billing']\nrequests = 12.5\n";
    assert_eq!(shop.apply(less, &[], OK).text(), "");
    assert!(shop.apply("", &[], USAGE).stderr.contains("the file is empty"));
    assert!(
        shop.apply("[users]", &["--prune", "topics", "--yes"], USAGE)
            .stderr
            .contains("write [topics] if you mean that")
    );
    let protect =
        |is_on: bool| shop.apply(format!("topics.'shop.prices'.settings.delete.protection = {is_on}"), &["--yes"], OK);
    protect(true);
    let protected = shop.apply(less, &["--prune", "topics", "--yes"], ERROR).stderr;
    assert!(protected.contains("nothing was changed") && protected.contains("delete.protection=true"), "{protected}");
    protect(false);
    assert_eq!(shop.apply(less, &["--prune", "topics", "--yes"], OK).text(), "- topic shop.prices\n");
    shop.apply(less, &["--prune", "settings,users,acls,quotas", "--yes"], OK);
    let left = "[settings]\n\n[brokers.1.settings]\n\"message.max.bytes\" = \"2097152\"\n\n\
                [topics.orders]\npartitions = 3\nreplicas = 1\n\n\
                [users.billing]\n# To create this user, add password_env or password_file.\n\n\
                [quotas.\"user:billing\"]\nrequests = 12.5\n";
    assert_eq!(shop.export(), left);
}

#[test]
fn mistakes_have_a_line_and_change_nothing() {
    let shop = ApplyNode::new();
    shop.broker.ok(&["topic", "create", "old", "-p", "3"], "");
    let before = shop.export();
    for (code, text, why) in [
        (USAGE, "[topic.a]", "line 2: unknown key topic in the file: did you mean topics?"),
        (USAGE, "[topics.a]\npartitons = 1", "line 3: unknown key partitons in a: did you mean partitions?"),
        (USAGE, "[topics.shop.orders]", "quotes for a name with a dot"),
        (USAGE, "[topics.a]\npartitions = 0", "line 3: partitions: must be an integer of at least 1"),
        (USAGE, "[topics.a]\nsettings.retention.ms = '7x'", "line 3: retention.ms: 7x is not a duration"),
        (USAGE, "[users.a]\npassword = 'ann-secret'", "line 3: password: keep it out of this file"),
        (USAGE, "[users.a]\npassword = ann-secret", "line 3: this is not TOML"),
        (USAGE, "[topics.a]\npartitions\u{a0}= 1", "a non-breaking space"),
        (USAGE, "[[acls]]\nuser = 'a'\nallow = 'produce'\non = 'group:g'", "line 4: allow: produce is no operation"),
        (USAGE, "[quotas.'user:a']\nproduse = 1", "line 3: unknown key produse in user:a: did you mean produce?"),
        (USAGE, "[[acls]]\nuser = []\ndeny = 'all'\non = 'cluster'", "line 3: user: the list is empty"),
        (USAGE, "[[acls]]\nuser = [['a', 'b']]\ndeny = 'all'\non = 'cluster'", "one name in quotes, not an array"),
        (USAGE, "[[acls]]\nuser = true\ndeny = 'all'\non = 'cluster'", "one name in quotes, not a boolean"),
        (USAGE, "[[acls]]\nuser = 'a,b'\ndeny = 'all'\non = 'cluster'", "line 3: user: \"a,b\" names no user"),
        (USAGE, "[[acls]]\nuser = 'user:a'\ndeny = 'all'\non = 'cluster'", "leave out user:"),
        (USAGE, "[[acls]]\nuser = 'a'\ndeny = 'all'\non = 'group:a,group:b'", "would be one resource"),
        (USAGE, "[[acls]]\nuser = 'a'\ndeny = 'all'\non = [['group:a', 'group:b']]", "line 5: on: write text"),
        (USAGE, "[[acls]]\nuser = 'a'\ndeny = 'all'\non = 'cluster'\nhost = []", "line 6: host: the list is empty"),
        (USAGE, "[[acls]]\nuser = 'a'\ndeny = 'all'\non = 'cluster'\nhost = 'db'", "line 6: host: no client can"),
        (USAGE, "[users.a]\npassword_env = ['A', 'B']", "line 3: password_env: write one name in quotes"),
        (USAGE, "[topics.a.settings.retention]", "line 2: retention: write a value"),
        (USAGE, "[brokers.1]\n[brokers.01]", "line 3: 01: this node is there twice"),
        (USAGE, "[quotas.'user:a,user:b']\nproduce = 1", "line 2: user:a,user:b is not a user"),
        (ERROR, "[topics.'a.b']\n[topics.a_b]", "line 3: topic a_b collides with topic a.b"),
        (ERROR, "[topics.old]\npartitions = 2", "line 3: topic old has 3 partitions, not 2"),
        (ERROR, "[topics.old]\nreplicas = 2", "line 3: topic old cannot have 2 replicas on 1 node"),
        (ERROR, "[topics.a]\nreplicas = 2", "line 2: creating topic a: INVALID_REPLICATION_FACTOR"),
        (
            ERROR,
            "[topics.a]\nsettings.retension.ms = 1",
            "line 3: unknown setting retension.ms: did you mean retention.ms?",
        ),
        (ERROR, "[topics.old.settings]\nflush.mode = 'never'", "line 3: changing settings of topic old"),
        (ERROR, "[settings]\nretention.ms = 1", "line 3: unknown setting retention.ms: did you mean log.retention.ms?"),
        (ERROR, "[settings]\nssl.key.password = 'ann-secret'", "line 3: ssl.key.password is secret"),
        (ERROR, "[settings]\nlog.dirs = '/tmp'", "line 3: changing settings of the cluster"),
        (ERROR, "[brokers.7.settings]", "line 2: node 7 is down or does not exist"),
        (ERROR, "[users.a]", "line 2: user a: a new user needs password_env or password_file"),
        (ERROR, "[users.a]\npassword_env = 'NOT_SET'", "the variable NOT_SET is not set"),
        (ERROR, "[users.a]\npassword_env = 'ann-secret'", "the variable that password_env names is not set"),
        (ERROR, "[quotas.'user:a']\nconnections = 1", "line 2: changing a quota"),
    ] {
        let done = shop.apply(format!("[topics.new]\n{text}\n"), &["--yes"], code);
        assert!(done.stderr.contains(why) && done.text().is_empty(), "{text}: {}", done.stderr);
    }
    assert_eq!(shop.export(), before);
    shop.broker.fails(NOT_FOUND, &["apply", "no-such-file.toml"]);
}

/// The list of users became the one user `ann,bob`.
#[test]
fn lists_of_users_and_hosts_mean_each_of_them() {
    let shop = ApplyNode::new();
    let file =
        "[[acls]]\nuser = ['ann', 'bob']\ndeny = 'consume'\non = 'topic:pay'\nhost = ['10.0.0.0/8', '0:0:0:0:0:0:0:1']";
    let expected = "+ acl ann may not read topic:pay from 10.0.0.0/8\n+ acl ann may not read topic:pay from ::1\n\
                    + acl bob may not read topic:pay from 10.0.0.0/8\n+ acl bob may not read topic:pay from ::1\n";
    assert_eq!(shop.apply(file, &["--yes"], OK).text(), expected);
    assert_eq!(shop.apply(shop.export(), &["--prune", "acls"], OK).text(), "");

    let why = |host| shop.broker.ok(&["acl", "why", "bob", "read", "topic:pay", "--host", host], "").text().to_owned();
    assert!(why("::ffff:10.1.2.3").contains("bob may not read topic:pay from 10.0.0.0/8"));
    assert!(why("11.0.0.1").contains("no ACL allows it"));
    shop.broker.ok(&["acl", "allow", "bob", "read", "topic:pay"], "");
    assert!(shop.broker.ok(&["acl", "why", "bob", "read", "topic:pay"], "").stderr.contains("add --host"));
    assert_eq!(shop.broker.ok(&["acl", "remove", "bob", "--host", "[0::1]", "--yes", "--json"], "").objects().len(), 1);
}

/// Each change had a request of its own, and was checked as if it were the only one.
#[test]
fn many_changes_are_checked_and_made_together() {
    let shop = ApplyNode::new();
    let topics = |count, lines: &str| (0..count).map(|n| format!("[topics.t{n}]\n{lines}\n")).collect::<String>();
    let too_many = shop.apply(topics(6, "partitions = 9000"), &["--yes"], ERROR).stderr;
    assert!(too_many.contains("nothing was changed") && too_many.contains("54000 replicas"), "{too_many}");

    let users: Vec<String> = (0..600).map(|n| format!("u{n}")).collect();
    let quotas: String = users.iter().map(|user| format!("quotas.'user:{user}'.produce = 1\n")).collect();
    let others = format!("acls = [{{ user = {users:?}, allow = 'read', on = 'topic:t0' }}]\n{quotas}");
    let changes =
        |file: &str, options: &[&str]| shop.apply(file, &[&["--yes", "--json"], options].concat(), OK).objects().len();
    assert_eq!(changes(&format!("{others}{}", topics(3, "")), &[]), 1203);
    let grown = format!("{others}{}", topics(4, "partitions = 2\nsettings.retention.ms = '1d'"));
    assert_eq!([changes(&grown, &[]), changes(&grown, &[])], [7, 0]);
    assert_eq!(changes("acls = []\n[topics]\n[quotas]", &["--prune", "topics,acls,quotas"]), 1204);
    assert_eq!(shop.export(), "[settings]\n");
}

#[test]
fn files_from_windows_mean_the_same() {
    let shop = ApplyNode::new();
    let windows = format!("\u{feff}{}", SHOP.replace('\n', "\r\n"));
    let utf16 = |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    let capitals = SHOP.replace("[topics", "[Topics").replace("partitions", "Partitions").replace("log.ret", "Log.Ret");
    for file in [
        windows.clone().into_bytes(),
        utf16(&windows, u16::to_le_bytes),
        utf16(&windows, u16::to_be_bytes),
        capitals.into(),
    ] {
        assert_eq!(shop.apply(file, &["--dry-run"], OK).text(), SHOP_DIFFERENCE);
    }
    assert!(shop.apply(utf16("[topics.a]", u16::to_le_bytes), &[], USAGE).stderr.contains("save it as UTF-8"));
}

#[test]
fn a_user_logs_in_with_the_password_and_does_not_prune_itself() {
    let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
    let (ca, node, password) = (certificates.text(""), certificates.text("127.0.0.1"), certificates.text("password"));
    let broker = TestNode::start(&[("tls.dir", &node)]);
    std::fs::write(&password, "\u{feff}s3cret\r\n").expect("writes");
    let file =
        format!("users.ops.password_file = '{password}'\nacls = [{{ user = 'ops', allow = 'all', on = 'cluster' }}]");
    broker.ok(&["apply", "/dev/stdin", "--yes", "--tls", &node], file);
    let url = format!("kafka+tls://ops:s3cret@{}", broker.process.kafka());
    let done = broker.run(&["apply", "/dev/stdin", "--yes", "--prune", "users", "--tls", &ca, "-b", &url], "[users]");
    assert!(done.code == ERROR && done.stderr.contains("would delete ops, who runs this command"), "{}", done.stderr);
}

#[test]
fn replicas_are_added_and_removed() {
    let cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    let run = |arguments: &[&str], input: &str| finish(spawn(arguments, &cluster.bootstrap()), input.as_bytes());
    cluster.wait_until_healthy(DEADLINE);
    let started = Instant::now();
    for (partitions, replicas) in [(2, 1), (3, 3), (3, 1)] {
        let file = format!("[topics.t]\npartitions = {partitions}\nreplicas = {replicas}\n");
        let done = run(&["apply", "/dev/stdin", "--yes"], &file);
        assert_eq!(done.code, OK, "{}", done.stderr);
        loop {
            let listed = run(&["partition", "list", "--topic", "t", "--json"], "").objects();
            let has = |list: &str| listed.iter().all(|one| one[list].as_array().map(Vec::len) == Some(replicas));
            if listed.len() == partitions && has("replicas") && has("isr") {
                break;
            }
            assert!(started.elapsed() < DEADLINE, "{file}: {listed:?}");
        }
        cluster.wait_until_healthy(DEADLINE);
    }
}

/// A template with an unset variable has written a file with only a space. The endpoint would get no header, or a secret
/// that nobody knows.
#[test]
fn a_blank_secret_or_header_is_rejected() {
    let shop = ApplyNode::new();
    shop.broker.ok(&["topic", "create", "t"], "");
    std::fs::write(shop.dir.path().join("blank.txt"), " \r\n").expect("writes");
    for line in ["secret_file = 'blank.txt'", "headers.authorization = { value_file = 'blank.txt' }"] {
        let file = format!("[subscriptions.s]\ntopics = 't'\nurl = 'http://127.0.0.1:1'\n{line}");
        assert!(shop.apply(file, &["--dry-run"], ERROR).stderr.contains("is empty"), "{line}");
    }
}
