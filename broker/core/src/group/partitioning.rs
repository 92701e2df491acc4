//! The partition of `__consumer_offsets` that a group belongs to.

/// Returns the `__consumer_offsets` partition of a group. It takes the Java hash code of the group id, which is
/// computed over UTF-16 code units, clears its sign bit, and returns the remainder by `partitions`.
///
/// Apache Kafka takes the absolute value of a negative hash code instead. Clients ask for the coordinator, so they do
/// not notice. Stored groups and transactional ids depend on this function, so it must not change.
pub fn partition_of(group_id: &str, partitions: i32) -> i32 {
    let hash = group_id.encode_utf16().fold(0_i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)));
    (hash & i32::MAX) % partitions.max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Expected values are those of `(id.hashCode() & 0x7fffffff) % 50` in Java.
    #[test]
    fn groups_keep_their_partitions() {
        for (group, partition) in
            [("", 0), ("a", 47), ("group", 47), ("billing", 39), ("orders-service", 17), ("café-π-😀", 32)]
        {
            assert_eq!(partition_of(group, 50), partition, "{group}");
        }
    }
}
