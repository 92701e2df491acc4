//! `highwater apply` with the files of several teams.

use std::path::Path;

use highwater_tests::command::{CommandOutput, DRIFT, ERROR, OK, USAGE};
use highwater_tests::endpoint::{Endpoint, Reply};
use highwater_tests::node::TestNode;

use crate::on_behalf::{as_ann_with_input, shared_broker};
use crate::restore::run;

fn write(folder: &Path, name: &str, text: &str) {
    let path = folder.join(name);
    std::fs::create_dir_all(path.parent().expect("a folder")).expect("creates");
    std::fs::write(path, text).expect("writes");
}

#[track_caller]
fn apply(broker: &TestNode, code: i32, path: &Path, options: &[&str]) -> CommandOutput {
    let done = broker.run(&[&["apply", path.to_str().expect("text")], options].concat(), "");
    assert_eq!(done.code, code, "{}", done.stderr);
    done
}

/// `--prune acls` with one team's file deleted the ACLs of the other teams, and the caller's own.
#[test]
fn pruning_stays_within_the_prefix() {
    let broker = shared_broker();
    let endpoint = Endpoint::start(|_| Reply::Status(200));
    run(&broker, "acl allow ann all cluster topic:* group:*", "");
    run(&broker, "acl allow bob read topic:sh*", "");
    run(&broker, "quota set user:* produce=1GiB", "");
    for team in ["shop.", "shop2."] {
        for command in [
            format!("topic create {team}old"),
            format!("user create {team}old"),
            format!("user-group add {team}old bob"),
            format!("acl allow bob read topic:{team}old"),
            format!("quota set user:{team}old produce=1GiB"),
            format!("limit set {team} partitions=9"),
            format!("subscription create {team}feed --topic {team}old --url {}", endpoint.url()),
        ] {
            run(&broker, &command, "");
        }
    }

    let file = "prefix = 'shop.'\nacls = []\n[topics]\n[users]\n[user_groups]\n[quotas]\n[limits]\n[subscriptions]";
    let command = "apply - --yes --prune topics,users,user-groups,acls,quotas,limits,subscriptions";
    let pruned = as_ann_with_input(&broker, OK, command, file);
    let changes: Vec<&str> = pruned.text().lines().filter(|line| !line.starts_with(' ')).collect();
    let expected = [
        "- limit shop.",
        "- quota user:shop.old",
        "- topic shop.old",
        "- subscription shop.feed",
        "- user shop.old",
        "- member bob of Group:shop.old",
        "- acl bob may read topic:shop.old",
    ];
    assert_eq!(changes, expected);
}

