//! Suggests existing names for misspelt ones, for this crate, the command line and the broker. It is not a stable API.

/// Returns the known name that is most similar to `name`, if any is similar.
pub fn nearest<'a>(name: &str, known: impl Iterator<Item = &'a str> + Clone) -> Option<String> {
    let name = normalized(name);
    let distances = known.clone().map(|candidate| (distance(&name, &normalized(candidate)), candidate));
    let closest = distances.min().filter(|(distance, _)| *distance <= name.len() / 3 + 1);

    let suffix = format!(".{name}");
    let with_suffix = known.filter(|candidate| normalized(candidate).ends_with(&suffix));
    let shortest_with_suffix = with_suffix.min_by_key(|candidate| candidate.len());

    match closest {
        Some((distance, candidate)) if distance <= 1 || shortest_with_suffix.is_none() => Some(candidate.to_owned()),
        _ => shortest_with_suffix.map(str::to_owned),
    }
}

fn normalized(name: &str) -> String {
    name.to_lowercase().replace(['_', '-'], ".")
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
