//! Groups the partitions of a request by topic, each of them once. As in Kafka, the last of several entries for a
//! partition counts, and a topic without partitions is ignored.

use std::collections::BTreeMap;

use uuid::Uuid;

/// Topics by name and id, each with its partitions.
pub type ByTopic<T> = Vec<(String, Uuid, Vec<(i32, T)>)>;

/// Groups partitions by topic. Topics and partitions keep the order in which they first appear.
pub fn by_topic<T>(named: impl IntoIterator<Item = (String, Uuid, i32, T)>) -> ByTopic<T> {
    let mut named = named.into_iter().peekable();
    let Some(first) = named.next() else { return Vec::new() };
    if named.peek().is_none() {
        // Most small requests.
        let (name, id, partition, value) = first;
        return vec![(name, id, vec![(partition, value)])];
    }
    let mut merged: ByTopic<T> = Vec::new();
    let mut topics: BTreeMap<(String, Uuid), usize> = BTreeMap::new();
    let mut partitions: BTreeMap<(usize, i32), usize> = BTreeMap::new();
    for (name, id, partition, value) in std::iter::once(first).chain(named) {
        let topic = *topics.entry((name, id)).or_insert_with_key(|(name, id)| {
            merged.push((name.clone(), *id, Vec::new()));
            merged.len() - 1
        });
        let known = &mut merged[topic].2;
        let position = *partitions.entry((topic, partition)).or_insert(known.len());
        match known.get_mut(position) {
            Some(earlier) => earlier.1 = value,
            None => known.push((partition, value)),
        }
    }
    merged
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_value_counts_at_the_first_position() {
        let named = [("b", 1, 'x'), ("a", 0, 'y'), ("b", 0, 'z'), ("b", 1, 'w')];
        let merged = by_topic(named.map(|(name, partition, value)| (name.to_owned(), Uuid::nil(), partition, value)));
        let expected = vec![
            ("b".to_owned(), Uuid::nil(), vec![(1, 'w'), (0, 'z')]),
            ("a".to_owned(), Uuid::nil(), vec![(0, 'y')]),
        ];
        assert_eq!(merged, expected);
    }
}
