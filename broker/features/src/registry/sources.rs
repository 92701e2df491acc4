//! Collects the texts that a schema references, directly or not.

use std::collections::{HashMap, HashSet};

use highwater_core::controller::registry::{Definition, Reference, Registry, RegistryError, VersionName};
use highwater_schema::Source;
use highwater_schema::limits::{NESTING, SOURCES};

use super::service::invalid_schema;

/// Returns all schemas that these references lead to, each name once, with dependencies first. If a name resolves to
/// several versions of a subject, the first is used, as in the Java client and in Highwater's.
pub(super) fn collect<'a>(
    registry: &'a Registry,
    references: &'a [Reference],
) -> Result<Vec<Source<'a>>, RegistryError> {
    let mut walk = Walk { registry, versions_may_differ: true, seen: HashMap::new(), sources: Vec::new() };
    walk.visit(references, 1).map(|()| walk.sources)
}

/// Returns the newest version of each referenced schema name, unordered, if any name resolves to several versions.
pub(super) fn newest<'a>(registry: &'a Registry, references: &'a [Reference]) -> Option<Vec<Source<'a>>> {
    let mut by_name: HashMap<&str, (i32, &str)> = HashMap::new();
    let mut seen = HashSet::new();
    let mut unvisited = Vec::from_iter(references);
    while let Some(Reference { name, target }) = unvisited.pop() {
        if !seen.insert((name, target)) {
            continue;
        }
        let definition = &registry.version(target)?.definition;
        let newest = by_name.entry(name).or_default();
        *newest = (*newest).max((target.number, &definition.text));
        unvisited.extend(&definition.references);
    }
    (seen.len() > by_name.len()).then(|| by_name.into_iter().map(|(name, (_, text))| Source { name, text }).collect())
}

/// Checks that no name in a schema's transitive references resolves to two different schema texts. Every change of an
/// Avro type changes its encoding, and the Python client would use the last version.
pub(super) fn check_one_version_each(registry: &Registry, references: &[Reference]) -> Result<(), RegistryError> {
    Walk { registry, versions_may_differ: false, seen: HashMap::new(), sources: Vec::new() }.visit(references, 1)
}

struct Walk<'a> {
    registry: &'a Registry,
    versions_may_differ: bool,
    seen: HashMap<&'a str, (&'a VersionName, &'a Definition)>,
    sources: Vec<Source<'a>>,
}

impl<'a> Walk<'a> {
    fn visit(&mut self, references: &'a [Reference], depth: usize) -> Result<(), RegistryError> {
        for Reference { name, target } in references {
            let version =
                self.registry.version(target).ok_or_else(|| invalid_schema(format!("{target} does not exist")))?;
            let definition = version.definition.as_ref();
            if let Some(&(first, known)) = self.seen.get(name.as_str()) {
                let may_differ = first == target || self.versions_may_differ && first.subject == target.subject;
                if may_differ || known.text == definition.text {
                    continue;
                }
                return Err(invalid_schema(format!(
                    "the reference {name:?} stands for {first} and for {target}: let all references lead to one of them"
                )));
            }

            self.seen.insert(name, (target, definition));
            if self.seen.len() > SOURCES {
                return Err(invalid_schema(format!("it references more than {SOURCES} schemas, directly or not")));
            }
            if depth > NESTING {
                return Err(invalid_schema(format!("the reference {name:?} is more than {NESTING} references away")));
            }
            self.visit(&definition.references, depth + 1)?;
            self.sources.push(Source { name, text: &definition.text });
        }
        Ok(())
    }
}
