//! Reads the memory limit and the memory use of this process from Linux. Other systems report neither.

use std::path::{Path, PathBuf};

/// The lowest limit of the process's cgroups, or else the memory of its host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Limit {
    pub(super) bytes: usize,
    /// The folder of the cgroup that has this limit.
    cgroup: Option<PathBuf>,
}

/// What the kernel charges to a cgroup and cannot reclaim.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Charged {
    /// The heaps of all its processes, and its files in memory.
    pub(super) process_bytes: usize,
    /// Its sockets and its other kernel memory. Only cgroup v2 reports this.
    pub(super) kernel_bytes: Option<usize>,
}

impl Limit {
    pub(super) fn read() -> Self {
        let memberships = read("/proc/self/cgroup");
        let host_kibibytes = number_after(&read("/proc/meminfo"), "MemTotal:");
        let host = Self { bytes: host_kibibytes.map_or(usize::MAX, |size| size.saturating_mul(1024)), cgroup: None };
        lowest_limit(Path::new("/sys/fs/cgroup"), &memberships).filter(|limit| limit.bytes < host.bytes).unwrap_or(host)
    }

    /// Whether it is that of a cgroup. The memory of a host is also for other programs.
    pub(super) fn is_of_cgroup(&self) -> bool {
        self.cgroup.is_some()
    }

    /// Returns what counts against this limit, if that is known.
    pub(super) fn charged(&self) -> Option<Charged> {
        parse_stat(&read(self.cgroup.as_ref()?.join("memory.stat")))
    }
}

/// Returns the resident memory of the process that no file backs.
pub(super) fn heap_bytes() -> usize {
    let text = read("/proc/self/statm");
    let pages: Vec<usize> = text.split_whitespace().map_while(|number| number.parse().ok()).collect();
    let [_size, resident, of_files, ..] = pages[..] else { return 0 };
    resident.saturating_sub(of_files) * rustix::param::page_size()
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

/// Returns the lowest limit of a process's cgroups and their parents. A container may see its own cgroup as the root.
fn lowest_limit(root: &Path, memberships: &str) -> Option<Limit> {
    let mut limits = Vec::new();
    for line in memberships.lines() {
        let mut fields = line.splitn(3, ':').skip(1);
        let (mount, files) = match fields.next()? {
            // Above `memory.high`, the kernel throttles a process until it hardly runs.
            "" => (root.to_owned(), &["memory.max", "memory.high"][..]),
            "memory" => (root.join("memory"), &["memory.limit_in_bytes"][..]),
            _ => continue,
        };

        for cgroup in Path::new(fields.next()?.trim_start_matches('/')).ancestors() {
            let folder = mount.join(cgroup);
            for file in files {
                if let Ok(bytes) = read(folder.join(file)).trim().parse() {
                    limits.push(Limit { bytes, cgroup: Some(folder.clone()) });
                }
            }
        }
    }
    limits.into_iter().min_by_key(|limit| limit.bytes)
}

/// Finds a line such as `MemTotal: 1024 kB` or `anon 4096`.
fn number_after(text: &str, label: &str) -> Option<usize> {
    let rest = text.lines().find_map(|line| line.strip_prefix(label)?.strip_prefix(' '))?;
    rest.split_whitespace().next()?.parse().ok()
}

/// Returns no text if the file is missing.
fn read(path: impl AsRef<Path>) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_above_a_process_counts() {
        let root = tempfile::tempdir().unwrap();
        let files = [
            ("pod/memory.max", "1000\n"),
            ("pod/node/memory.max", "max\n"),
            ("pod/throttled/memory.high", "800\n"),
            ("memory/memory.limit_in_bytes", "500\n"),
        ];
        for (name, text) in files {
            let path = root.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }

        let limit_of = |memberships| lowest_limit(root.path(), memberships).map(|limit| limit.bytes);
        assert_eq!(limit_of("0::/pod/node\n"), Some(1000));
        assert_eq!(limit_of("0::/pod/throttled\n"), Some(800));
        assert_eq!(limit_of("5:cpu,cpuacct:/x\n4:memory:/docker/1f\n0::/\n"), Some(500));
        assert_eq!(limit_of("0::/other\n"), None);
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
