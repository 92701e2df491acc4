//! The layout of `--help`, and its examples.

use highwater_tests::command::{OK, finish, spawn_with};

const COLUMNS: usize = 80;

fn help(words: &[&str]) -> String {
    let arguments = [words, &["--help"]].concat();
    let done = finish(spawn_with(&arguments, &[("COLUMNS", &COLUMNS.to_string())]), b"");
    assert_eq!(done.code, OK, "{words:?}: {}", done.stderr);
    done.text().to_owned()
}

/// Returns the commands that a page lists before its options.
fn listed_commands(page: &str) -> Vec<&str> {
    let before_options = page.split("\nOptions:").next().expect("a page");
    let names = before_options.lines().filter_map(|line| Some(line.strip_prefix("  ")?.split_once("  ")?.0));
    names.filter(|name| name.starts_with(|letter: char| letter.is_ascii_lowercase()) && *name != "help").collect()
}

#[test]
fn every_command_is_in_a_group() {
    let variables = [("HIGHWATER_COMPLETE", "fish")];
    let completed = finish(spawn_with(&["--", "highwater", ""], &variables), b"");
    let names = completed.text().lines().filter_map(|line| line.split('\t').next());
    let mut all: Vec<&str> = names.filter(|name| !name.starts_with('-') && *name != "help").collect();
    all.sort_unstable();

    let page = help(&[]);
    let mut listed = listed_commands(&page);
    listed.sort_unstable();
    assert_eq!(listed, all);
    assert!(page.contains("\nTopics and records:\n") && all.len() > 30, "{page}");
}

/// A debug build also checks that the arguments of each command fit together.
#[test]
fn every_page_fits_the_terminal_and_has_valid_examples() {
    let mut waiting: Vec<Vec<String>> = vec![Vec::new()];
    let mut examples = 0;
    while let Some(path) = waiting.pop() {
        let words: Vec<&str> = path.iter().map(String::as_str).collect();
        let page = help(&words);
        let is_example = |line: &str| line.starts_with("  ") && line.contains("highwater ") && !line.starts_with("   ");
        let mut wrapped = page.lines().filter(|line| !is_example(line) && !line.starts_with("Usage: "));
        if let Some(line) = wrapped.find(|line| line.chars().count() > COLUMNS) {
            panic!("{words:?} has a long line: {line}");
        }

        if let Some((_, rest)) = page.split_once("\nConnection:\n") {
            let later_flags = rest.split_once(":\n  -").or_else(|| rest.split_once(":\n      --"));
            assert_eq!(later_flags, None, "{words:?} has flags of its own after those of the connection");
        }

        // Only the shell understands the others.
        let is_plain =
            |example: &&str| !example.contains(['\'', '"', '>', '<', '|', '$', '\\']) && !example.contains(" -- ");
        for example in page.lines().filter_map(|line| line.strip_prefix("  highwater ")).filter(is_plain) {
            help(&example.split(' ').collect::<Vec<_>>());
            examples += 1;
        }

        if page.contains("<COMMAND>\n") {
            waiting.extend(listed_commands(&page).into_iter().map(|name| [&path[..], &[name.to_owned()]].concat()));
        }
    }
    assert!(examples > 40, "{examples}");
    let longest = "--source-config client.properties --topics 'orders.*,payments'\n";
    assert!(help(&["mirror", "create"]).contains(longest), "an example stays on one line");
    assert!(help(&["consume"]).contains("  %% %{ %} \\n"), "braces are text");
}
