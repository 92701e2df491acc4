//! Fits the default budgets of memory to the limit of the process's cgroup, or to the memory of its host.

use std::path::Path;
use std::sync::LazyLock;

use highwater_core::memory::scaled_to;

/// Below this limit, budgets shrink no further.
const LEAST_BYTES: u64 = 256 << 20;
/// Health warns in the last eighth of the limit.
const WARNING_PART: u64 = 8;

static LIMIT: LazyLock<Option<u64>> = LazyLock::new(|| cgroup_limit().into_iter().chain(host_bytes()).min());

/// Returns the memory that this process divides.
pub fn available_bytes() -> usize {
    LIMIT.and_then(|limit| usize::try_from(limit.max(LEAST_BYTES)).ok()).unwrap_or(usize::MAX)
}

/// Returns the size of a budget in this process.
pub fn scaled(full_bytes: usize) -> usize {
    scaled_to(available_bytes(), full_bytes)
}

/// Returns a warning if what the kernel cannot reclaim is near the limit. Not everything has a budget, and all may be full at once.
pub fn warning() -> Option<String> {
    let limit = (*LIMIT)?;
    let used = proc_bytes("/proc/self/status", "RssAnon:")?;
    (used > limit - limit / WARNING_PART).then(|| {
        format!("uses {} MiB of its {} MiB of memory, and may be killed: give it more", used >> 20, limit >> 20)
    })
}

fn cgroup_limit() -> Option<u64> {
    let memberships = std::fs::read_to_string("/proc/self/cgroup").ok()?;
    lowest_limit(Path::new("/sys/fs/cgroup"), &memberships)
}

fn host_bytes() -> Option<u64> {
    proc_bytes("/proc/meminfo", "MemTotal:")
}

/// Reads a line such as `MemTotal: 1024 kB`.
fn proc_bytes(file: &str, label: &str) -> Option<u64> {
    let text = std::fs::read_to_string(file).ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix(label))?;
    let kibibytes: u64 = value.split_whitespace().next()?.parse().ok()?;
    kibibytes.checked_mul(1024)
}

/// Returns the lowest limit of a process's cgroups and their parents. A container may see its own cgroup as the root.
fn lowest_limit(root: &Path, memberships: &str) -> Option<u64> {
    let mut limits = Vec::new();
    for line in memberships.lines() {
        let mut fields = line.splitn(3, ':').skip(1);
        let (mount, file) = match fields.next()? {
            "" => (root.to_owned(), "memory.max"),
            "memory" => (root.join("memory"), "memory.limit_in_bytes"),
            _ => continue,
        };
        for cgroup in Path::new(fields.next()?.trim_start_matches('/')).ancestors() {
            let text = std::fs::read_to_string(mount.join(cgroup).join(file)).unwrap_or_default();
            limits.extend(text.trim().parse::<u64>());
        }
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_above_a_process_counts() {
        let root = tempfile::tempdir().unwrap();
        let files =
            [("pod/memory.max", "1000\n"), ("pod/node/memory.max", "max\n"), ("memory/memory.limit_in_bytes", "500\n")];
        for (name, text) in files {
            let path = root.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        assert_eq!(lowest_limit(root.path(), "0::/pod/node\n"), Some(1000));
        assert_eq!(lowest_limit(root.path(), "5:cpu,cpuacct:/x\n4:memory:/docker/1f\n0::/\n"), Some(500));
        assert_eq!(lowest_limit(root.path(), "0::/other\n"), None);
    }
}
