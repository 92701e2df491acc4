//! No two folders of a crate depend on each other. Those of the broker also keep the order that docs/ARCHITECTURE.md gives.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The modules that each module imports, with a file that does so.
type Graph = BTreeMap<String, BTreeMap<String, String>>;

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
fn no_crate_has_a_circle() {
    let mut crates = 0;
    for folder in ["broker", "client", "protocol", "storage"] {
        for library in sources(&project().join(folder)).iter().filter(|file| file.ends_with("src/lib.rs")) {
            let root = library.parent().expect("a folder");
            let circles = circles_of(graph(root, "crate"));
            assert!(circles.is_empty(), "modules of {} import each other: {circles:#?}", root.display());
            crates += 1;
        }
    }
    assert!(crates >= 15, "only {crates} crates were found");
}

#[test]
fn folders_of_the_process_keep_their_order() {
    let services = "base config events tls outgoing bucket security read queue cluster resource_limits telemetry data prefix_limits";
    check_order("broker/services/src", "crate", services);
    check_order("broker/features/src", "crate", "registry backup mirror record_schemas push memory_users server");
    check_order("broker/kafka/src", "crate", "api server peer dead_letters");
    check_order("broker/web/src", "crate", "metrics http");
    check_order("broker/src", "crate", "allocator start commands testing");
}

#[test]
fn folders_of_the_api_keep_their_order() {
    let order = "limits request leaders records topics configs groups queues subscriptions mirrors transactions access cluster api_versions routes";
    check_order("broker/kafka/src", "crate::api", order);
}

#[test]
fn folders_of_the_node_keep_their_order() {
    check_order("broker/node/src", "crate", "planted limits error base peer cluster context replica node tiering");
}

#[test]
fn parts_of_the_node_keep_their_order() {
    let order = "replicas local space controller_client quorum bucket peers hosting health joining leaders cleanup \
                 coordination maintenance start_points faults heartbeat_sender peer_input";
    check_order("broker/node/src", "crate::node", order);
}

/// `Node` once had methods in 45 files, and each of them could reach all its fields.
#[test]
fn no_part_of_the_node_can_reach_the_whole_node() {
    let folder = project().join("broker/node/src/node");
    for file in sources(&project().join("broker/node/src")) {
        if file == folder.join("mod.rs") {
            continue;
        }
        let code = code_of(&std::fs::read_to_string(&file).expect("text"));
        assert!(!code.contains("impl Node "), "{} adds methods to Node: give its state to a part", file.display());

        let names_node = code.split(|letter: char| !letter.is_alphanumeric()).any(|word| word == "Node");
        assert!(!(names_node && file.starts_with(&folder)), "{} uses Node: pass the parts it needs", file.display());
    }
}

#[test]
fn imports_are_found_in_every_form() {
    let source =
        "use crate::{a, b::{self, C}};\nuse super::super::d::E; // crate::no\nfn f() { super::g(crate::h::I) }";
    let expected = ["crate::a", "crate::b::self", "crate::b::C", "crate::h::I", "crate::d::E", "crate::x::g"];
    assert_eq!(imports("crate::x::y", source), expected);
}

#[test]
fn a_circle_through_an_export_of_the_crate_is_found() {
    let root = tempfile::tempdir().expect("a folder");
    let files = [
        ("lib.rs", "pub use crate::error::{Error, Result};\npub use wire::Wire;"),
        ("error.rs", "use crate::Wire;"),
        ("wire.rs", "use crate::{Result, limits};"),
        ("limits.rs", ""),
        ("admin.rs", "use crate::wire::Wire;"),
    ];
    for (name, source) in files {
        std::fs::write(root.path().join(name), source).expect("written");
    }

    let modules: Vec<String> = circles_of(graph(root.path(), "crate")).into_keys().collect();
    assert_eq!(modules, ["error", "wire"]);
}

