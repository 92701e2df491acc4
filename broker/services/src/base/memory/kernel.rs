//! Reads the memory limit and the memory use of this process from Linux. Other systems report neither.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use rustix::io::Errno;

use super::cgroups::{self, Hierarchy, Mount};

/// The cgroup mounts of this process. They are read only once, because a host may have thousands of mounts.
static MOUNTS: LazyLock<Vec<Mount>> = LazyLock::new(|| {
    let mountinfo = read("/proc/self/mountinfo").unwrap_or_default();
    cgroups::mounts(&mountinfo, Path::new("/sys/fs/cgroup"))
});

/// The memory limit of the process: the lowest among its cgroups, or else the memory of its host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Limit {
    pub(super) bytes: usize,
    /// The process's own cgroup, and all its ancestors that have a limit. Empty if no cgroup has a limit.
    cgroups: Vec<Cgroup>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Cgroup {
    folder: PathBuf,
    /// The cgroup's memory limit; `usize::MAX` if it has none.
    limit_bytes: usize,
}

/// What the kernel charges to a cgroup and cannot reclaim.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Charged {
    /// The resident heaps of all processes in the cgroup, and its files in memory.
    pub(super) process_bytes: usize,
    /// Memory of the cgroup's sockets, and its other kernel memory. Only cgroup v2 reports this.
    pub(super) kernel_bytes: Option<usize>,
}

impl Limit {
    /// The memory limit that applies while none could be read: unlimited.
    pub(super) const NONE: Self = Self { bytes: usize::MAX, cgroups: Vec::new() };

    /// Reads the limit. This fails while the process cannot open files.
    pub(super) fn read() -> io::Result<Self> {
        let host_kibibytes = number_after(&read("/proc/meminfo")?, "MemTotal:");
        let host_bytes = host_kibibytes.map_or(usize::MAX, |size| size.saturating_mul(1024));
        Self::read_from(&MOUNTS, &read("/proc/self/cgroup")?, host_bytes)
    }

    fn read_from(mounts: &[Mount], memberships: &str, host_bytes: usize) -> io::Result<Self> {
        let mut cgroups = Vec::new();
        for mount in mounts {
            for (height, folder) in mount.folders(memberships).into_iter().enumerate() {
                let is_own = height == 0;
                // Before Linux 5.11, a cgroup of version 1 may neither limit nor count its children.
                if !is_own && read(folder.join("memory.use_hierarchy"))?.trim() == "0" {
                    break;
                }

                let cgroup = Cgroup { limit_bytes: limit_of(&folder, mount.hierarchy)?, folder };
                if (is_own || cgroup.limit_bytes < host_bytes) && !cgroups.contains(&cgroup) {
                    cgroups.push(cgroup);
                }
            }
        }

        Ok(match cgroups.iter().map(|cgroup| cgroup.limit_bytes).min() {
            Some(bytes) if bytes < host_bytes => Self { bytes, cgroups },
            _ => Self { bytes: host_bytes, cgroups: Vec::new() },
        })
    }

    /// Whether the limit comes from a cgroup. Otherwise it is the host's memory, which other programs share.
    pub(super) fn is_of_cgroup(&self) -> bool {
        !self.cgroups.is_empty()
    }

    /// Returns what counts against this limit, if that is known.
    ///
    /// The kernel enforces the limit of every ancestor, and siblings may fill a higher one first. So the result leaves
    /// as much of this limit free as the fullest cgroup has free. `process_bytes` includes all that siblings use.
    pub(super) fn charged(&self) -> Option<Charged> {
        let mut total_bytes = Vec::new();
        let mut kernel_bytes = Vec::new();
        for cgroup in &self.cgroups {
            let stat = read(cgroup.folder.join("memory.stat")).ok()?;
            let Some(charged) = parse_stat(&stat) else { continue };

            let used_bytes = charged.process_bytes + charged.kernel_bytes.unwrap_or(0);
            total_bytes.push(used_bytes.saturating_sub(cgroup.limit_bytes - self.bytes));
            kernel_bytes.extend(charged.kernel_bytes);
        }

        // Each ancestor includes the process's own cgroup, so that one has the least.
        let kernel_bytes = kernel_bytes.into_iter().min();
        let process_bytes = total_bytes.into_iter().max()?.saturating_sub(kernel_bytes.unwrap_or(0));
        Some(Charged { process_bytes, kernel_bytes })
    }
}