#[test]
fn a_folder_is_read_as_editors_leave_it() {
    let broker = TestNode::start(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    let folder = dir.path();
    for ignored in [".hidden.toml", "#shop.toml#", "~$shop.toml", "shop.toml~", "shop.toml.bak", ".git/a.toml"] {
        write(folder, ignored, "[topics.ignored]");
    }
    assert!(apply(&broker, USAGE, folder, &["--prune", "topics", "--yes"]).stderr.contains("has no .toml file"));

    write(folder, "Shop.TOML", "\u{feff}prefix = 'shop.'\r\n[topics.'shop.orders']\r\n");
    write(folder, "pay/users.toml", "prefix = 'pay.'\n[users.'pay.app']\npassword_file = 'password'");
    write(folder, "pay/password", "s3cret");
    write(folder, "platform.toml", "[topics.audit]");
    run(&broker, "topic create shop.old pay.kept kept", "");
    let shop = folder.join("Shop.TOML");
    let done = apply(&broker, OK, folder, &[shop.to_str().expect("text"), "--prune", "topics", "--yes"]);
    assert_eq!(done.text(), "+ user pay.app\n+ topic audit\n+ topic shop.orders\n- topic shop.old\n");
    assert!(done.stderr.contains("platform.toml, line 1: this file has no prefix"), "{}", done.stderr);

    for (text, why) in [
        ("", "z.toml, line 1: the file is empty"),
        ("\n[topics.audit]", "z.toml, line 2: audit: this topic is there twice: see"),
        ("prefix = 'team'", "would also own names such as team2.orders"),
        ("prefix = 'shop.eu.'", "the prefixes \"shop.eu.\" and \"shop.\" overlap"),
        ("prefix = 'a.'\n[topics.b]", "line 2: b: this topic is outside the file's prefix \"a.\""),
        ("prefix = 'a.'\n[settings]", "this table is outside"),
        ("prefix = 'a.'\nacls = [{ user = 'a.x', allow = 'all', on = 'topic:*' }]", "topic:* is outside"),
    ] {
        write(folder, "z.toml", text);
        let stderr = apply(&broker, USAGE, folder, &["--yes"]).stderr;
        assert!(stderr.contains(why), "{text}: {stderr}");
    }
    write(folder, "new.toml.txt", "[topics.new]");
    assert!(apply(&broker, USAGE, folder, &["--yes"]).stderr.contains("remove .txt"));
}

#[test]
fn a_lead_applies_what_the_permissions_cover() {
    let broker = shared_broker();
    let endpoint = Endpoint::start(|_| Reply::Status(200));
    run(&broker, "acl allow ann all topic:shop.* group:shop.*", "");
    run(&broker, "topic create shop.old", "");
    let file = format!(
        "prefix = 'shop.'\n[topics.'shop.events']\n[topics.'shop.orders']\npartitions = 1\nsettings.retention.ms = '7d'\n\
         [groups.'shop.workers'.settings]\nshare.delivery.count.limit = 3\n\
         [subscriptions.'shop.feed']\ntopics = 'shop.events'\nurl = '{}'\n",
        endpoint.url()
    );
    let made = as_ann_with_input(&broker, OK, "apply - --yes --prune topics,settings,subscriptions", &file).stderr;
    assert!(made.contains("made 5 changes"), "{made}");

    run(&broker, "produce shop.orders", "a\n");
    // Listings hide what the caller may not see, so a check of another team's prefix found no drift.
    let other_team = "prefix = 'bill.'\n[topics]\n[subscriptions]";
    let hidden = as_ann_with_input(&broker, ERROR, "apply - --check --prune topics,subscriptions", other_team).stderr;
    assert!(hidden.contains("DESCRIBE on topic:bill.*") && hidden.contains("DESCRIBE on group:bill.*"), "{hidden}");

    run(&broker, "acl deny ann read topic:shop.orders", "");
    let mut more = file.replace("partitions = 1", "partitions = 2");
    more += "[limits.'shop.']\npartitions = 99\n[[acls]]\nuser = 'bob'\nallow = 'read'\non = 'topic:shop.orders'\n";
    let denied = as_ann_with_input(&broker, ERROR, "apply - --yes", &more).stderr;
    assert!(denied.contains("nothing was changed") && denied.contains("add --skip-denied"), "{denied}");

    let rest = as_ann_with_input(&broker, OK, "apply - --yes --skip-denied", &more);
    assert_eq!(rest.text(), "~ topic shop.orders\n    partitions: 1 -> 2\n");
    assert_eq!(rest.stderr.matches("left out").count(), 2, "{}", rest.stderr);
    assert!(rest.stderr.contains("shop.orders may have records with keys"), "{}", rest.stderr);
}

#[test]
fn the_callers_own_access_ends_only_with_its_own_flag() {
    let broker = shared_broker();
    run(&broker, "user-group add ops ann", "");
    run(&broker, "acl allow Group:ops all cluster", "");
    run(&broker, "acl allow * read topic:news", "");
    for (command, file, loss) in [
        ("apply - --yes --prune acls", "acls = []", "Group:ops may do everything with cluster"),
        ("apply - --yes --prune acls", "acls = []", "all users may read topic:news"),
        ("apply - --yes", "[user_groups.ops]\nmembers = []", "Group:ops may do everything with cluster"),
        ("apply - --yes --prune users", "[users]", "would delete ann"),
    ] {
        let stderr = as_ann_with_input(&broker, ERROR, command, file).stderr;
        assert!(stderr.contains(loss) && stderr.contains("--remove-own-access"), "{stderr}");
    }

    let wider = "acls = [{ user = 'ann', allow = 'all', on = ['cluster', 'topic:n*'] }]";
    as_ann_with_input(&broker, OK, "apply - --yes --prune acls", wider);
    as_ann_with_input(&broker, OK, "apply - --yes --prune acls --remove-own-access", "acls = []");
    assert_eq!(run(&broker, "acl list --json", "").text(), "");
}

#[test]
fn drift_has_its_own_exit_status_and_needs_only_the_permission_to_describe() {
    let broker = shared_broker();
    run(&broker, "topic create orders -p 2 --set retention.ms=3d", "");
    run(&broker, "acl allow ann describe,describe-configs topic:*", "");
    let check = |code, file: &str| as_ann_with_input(&broker, code, "apply - --check", file);

    check(OK, "topics.orders.settings.retention.ms = '72h'");
    let longer = "topics.orders.settings.retention.ms = '168h'";
    assert_eq!(check(DRIFT, longer).text(), "~ topic orders\n    retention.ms: 3d -> 168h\n");
    assert!(check(DRIFT, "topics.orders.partitions = 1").stderr.contains("has 2 partitions, not 1"));
    check(ERROR, "topics.orders.settings.retension.ms = 1");
    check(USAGE, "topcs.orders.partitions = 1");

    let change = run(&broker, "apply - --dry-run --json", longer).objects().remove(0);
    assert_eq!(change["details"][0]["to"], "604800000");
    assert!(run(&broker, "export", "").text().contains("settings.\"retention.ms\" = \"259200000\""));
}
