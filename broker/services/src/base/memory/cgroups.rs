//! Finds the folders of the cgroups that a process belongs to, as far as it can see them.
//!
//! `/proc/self/cgroup` has the path of its cgroup in each hierarchy. A mount may show only a subtree of a hierarchy, as
//! in a container, and `/proc/self/mountinfo` says which.

use std::path::{Path, PathBuf};

/// A hierarchy of cgroups that can limit memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Hierarchy {
    /// The hierarchy of cgroup v1 that has the memory controller.
    Version1,
    Version2,
}

/// A mount of a cgroup hierarchy.
#[derive(Debug)]
pub(super) struct Mount {
    pub(super) hierarchy: Hierarchy,
    /// The path of the cgroup at the top of the mount.
    root: PathBuf,
    folder: PathBuf,
}

/// Returns the mounts that `mountinfo` lists, and the usual ones in this folder.
///
/// The usual ones are for a sandbox that lists none, and for a mount whose top is outside the cgroup namespace.
pub(super) fn mounts(mountinfo: &str, usual_folder: &Path) -> Vec<Mount> {
    let mut mounts: Vec<Mount> = mountinfo.lines().filter_map(Mount::parse).collect();
    mounts.push(Mount { hierarchy: Hierarchy::Version1, root: "/".into(), folder: usual_folder.join("memory") });
    mounts.push(Mount { hierarchy: Hierarchy::Version2, root: "/".into(), folder: usual_folder.to_owned() });
    mounts
}

impl Mount {
    /// Returns the existing folders of a process's cgroup and of its ancestors, beginning with the innermost.
    /// `memberships` is the text of `/proc/self/cgroup`.
    pub(super) fn folders(&self, memberships: &str) -> Vec<PathBuf> {
        let Some(path) = path_in(self.hierarchy, memberships) else { return Vec::new() };
        let Ok(below_root) = path.strip_prefix(&self.root) else { return Vec::new() };
        let folders = below_root.ancestors().map(|cgroup| self.folder.join(cgroup));
        folders.filter(|folder| folder.is_dir()).collect()
    }

    /// Parses a line such as `40 36 0:36 /docker/1f /sys/fs/cgroup/memory rw master:7 - cgroup cgroup rw,memory`.
    fn parse(line: &str) -> Option<Self> {
        let (mount_fields, file_system) = line.split_once(" - ")?;
        let hierarchy = match file_system.split(' ').collect::<Vec<_>>()[..] {
            ["cgroup2", ..] => Hierarchy::Version2,
            ["cgroup", _source, options] if lists_memory(options) => Hierarchy::Version1,
            _ => return None,
        };

        let [_id, _parent, _device, root, folder, ..] = mount_fields.split(' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(Self { hierarchy, root: unescape(root), folder: unescape(folder) })
    }
}

/// Finds the path in a line such as `4:memory:/docker/1f` or `0::/`.
fn path_in(hierarchy: Hierarchy, memberships: &str) -> Option<&Path> {
    for line in memberships.lines() {
        let (_id, rest) = line.split_once(':')?;
        let (controllers, path) = rest.split_once(':')?;
        let is_of_hierarchy = match hierarchy {
            Hierarchy::Version1 => lists_memory(controllers),
            Hierarchy::Version2 => controllers.is_empty(),
        };
        if is_of_hierarchy {
            return Some(Path::new(path));
        }
    }
    None
}

fn lists_memory(names: &str) -> bool {
    names.split(',').any(|name| name == "memory")
}

/// Decodes a path of `mountinfo`. The names of systemd's units often contain backslashes.
fn unescape(path: &str) -> PathBuf {
    path.replace(r"\040", " ").replace(r"\011", "\t").replace(r"\134", r"\").into()
}
