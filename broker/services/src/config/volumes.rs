//! Finds the volume of a container. A compose file written for another image mounts its volume where that image keeps
//! its data, and data in any other directory is lost with the container.

use std::path::{Path, PathBuf};

use highwater_node::IDENTITY_FILE;

use super::raw::list_items;

/// The kernel's table of what is mounted where.
const MOUNTS: &str = "/proc/self/mountinfo";

/// Returns the first of these directories that is a mount point.
pub(super) fn mounted(volumes: &str) -> Option<PathBuf> {
    let mounts = std::fs::read_to_string(MOUNTS).unwrap_or_default();
    find_mounted(volumes, &mounts).map(PathBuf::from)
}

fn find_mounted<'a>(volumes: &'a str, mounts: &str) -> Option<&'a str> {
    // The directory is the fifth field of a line.
    let mount_points: Vec<&str> = mounts.lines().filter_map(|line| line.split(' ').nth(4)).collect();
    list_items(volumes).find(|volume| mount_points.contains(volume))
}

/// Returns whether a directory contains a node's data.
pub fn has_data(dir: &Path) -> bool {
    dir.join(IDENTITY_FILE).exists()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_mount_point_is_found() {
        let mounts = "30 1 254:0 / / rw - overlay overlay rw\n\
                      41 30 254:0 /var/lib/docker/volumes/a/_data /bitnami/kafka rw - ext4 /dev/vda rw\n\
                      42 30 254:0 /var/lib/docker/volumes/b/_data /var/lib/highwater rw - ext4 /dev/vda rw\n";
        assert_eq!(find_mounted("/var/lib/kafka/data,/bitnami,/bitnami/kafka", mounts), Some("/bitnami/kafka"));
        assert_eq!(find_mounted("/var/lib/kafka/data,/bitnami", mounts), None);
        assert_eq!(find_mounted("", mounts), None);
    }
}