/// Returns the memory of the process that no file backs, or `None` if that cannot be read now.
pub(super) fn heap_bytes() -> Option<usize> {
    let text = read("/proc/self/statm").ok()?;
    let pages: Vec<usize> = text.split_whitespace().map_while(|number| number.parse().ok()).collect();
    let [_size, resident, of_files, ..] = pages[..] else { return None };
    Some(resident.saturating_sub(of_files) * rustix::param::page_size() + swapped_bytes()?)
}

/// Returns the part of the heap that is in swap. It returns to memory when it is used, and cgroup v1 may limit the sum
/// of memory and swap.
pub(super) fn swapped_bytes() -> Option<usize> {
    let status = read("/proc/self/status").ok()?;
    Some(number_after(&status, "VmSwap:").unwrap_or(0) * 1024)
}

/// Returns the limit of a cgroup, or `usize::MAX` if it has none.
fn limit_of(folder: &Path, hierarchy: Hierarchy) -> io::Result<usize> {
    let number_in = |file: &str| read(folder.join(file)).map(|text| text.trim().parse::<usize>().ok());
    let limits = match hierarchy {
        // Only the host's root has this file. It has no limit, and its statistics are expensive to read.
        Hierarchy::Version1 if folder.join("release_agent").exists() => [None, None],
        Hierarchy::Version1 => {
            // This includes the ancestors that a container cannot see. Version 2 has no such figure.
            let inherited = number_after(&read(folder.join("memory.stat"))?, "hierarchical_memory_limit");
            [number_in("memory.limit_in_bytes")?, inherited]
        }
        // Above `memory.high`, the kernel throttles a process until it hardly runs.
        Hierarchy::Version2 => [number_in("memory.max")?, number_in("memory.high")?],
    };
    Ok(limits.into_iter().flatten().min().unwrap_or(usize::MAX))
}

fn parse_stat(stat: &str) -> Option<Charged> {
    let sum = |names: &[&str]| names.iter().filter_map(|name| number_after(stat, name)).sum::<usize>();
    if let Some(heaps) = number_after(stat, "total_rss") {
        return Some(Charged { process_bytes: heaps + sum(&["total_shmem"]), kernel_bytes: None });
    }

    let process_bytes = number_after(stat, "anon")? + sum(&["shmem"]);
    let kernel_bytes = sum(&["sock", "kernel_stack", "pagetables", "percpu", "vmalloc", "slab_unreclaimable"]);
    Some(Charged { process_bytes, kernel_bytes: Some(kernel_bytes) })
}

/// Finds a line such as `MemTotal: 1024 kB` or `anon 4096`.
fn number_after(text: &str, label: &str) -> Option<usize> {
    let rest = text.lines().find_map(|line| line.strip_prefix(label)?.strip_prefix([' ', '\t']))?;
    rest.split_whitespace().next()?.parse().ok()
}

