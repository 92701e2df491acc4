//! The files of the controller keep the layers that its `mod.rs` describes, and none of them import each other.
//!
//! Only paths count as imports. A method that one file adds to a type of another file is not seen.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// A module below the controller, as in `mirrors::state`. The controller itself is the empty string.
type Module = String;
/// The modules that each module imports.
type Graph = BTreeMap<Module, BTreeSet<Module>>;

/// A file may import only files of its own layer and of earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Layer {
    Base,
    Stored,
    Image,
    Decisions,
    Requests,
}

/// The modules whose layer does not follow from a name such as `stored` or `state`. All others are decisions.
const LISTED: [(Layer, &str); 4] = [
    (Layer::Base, "errors holdings item_budget limits resource_type topics tracked_map uptime uuids"),
    (Layer::Stored, "change registry::error registry::name registry::schema registry::settings"),
    (
        Layer::Image,
        "broker image partition supported topic_summary registry::fold security::acls security::credentials \
         security::quotas security::rotations security::user_groups subscriptions::endpoint subscriptions::settings",
    ),
    (Layer::Requests, "decide deciding reply requests summary working_memory"),
];

#[test]
fn no_file_imports_a_later_layer() {
    let graph = controller_graph();
    for module in LISTED.iter().flat_map(|(_, modules)| modules.split(' ')) {
        assert!(graph.contains_key(module), "this test lists {module}, which does not exist");
    }

    let mut wrong = Vec::new();
    for (module, imported) in &graph {
        for used in imported.iter().filter(|used| layer(used) > layer(module)) {
            wrong.push(format!("controller::{module} ({:?}) imports {used} ({:?})", layer(module), layer(used)));
        }
    }
    assert!(wrong.is_empty(), "import an item from the file that defines it, or move it down:\n{}", wrong.join("\n"));
}

#[test]
fn no_files_import_each_other() {
    let cycles = cycles_of(controller_graph());
    assert!(cycles.is_empty(), "these files of the controller are in a cycle of imports: {cycles:#?}");
}

#[test]
fn imports_are_found_in_every_form() {
    let source = "use self::a::A;\nuse super::{b, c::{self, C as D}};\nuse crate::{config, controller::e};\n\
                  pub(super) fn f() { super::super::g::h() } // super::no\n#[cfg(test)]\nmod tests {\nuse super::no;";
    assert_eq!(imports("x::y", source), ["x::y::a::A", "x::b", "x::c::self", "x::c::C", "e", "g::h"]);
}

#[test]
fn a_cycle_is_found() {
    let edges = [("a", "b"), ("b", "c"), ("c", "b"), ("d", "a")];
    let graph = edges.map(|(from, to)| (from.to_owned(), BTreeSet::from([to.to_owned()])));
    assert_eq!(Vec::from_iter(cycles_of(graph.into()).into_keys()), ["b", "c"]);
}

fn layer(module: &str) -> Layer {
    if let Some((layer, _)) = LISTED.iter().find(|(_, modules)| modules.split(' ').any(|listed| listed == module)) {
        *layer
    } else if module.ends_with("::stored") {
        Layer::Stored
    } else if module.ends_with("::state") {
        Layer::Image
    } else if module.is_empty() || module.starts_with("forward") {
        Layer::Requests
    } else {
        Layer::Decisions
    }
}

/// Removes modules that import none of the others, or that none of them imports, until only cycles are left.
fn cycles_of(mut graph: Graph) -> Graph {
    loop {
        let modules: BTreeSet<Module> = graph.keys().cloned().collect();
        for imported in graph.values_mut() {
            imported.retain(|used| modules.contains(used));
        }

        let used: BTreeSet<Module> = graph.values().flatten().cloned().collect();
        graph.retain(|module, imported| !imported.is_empty() && used.contains(module));
        if graph.len() == modules.len() {
            return graph;
        }
    }
}

fn controller_graph() -> Graph {
    let mut sources = BTreeMap::new();
    read_sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src/controller"), "", &mut sources);

    let mut graph = Graph::new();
    for (module, source) in &sources {
        let imported = graph.entry(module.clone()).or_default();
        for path in imports(module, source) {
            let mut file = path.as_str();
            while !sources.contains_key(file) {
                file = parent(file);
            }
            if file != module {
                imported.insert(file.to_owned());
            }
        }
    }
    assert!(graph["image"].contains("change"), "the imports of the image were not found");
    graph
}

/// Adds the text of all files in the folder of a module, except for unit tests.
fn read_sources(folder: &Path, module: &str, sources: &mut BTreeMap<Module, String>) {
    for entry in std::fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        let name = path.file_stem().and_then(|name| name.to_str()).expect("a name");
        if path.is_dir() {
            read_sources(&path, &joined(module, name), sources);
        } else if name != "tests" && path.extension().is_some_and(|extension| extension == "rs") {
            let module = if name == "mod" { module.to_owned() } else { joined(module, name) };
            sources.insert(module, std::fs::read_to_string(&path).expect("text"));
        }
    }
}

/// Returns the paths below the controller that a module names, outside its comments and its tests.
fn imports(module: &str, source: &str) -> Vec<String> {
    let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let code: String = product.lines().map(|line| line.split("//").next().unwrap_or_default()).collect();

    let mut written = Vec::new();
    let mut rest = code.as_str();
    while let Some(start) = ["self::", "super::", "crate::"].iter().filter_map(|start| rest.find(start)).min() {
        let is_visibility = rest[..start].ends_with("pub(in ");
        rest = &rest[start..];
        let paths = take_paths(&mut rest);
        if !is_visibility {
            written.extend(paths);
        }
    }
    written.iter().filter_map(|path| resolved(module, path)).collect()
}

/// Takes one path off the front of `rest`. Returns it, or each path in its braces.
fn take_paths(rest: &mut &str) -> Vec<String> {
    let is_in_path = |letter: char| letter.is_alphanumeric() || "_:*".contains(letter);
    let (prefix, after) = rest.split_at(rest.find(|letter| !is_in_path(letter)).unwrap_or(rest.len()));
    *rest = after;
    if !(prefix.ends_with("::") && rest.starts_with('{')) {
        return vec![prefix.to_owned()];
    }

    let mut paths = Vec::new();
    while !rest.starts_with('}') {
        *rest = rest[1..].trim_start();
        if !rest.starts_with('}') {
            paths.extend(take_paths(rest).iter().map(|path| format!("{prefix}{path}")));
            // This skips a new name after `as`.
            *rest = &rest[rest.find([',', '}']).expect("the end of the braces")..];
        }
    }
    *rest = &rest[1..];
    paths
}

/// Returns a path that a module names as one from the controller, or `None` if it leads elsewhere.
fn resolved(mut module: &str, mut path: &str) -> Option<String> {
    if path.starts_with("crate::") {
        return path.strip_prefix("crate::controller::").map(str::to_owned);
    }
    while let Some(rest) = path.strip_prefix("super::") {
        module = parent(module);
        path = rest;
    }
    Some(joined(module, path.trim_start_matches("self::")))
}

fn parent(module: &str) -> &str {
    module.rsplit_once("::").map_or("", |(parent, _)| parent)
}

fn joined(module: &str, name: &str) -> String {
    if module.is_empty() { name.to_owned() } else { format!("{module}::{name}") }
}
