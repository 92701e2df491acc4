//! Warns of internal topics with two replicas. All groups or transactions depend on them, and no user has chosen them knowingly.

use highwater_client::Topic;

use crate::wording;

/// Returns a warning for each internal topic that has partitions with two replicas, which tolerate no failure.
pub(super) fn warnings(topics: &[Topic], brokers: usize) -> Vec<String> {
    let mut warnings = Vec::new();
    for topic in topics.iter().filter(|topic| topic.is_internal) {
        let of_two: Vec<_> = topic.partitions.iter().filter(|partition| partition.replicas.len() == 2).collect();
        let Some(first) = of_two.first() else { continue };

        let name = &topic.name;
        let index = first.index;
        let advice = if brokers < 3 {
            "add a third node".to_owned()
        } else {
            format!(
                "add a third replica to each, for example with `highwater partition move {name} {index} --to A,B,C`"
            )
        };
        let partitions = wording::count(of_two.len(), "partition");
        warnings
            .push(format!("{name} has two replicas of {partitions}, and needs both, so no node may stop: {advice}"));
    }
    warnings
}
