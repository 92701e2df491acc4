//! `user password --keep-old` and `user rotation`.

use highwater_tests::calls::serves;
use highwater_tests::command::{CommandOutput, DEADLINE, ERROR, NOT_FOUND, OK, USAGE, finish, spawn};
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use highwater_tests::sasl::{self, Scram};
use highwater_tests::wait;
use highwater_tests::wire::Wire;
use serde_json::{Value, json};

const ROTATE: &str = "user password orders --keep-old 1h --new-password-file -";

fn run(node: &LoginNode, code: i32, command: &str, input: &str) -> CommandOutput {
    let words: Vec<&str> = command.split(' ').collect();
    let done = finish(spawn(&words, &node.address("INSIDE").to_string()), input.as_bytes());
    assert_eq!(done.code, code, "{command}: {}", done.stderr);
    done
}

/// Returns a connection of the user `orders` that has made a request.
fn connect(node: &LoginNode, client_id: &str, password: &str) -> Wire {
    let mut wire = node.outside();
    wire.set_client_id(client_id);
    assert_eq!(sasl::log_in(&mut wire, Scram::Sha512, "orders", password).expect("answers").error_code, 0);
    assert!(serves(&mut wire));
    wire
}

fn rotations(node: &LoginNode) -> Vec<Value> {
    run(node, OK, "user rotation list --json", "").objects()
}

/// The manual rotated a password by way of a second user. Deleting the first one paused its subscriptions, and nothing
/// showed whether its clients had moved.
#[test]
fn a_rotation_is_finished_without_a_question_once_its_clients_have_moved() {
    let node = LoginNode::start(&[]);
    let early = connect(&node, "billing", "secret");
    let rotated = run(&node, OK, ROTATE, "second");
    assert!(rotated.stderr.contains("the old password works until"), "{}", rotated.stderr);
    let _moved = connect(&node, "shop", "second");

    let clients = rotations(&node).remove(0)["clients"].take();
    let from_before = json!({
        "password": "old", "client_id": "billing", "address": "127.0.0.1", "connections": 1, "last_login_ms": null,
    });
    assert_eq!(clients[0], from_before);
    assert!(clients[1]["password"] == "new" && clients[1]["last_login_ms"].is_i64(), "{clients}");
    let table = run(&node, OK, "user rotation list orders", "");
    assert!(table.text().contains("is in use by 1 client"), "{}", table.text());

    let asked = run(&node, USAGE, "user rotation finish orders", "");
    assert!(asked.stderr.contains("\"billing\" at 127.0.0.1 still uses the old password"), "{}", asked.stderr);
    let third = run(&node, ERROR, ROTATE, "third");
    assert!(third.stderr.contains("already has two passwords"), "{}", third.stderr);

    drop(early);
    wait::until("the old password is unused", DEADLINE, || rotations(&node)[0]["is_old_password_in_use"] == false);
    for result in ["revoked", "unchanged"] {
        let finished = run(&node, OK, "user rotation finish orders --json", "").objects();
        assert_eq!(finished, [json!({ "user": "orders", "result": result })]);
    }
    assert!(rotations(&node).is_empty());
}

/// The chart runs `apply --reset-passwords` at every upgrade.
#[test]
fn apply_ends_a_rotation_only_for_a_third_password() {
    let node = LoginNode::start(&[]);
    run(&node, OK, ROTATE, "second");
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("users.toml");
    std::fs::write(&file, "[users.orders]\npassword_file = 'password'\n").expect("writes");
    let apply = format!("apply {} --reset-passwords --yes --json", file.display());

    for (password, is_changed) in [("secret", false), ("second", false), ("third", true)] {
        std::fs::write(dir.path().join("password"), password).expect("writes");
        let changes = run(&node, OK, &apply, "").objects();
        assert_eq!(changes.len(), usize::from(is_changed), "{password}: {changes:?}");
        assert_eq!(rotations(&node).is_empty(), is_changed, "{password}");
    }
}

#[test]
fn a_rotation_keeps_the_mechanisms_of_its_user_and_survives_a_restart() {
    let mut node = TestNode::start(&[]);
    node.ok(&["user", "create", "ann", "--mechanism", "scram-sha-256"], "");
    let rotate = ["user", "password", "ann", "--keep-old"];
    for (rest, why) in [
        (&["1h", "--mechanism", "scram-sha-512"][..], "SCRAM can accept two passwords only"),
        (&["1h", "--disconnect"][..], "cannot be used with"),
        (&["91d"][..], "at most 90d"),
        (&["7"][..], "is not a duration"),
    ] {
        let stderr = node.fails(USAGE, &[&rotate[..], rest].concat());
        assert!(stderr.contains(why), "{rest:?}: {stderr}");
    }
    node.fails(NOT_FOUND, &["user", "rotation", "list", "nobody"]);
    node.fails(NOT_FOUND, &["user", "rotation", "finish", "nobody"]);

    let shown = node.ok(&["user", "password", "ann", "--keep-old", "90d", "--show", "librdkafka"], "");
    assert!(shown.text().contains("sasl.mechanisms=SCRAM-SHA-256\n"), "{}", shown.text());
    node.restart();
    let listed = node.ok(&["user", "rotation", "list"], "");
    assert!(listed.text().contains("has restarted, and has forgotten"), "{}", listed.text());

    node.ok(&["user", "password", "ann"], "");
    assert!(node.ok(&["user", "rotation", "list", "--json"], "").objects().is_empty());
}
