//! Names that clients choose must not control the terminal of an operator, or add lines.

use highwater_tests::node::TestNode;

/// Clears the screen in two ways, and begins a line.
const NAME: &str = "a\u{1b}[2J\u{9b}2J\r\nforged";

/// Tables escaped them, but headings, errors and confirmations did not.
#[test]
fn no_command_prints_the_control_characters_of_a_name() {
    let broker = TestNode::start(&[("group.initial.rebalance.delay.ms", "0")]);
    broker.ok(&["produce", "t", "--create"], "v\n");
    broker.ok(&["consume", "t", "--group", NAME, "-n", "1"], "");
    let entity = format!("client:{NAME}");
    for arguments in [
        &["group", "list"][..],
        &["group", "describe", NAME],
        &["group", "describe", NAME, "--json"],
        &["group", "delete", NAME],
        &["group", "delete", NAME, "--yes"],
        &["group", "describe", NAME],
        &["txn", "describe", NAME],
        &["quota", "set", &entity, "produce=1MiB"],
        &["export"],
    ] {
        let done = broker.run(arguments, "");
        let said = format!("{}{}", done.text(), done.stderr);
        let has_control = said.contains(|letter: char| letter.is_control() && letter != '\n');
        assert!(said.contains("forged") && !said.contains("\nforged") && !has_control, "{arguments:?}: {said:?}");
    }
    let quotas = broker.ok(&["quota", "list", "--json"], "").objects();
    assert!(quotas[0].to_string().contains(serde_json::json!(NAME).to_string().trim_matches('"')), "{quotas:?}");
}