fn project() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Checks that each module directly below `parent` imports only those before it.
fn check_order(root: &str, parent: &str, order: &str) {
    let graph = graph(&project().join(root), parent);
    let rank = |name: &str| order.split(' ').position(|listed| listed == name);

    let mut wrong = Vec::new();
    for (module, imported) in &graph {
        assert!(rank(module).is_some(), "give {parent}::{module} its place in this test and in docs/ARCHITECTURE.md");
        for (used, file) in imported {
            if rank(used) > rank(module) {
                wrong.push(format!("{file} imports {parent}::{used}"));
            }
        }
    }

    let edges: usize = graph.values().map(BTreeMap::len).sum();
    assert!(edges > 0, "no import was found in {root}");
    assert!(wrong.is_empty(), "each of `{order}` may import only those before it:\n{}", wrong.join("\n"));
}

/// Returns what is left once all modules are gone that import none of the others, or that none of them imports.
fn circles_of(mut graph: Graph) -> Graph {
    loop {
        let modules: BTreeSet<String> = graph.keys().cloned().collect();
        for imported in graph.values_mut() {
            imported.retain(|used, _| modules.contains(used));
        }

        let used: BTreeSet<String> = graph.values().flat_map(BTreeMap::keys).cloned().collect();
        graph.retain(|module, imported| !imported.is_empty() && used.contains(module));
        if graph.len() == modules.len() {
            return graph;
        }
    }
}

/// Returns the imports between the modules directly below `parent`.
fn graph(root: &Path, parent: &str) -> Graph {
    let exports = exports(root);

    let mut graph = Graph::new();
    for file in sources(root) {
        let name = file.strip_prefix(root).expect("below the root").with_extension("").display().to_string();
        let path = format!("crate::{}", name.trim_end_matches("/mod").replace('/', "::"));
        let Some(module) = child(parent, &path) else { continue };
        // Unit tests may enter their module through the crate's interface, as its users do.
        if ["lib", "main"].contains(&module) || name.split('/').any(|part| part == "tests") {
            continue;
        }

        let imported = graph.entry(module.to_owned()).or_default();
        for import in imports(&path, &std::fs::read_to_string(&file).expect("text")) {
            let origin = child("crate", &import).and_then(|item| exports.get(item)).unwrap_or(&import);
            if let Some(used) = child(parent, origin).filter(|used| *used != module) {
                imported.insert(used.to_owned(), format!("{name}.rs"));
            }
        }
    }
    graph
}

/// Returns the part of a path that follows `parent`.
fn child<'a>(parent: &str, path: &'a str) -> Option<&'a str> {
    path.strip_prefix(parent)?.strip_prefix("::")?.split("::").next()
}

/// Returns the whole path of each name that `lib.rs` imports. Other modules can reach these as `crate::NAME`.
fn exports(root: &Path) -> BTreeMap<String, String> {
    let code = code_of(&std::fs::read_to_string(root.join("lib.rs")).expect("text"));
    let mut paths = Vec::new();
    for (at, keyword) in code.match_indices("use ") {
        let mut rest = code[at + keyword.len()..].trim_start_matches("crate::").trim_start_matches("self::");
        expand("crate::".to_owned(), &mut rest, &mut paths);
    }
    paths.into_iter().map(|path| (path.rsplit("::").next().expect("a name").to_owned(), path)).collect()
}

/// Returns a file without its comments, and without the tests at its end.
fn code_of(source: &str) -> String {
    let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    product.lines().map(|line| line.split("//").next().unwrap_or_default()).collect()
}

/// Returns the paths within the crate that a module names, each from the crate's root.
fn imports(module: &str, source: &str) -> Vec<String> {
    let code = code_of(source);

    let mut paths = Vec::new();
    for (at, start) in code.match_indices("crate::").chain(code.match_indices("super::")) {
        if code[..at].ends_with("::") {
            continue;
        }
        let mut prefix = if start == "crate::" { "" } else { module };
        let mut rest = &code[at..];
        while let Some(above) = rest.strip_prefix("super::") {
            prefix = prefix.rsplit_once("::").expect("a parent").0;
            rest = above;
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
