//! The limit that a node finds in the files of its cgroups.

use highwater_tests::node::TestNode;

/// Under cgroup v1, a container cannot see the cgroup of its ECS task. The node took the memory of the host as its
/// limit, and so applied none of its protections.
#[test]
#[ignore = "needs root"]
fn a_node_finds_the_limit_of_a_parent_that_it_cannot_see() {
    // The node gets the files of such a container, even on a host with cgroup v2.
    let script = "mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory && cd /sys/fs/cgroup/memory && \
                  echo 9223372036854771712 > memory.limit_in_bytes && \
                  echo hierarchical_memory_limit 268435456 > memory.stat && \
                  echo 4:memory:/ecs/task/container > ../memberships && \
                  mount --bind ../memberships /proc/$$/cgroup && exec \"$@\"";
    let node = TestNode::start_under(&["unshare", "--mount", "sh", "-c", script, "sh"], &[]);
    assert_eq!(node.process.first_metric::<u64>("highwater_memory_limit_bytes "), Some(256 << 20));
}
