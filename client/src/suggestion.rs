//! Suggests existing names for misspelt ones, for this crate, the command line and the broker. It is not a stable API.

/// Returns the known name that is most similar to `name`, if any is similar.
pub fn nearest<'a>(name: &str, known: impl Iterator<Item = &'a str> + Clone) -> Option<String> {
    let plain = |text: &str| text.to_lowercase().replace(['_', '-'], ".");
    let name = plain(name);
    let is_end = |known: &&str| plain(known).ends_with(&format!(".{name}"));
    let with_distance = |known: &'a str| (distance(&name, &plain(known)), known);
    let close = known.clone().map(with_distance).min().filter(|(distance, _)| *distance <= name.len() / 3 + 1);
    let is_same = close.is_some_and(|(distance, _)| distance <= 1);
    let end = known.clone().filter(is_end).min_by_key(|known| known.len());
    match close {
        Some((_, known)) if is_same || end.is_none() => Some(known.to_owned()),
        _ => end.map(str::to_owned),
    }
}

/// Returns how many letters must be added, removed, replaced or swapped with their neighbour to turn one name into the
/// other.
pub fn distance(name: &str, other: &str) -> usize {
    strsim::damerau_levenshtein(name, other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_name_is_suggested() {
        let known = ["node.id", "node.dir", "node.kafka", "num.partitions", "log.retention.ms"];
        for (name, meant) in [
            ("num.partition", Some("num.partitions")),
            ("Num_Partitions", Some("num.partitions")),
            ("dir", Some("node.dir")),
            ("retention.ms", Some("log.retention.ms")),
            ("colour", None),
        ] {
            assert_eq!(nearest(name, known.into_iter()).as_deref(), meant, "{name}");
        }
    }
}