/// Reads a file, or returns an empty string if it is missing or forbidden. Fails only while descriptors or memory are
/// short.
fn read(path: impl AsRef<Path>) -> io::Result<String> {
    match std::fs::read(path) {
        Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        Err(error) => match Errno::from_io_error(&error) {
            Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM) => Err(error),
            _ => Ok(String::new()),
        },
    }
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    const HOST_BYTES: usize = 1_000_000;
    /// How cgroup v1 says that there is no limit.
    const UNLIMITED: &str = "9223372036854771712\n";

    /// Returns a folder that stands in for `/sys/fs/cgroup`.
    fn tree(files: &[(&str, &str)]) -> TempDir {
        let tree = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = tree.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        tree
    }

    /// Replaces `TREE` in `mountinfo` by the folder.
    fn limit(tree: &TempDir, mountinfo: &str, memberships: &str) -> Limit {
        let mountinfo = mountinfo.replace("TREE", tree.path().to_str().unwrap());
        Limit::read_from(&cgroups::mounts(&mountinfo, tree.path()), memberships, HOST_BYTES).unwrap()
    }

    #[test]
    fn the_lowest_limit_above_a_process_counts() {
        let tree = tree(&[
            ("pod/memory.max", "1000\n"),
            ("pod/node/memory.max", "max\n"),
            ("pod/throttled/memory.high", "800\n"),
            ("memory/memory.limit_in_bytes", "500\n"),
        ]);

        let bytes_of = |memberships| limit(&tree, "", memberships).bytes;
        assert_eq!(bytes_of("0::/pod/node\n"), 1000);
        assert_eq!(bytes_of("0::/pod/throttled\n"), 800);
        assert_eq!(bytes_of("5:cpu,cpuacct:/x\n4:memory:/docker/1f\n0::/\n"), 500);
        assert_eq!(limit(&tree, "", "0::/other\n"), Limit { bytes: HOST_BYTES, cgroups: Vec::new() });
    }

    /// A container of an ECS task took the memory of its host as its limit.
    #[test]
    fn version_1_reports_the_limit_of_a_parent_that_is_not_visible() {
        let tree = tree(&[
            ("memory/memory.limit_in_bytes", UNLIMITED),
            ("memory/memory.stat", "hierarchical_memory_limit 500\nhierarchical_memsw_limit 900\n"),
        ]);
        assert_eq!(limit(&tree, "", "4:memory:/ecs/task/1f\n").bytes, 500);
    }

    /// The node took the limit of a parent that did not apply to its children.
    #[test]
    fn a_parent_without_use_hierarchy_limits_only_itself() {
        let tree = tree(&[
            ("memory/flat/memory.limit_in_bytes", "500\n"),
            ("memory/flat/memory.use_hierarchy", "0\n"),
            ("memory/flat/node/memory.limit_in_bytes", "700\n"),
        ]);
        assert_eq!(limit(&tree, "", "4:memory:/flat\n").bytes, 500);
        assert_eq!(limit(&tree, "", "4:memory:/flat/node\n").bytes, 700);
    }

    /// The node missed the limit of a service inside a container, and of every hierarchy in an unusual place.
    #[test]
    fn a_mount_may_be_anywhere_and_show_a_subtree() {
        let tree = tree(&[("a b/node/memory.limit_in_bytes", "500\n"), ("unified/node/memory.max", "600\n")]);
        let version_1 = r"40 36 0:36 /my\134x2dbox TREE/a\040b rw master:7 - cgroup cgroup rw,cpu,memory";
        assert_eq!(limit(&tree, version_1, r"4:cpu,memory:/my\x2dbox/node").bytes, 500);
        assert_eq!(limit(&tree, version_1, "4:cpu,memory:/other/node").bytes, HOST_BYTES);

        let version_2 = "46 36 0:42 /box TREE/unified rw - cgroup2 cgroup2 rw,nsdelegate";
        assert_eq!(limit(&tree, version_2, "0::/box/node").bytes, 600);
    }

    /// The node watched only its own, lower limit, while a sibling filled the parent. It also took the sockets of
    /// siblings for its own.
    #[test]
    fn siblings_count_as_far_as_they_leave_less_than_the_limit() {
        let charged = |own_limit, parent_stat| {
            let tree = tree(&[
                ("pod/memory.max", "1000\n"),
                ("pod/memory.stat", parent_stat),
                ("pod/node/memory.max", own_limit),
                ("pod/node/memory.stat", "anon 100\nsock 10\n"),
            ]);
            let charged = limit(&tree, "", "0::/pod/node\n").charged().unwrap();
            (charged.process_bytes, charged.kernel_bytes)
        };

        assert_eq!(charged("600\n", "anon 300\nsock 10\n"), (100, Some(10)));
        assert_eq!(charged("600\n", "anon 900\nsock 10\n"), (500, Some(10)));
        assert_eq!(charged("1000\n", "anon 300\nsock 10\n"), (300, Some(10)));
        assert_eq!(charged("max\n", "anon 300\nsock 60\n"), (350, Some(10)));
    }

    #[test]
    fn a_tab_may_follow_a_label() {
        assert_eq!(number_after("VmPTE:\t      52 kB\nVmSwap:\t    2048 kB\n", "VmSwap:"), Some(2048));
    }

    #[test]
    fn only_what_the_kernel_cannot_reclaim_counts() {
        let version_2 =
            "anon_thp 9\nanon 1000\nfile 7000\nsock 200\nshmem 30\nslab_reclaimable 500\nslab_unreclaimable 4\n";
        assert_eq!(parse_stat(version_2), Some(Charged { process_bytes: 1030, kernel_bytes: Some(204) }));

        let version_1 = "rss 5\nshmem 1\ntotal_cache 7000\ntotal_rss 1000\ntotal_rss_huge 9\ntotal_shmem 30\n";
        assert_eq!(parse_stat(version_1), Some(Charged { process_bytes: 1030, kernel_bytes: None }));
        assert_eq!(parse_stat(""), None);
    }
}
