//! The language of `--partitions`: a list such as `0,2,4-6`.

/// The largest number of partitions in a list.
const MAX_COUNT: usize = 100_000;

/// Partition numbers, sorted and without duplicates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Partitions(pub Vec<i32>);

impl Partitions {
    /// Parses a list.
    pub fn parse(text: &str) -> Result<Self, String> {
        let wrong = || format!("{text} is not a list of partitions: write numbers and ranges, as in 0,2,4-6");

        let mut partitions = Vec::new();
        for part in text.split(',') {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            let first = parse_number(first).ok_or_else(wrong)?;
            let last = parse_number(last).ok_or_else(wrong)?;

            let remaining = MAX_COUNT.saturating_sub(partitions.len());
            let fits = usize::try_from(last.saturating_sub(first)).is_ok_and(|more| more < remaining);
            if first > last || !fits {
                return Err(wrong());
            }
            partitions.extend(first..=last);
        }

        partitions.sort_unstable();
        partitions.dedup();
        Ok(Self(partitions))
    }
}

fn parse_number(text: &str) -> Option<i32> {
    text.trim().parse().ok().filter(|number| *number >= 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_ranges_are_parsed() {
        assert_eq!(Partitions::parse("4-6,0,2,5"), Ok(Partitions(vec![0, 2, 4, 5, 6])));
        for text in ["", "x", "-1", "3-1", "1,", "0-2000000000", "1-"] {
            assert!(Partitions::parse(text).is_err(), "{text}");
        }
    }
}
