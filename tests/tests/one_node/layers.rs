//! Each folder of the broker imports only those before it, so that no two depend on each other.

use std::path::{Path, PathBuf};

/// Returns the Rust files below a folder.
pub(crate) fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            files.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

#[test]
fn folders_of_the_process_keep_their_order() {
    let order = "base config events tls outgoing bucket security read shell+queue+registry+backup+mirror push api server peer letters metrics http start commands testing";
    check("broker/src", "crate", order);
}

#[test]
fn folders_of_the_api_keep_their_order() {
    let order = "request leaders records topics configs groups queues subscriptions mirrors transactions access cluster routes+api_versions";
    check("broker/src", "crate::api", order);
}

#[test]
fn folders_of_the_node_keep_their_order() {
    check("broker/node/src", "crate", "planted limits error base peer cluster context replica node tiering");
}

#[test]
fn imports_are_found_in_every_form() {
    let source =
        "use crate::{a, b::{self, C}};\nuse super::super::d::E; // crate::no\nfn f() { super::g(crate::h::I) }";
    let expected = ["crate::a", "crate::b::self", "crate::b::C", "crate::h::I", "crate::d::E", "crate::x::g"];
    assert_eq!(imports("crate::x::y", source), expected);
}

/// Checks the modules directly below `parent`. Those that are joined by `+` may import each other.
fn check(root: &str, parent: &str, order: &str) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(root);
    let child = |path: &str| Some(path.strip_prefix(parent)?.strip_prefix("::")?.split("::").next()?.to_owned());
    let rank = |name: &str| order.split(' ').position(|names| names.split('+').any(|listed| listed == name));

    let (mut checked, mut wrong) = (0, Vec::new());
    for file in sources(&root) {
        let name = file.strip_prefix(&root).expect("below the root").with_extension("").display().to_string();
        let module = format!("crate::{}", name.trim_end_matches("/mod").replace('/', "::"));
        let Some(own) = child(&module).filter(|own| own != "lib" && own != "main") else { continue };
        assert!(rank(&own).is_some(), "give {parent}::{own} its place in this test and in docs/ARCHITECTURE.md");

        let source = std::fs::read_to_string(&file).expect("text");
        for used in imports(&module, &source).iter().filter_map(|path| child(path)) {
            checked += 1;
            if rank(&used).is_none_or(|used| Some(used) > rank(&own)) {
                wrong.push(format!("{name}.rs imports {parent}::{used}"));
            }
        }
    }
    assert!(checked > 100, "only {checked} imports were found");
    assert!(wrong.is_empty(), "each of `{order}` may import only those before it:\n{}", wrong.join("\n"));
}

/// Returns the paths within the crate that a module names, each from the crate's root.
fn imports(module: &str, source: &str) -> Vec<String> {
    // In the tests at the end of a file, `super` is the file itself.
    let lines = source.lines().filter(|line| !line.starts_with("    use super::"));
    let code: String = lines.map(|line| line.split("//").next().unwrap_or_default()).collect();

    let mut paths = Vec::new();
    for (at, start) in code.match_indices("crate::").chain(code.match_indices("super::")) {
        if code[..at].ends_with("::") {
            continue;
        }
        let (mut prefix, mut rest) = (if start == "crate::" { "" } else { module }, &code[at..]);
        while let Some(above) = rest.strip_prefix("super::") {
            (prefix, rest) = (prefix.rsplit_once("::").expect("a parent").0, above);
        }
        expand(if prefix.is_empty() { String::new() } else { format!("{prefix}::") }, &mut rest, &mut paths);
    }
    paths
}

/// Takes one path off the front of `rest`, and adds it, or each path in its braces.
fn expand(prefix: String, rest: &mut &str, paths: &mut Vec<String>) {
    let is_in_path = |letter: char| letter.is_alphanumeric() || "_:*".contains(letter);
    let (path, after) = rest.split_at(rest.find(|letter| !is_in_path(letter)).unwrap_or(rest.len()));
    let path = prefix + path;
    *rest = after;
    if !(path.ends_with("::") && rest.starts_with('{')) {
        return paths.push(path);
    }
    while !rest.starts_with('}') {
        *rest = rest[1..].trim_start();
        if !rest.starts_with('}') {
            expand(path.clone(), rest, paths);
            // This skips a new name after `as`.
            *rest = &rest[rest.find([',', '}']).expect("the end of the braces")..];
        }
    }
    *rest = &rest[1..];
}
