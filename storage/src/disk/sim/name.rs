//! Names on the simulated disk: complete paths as shared strings. `Path` compares component by component, which took a
//! third of the crash tests' time.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

pub(super) type Name = Arc<str>;

pub(super) fn text(path: &Path) -> &str {
    path.to_str().expect("a path of a simulated disk is text")
}

/// Whether the name is that directory, or anything below it.
pub(super) fn is_within(name: &str, directory: &str) -> bool {
    name.strip_prefix(directory)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/') || directory.ends_with('/'))
}

/// Returns a directory and everything below it, without a look at all other names.
pub(super) fn all_within<'a, T>(names: &'a BTreeMap<Name, T>, directory: &'a str) -> impl Iterator<Item = &'a Name> {
    let later = names.range(Name::from(directory)..).map(|(name, _)| name);
    let with_prefix = later.take_while(move |name| name.starts_with(directory));
    with_prefix.filter(move |name| is_within(name, directory))
}

/// Whether the name is a direct entry of that directory.
pub(super) fn is_entry_of(name: &str, directory: &str) -> bool {
    name.starts_with(directory) && parent(name) == Some(directory)
}

/// Returns the parent directory.
pub(super) fn parent(name: &str) -> Option<&str> {
    match name.rsplit_once('/')? {
        (_, "") => None,
        ("", _) => Some("/"),
        (parent, _) => Some(parent),
    }
}

/// Returns the new path of a name after a directory was renamed.
pub(super) fn moved_along(name: &Name, from: &str, to: &str) -> Name {
    match name.strip_prefix(from) {
        Some(rest) if is_within(name, from) => format!("{to}{rest}").into(),
        _ => Arc::clone(name),
    }
}
