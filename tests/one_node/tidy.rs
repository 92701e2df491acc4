//! House rules that the compiler does not check.

use std::path::Path;

use highwater_core::controller::holdings::Holding;

use crate::layers::sources;

const WORKSPACE: &str = include_str!("../../Cargo.toml");

#[test]
fn the_documentation_says_how_each_kind_of_thing_moves() {
    let page = include_str!("../../docs/reference/moving.md");
    let rows = page.lines().filter_map(|line| line.strip_prefix("| ")?.split('|').next()).skip(1);
    let documented: Vec<String> = rows.map(|name| name.replace(' ', "").to_lowercase()).collect();
    let kinds: Vec<String> = Holding::all().map(|holding| format!("{holding:?}").to_lowercase()).collect();
    assert_eq!(documented, kinds);
}

#[test]
fn every_dependency_has_a_reason() {
    let dependencies = WORKSPACE.split("[workspace.dependencies]").nth(1).expect("a section");
    let dependencies = dependencies.split("\n[").next().expect("its lines");
    let foreign: Vec<&str> =
        dependencies.lines().filter(|line| line.contains(" = ") && !line.contains("path = ")).collect();
    assert!(foreign.len() > 20, "the section was read");
    for line in foreign {
        assert!(line.split_once('#').is_some_and(|(_, reason)| reason.trim().len() > 5), "no reason: {line}");
    }
}

#[test]
fn images_have_the_version_of_the_toolchain() {
    let version = include_str!("../../rust-toolchain.toml").split('"').nth(1).expect("a channel");
    let files = [
        include_str!("../../Dockerfile"),
        include_str!("../../.github/workflows/checks.yml"),
        include_str!("../../.github/workflows/release.yml"),
    ];
    for file in files {
        assert!(file.contains(&format!(" rust:{version}-")), "Rust {version} is not in {file}");
    }
}

/// The profile `long` took these settings from `release`, so the longest runs checked the least.
#[test]
fn optimized_tests_keep_assertions_and_overflow_checks() {
    for profile in ["[profile.long]", "[profile.fuzz]"] {
        let section = WORKSPACE.split(profile).nth(1).expect("a section");
        let section = section.split("\n[").next().expect("its lines");
        for check in ["debug-assertions", "overflow-checks"] {
            assert!(section.contains(&format!("\n{check} = true")), "{profile} lacks {check}");
            assert!(!WORKSPACE.contains(&format!("{check} = false")), "a package or profile turns off {check}");
        }
    }
}

/// The compiler ignores a file that no `mod` line names, so its tests would silently not run.
#[test]
fn every_file_of_tests_is_compiled() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut checked = 0;
    for file in ["broker", "client", "protocol", "storage", "tests"].iter().flat_map(|at| sources(&root.join(at))) {
        let main = file.with_file_name("main.rs");
        if file == main || !main.exists() || file.with_file_name("lib.rs").exists() {
            continue;
        }
        let declaration = format!("mod {};", file.file_stem().expect("a name").display());
        let source = std::fs::read_to_string(&main).expect("text");
        assert!(source.contains(&declaration), "{} lacks `{declaration}`", main.display());
        checked += 1;
    }
    assert!(checked > 100, "only {checked} files were found");
}

/// A reader can skip such a statement, and sees the real code without it.
#[test]
fn each_planted_bug_is_a_statement_of_its_own() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut switches = 0;
    for file in ["storage/src", "broker/core/src", "broker/node/src"].iter().flat_map(|at| sources(&root.join(at))) {
        let source = std::fs::read_to_string(&file).expect("text");
        let lines: Vec<&str> = source.lines().collect();
        for (number, line) in lines.iter().enumerate().filter(|(_, line)| line.contains("planted!(")) {
            let (indent, code) = line.split_at(line.len() - line.trim_start().len());
            let end = lines[number..].iter().find_map(|later| later.strip_prefix(indent)?.strip_prefix('}'));
            assert!(code.starts_with("if planted!(") && end == Some(""), "{}:{}: {code}", file.display(), number + 1);
            switches += 1;
        }
    }
    assert!(switches > 100, "only {switches} switches were found");
}

/// Clients could describe and alter such a setting, and it would do nothing.
#[test]
fn every_declared_setting_is_read() {
    let broker = Path::new(env!("CARGO_MANIFEST_DIR")).join("../broker");
    let declared = broker.join("core/src/config/declared");
    let mut files = sources(&broker);
    files.retain(|file| file.components().any(|part| part.as_os_str() == "src"));
    let texts: Vec<String> = files.iter().map(|file| std::fs::read_to_string(file).expect("text")).collect();

    let mut checked = 0;
    for (file, text) in files.iter().zip(&texts).filter(|(file, _)| file.starts_with(&declared)) {
        // Settings that are known to have no effect are in inner modules, or in a plain list.
        for line in text.lines().filter(|line| !line.starts_with("     ")) {
            let Some((constant, rest)) = line.trim_start().split_once(": ") else { continue };
            let Some((_, name)) = rest.split_once(" = \"") else { continue };
            if constant.contains(char::is_lowercase) {
                continue;
            }

            // A synonym, and a setting that is needed before the others are parsed, is read by its name.
            let name = format!("\"{}\"", name.split('"').next().expect("a name"));
            let is_read =
                texts.iter().any(|other| other != text && (other.contains(constant) || other.contains(&name)));
            assert!(is_read, "nothing reads {constant} of {}: use it, or move it to no_effect.rs", file.display());
            checked += 1;
        }
    }
    assert!(checked > 100, "only {checked} settings were found");
}
