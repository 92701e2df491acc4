//! The commands about the mirror `old`, and the offsets that it copies.

use highwater_core::controller;
use highwater_core::controller::mirrors::{Action, Edit, Mirror, PartitionEnd, Promotion, SourceTopic, SourceTopics};
use highwater_core::group::{Request, SavedGroup, SavedOffset};
use highwater_core::queue::Origin;

use super::TestGroup;
use crate::transcript::Command;

impl TestGroup {
    /// The mirror has the topic `t`, with two partitions.
    pub(super) fn run_mirror(&mut self, command: &Command<'_>) -> String {
        let mirror = Mirror { name: "old".to_owned(), id: vec![1; 16], revision: 1, ..Mirror::default() };
        let topic_id = self.topic_id("t").as_bytes().to_vec();
        let numbers = command.words.iter().filter_map(|word| word.parse::<i64>().ok());
        let edits = match command.name {
            "mirror" => {
                let new_id = self.draw().as_bytes().to_vec();
                let topics = vec![SourceTopic { name: "t".to_owned(), new_id, partitions: 2, ..Default::default() }];
                vec![
                    Edit::new(&mirror, Action::Put(mirror.clone())),
                    Edit::new(&mirror, Action::Topics(SourceTopics { topics })),
                ]
            }
            "promote" => {
                let promotion = Promotion { topics: [("t".to_owned(), 2)].into(), ..Promotion::default() };
                vec![Edit::new(&mirror, Action::Promote(promotion))]
            }
            // `ended END END`
            "ended" => {
                let end = |(partition, end)| PartitionEnd { topic_id: topic_id.clone(), partition, end };
                vec![Edit::ended((0..).zip(numbers).map(end).collect())]
            }
            "delete-mirror" => vec![Edit::new(&mirror, Action::Delete(()))],
            // `copy GROUP OFFSET OFFSET`, with `counted` for a group that consumers have joined
            "copy" => {
                let partition_count = command.has("counted").then_some(2);
                let first = SavedOffset { topic_id, topic: "t".to_owned(), partition_count, ..SavedOffset::default() };
                let offsets =
                    (0..).zip(numbers).map(|(partition, offset)| SavedOffset { partition, offset, ..first.clone() });
                let share_origin = command.has("share").then_some(Origin::Members.into());
                let id = command.words[0].to_owned();
                return self.decide(Request::Copy(SavedGroup { id, share_origin, offsets: offsets.collect() }));
            }
            other => panic!("no command {other}"),
        };
        edits
            .into_iter()
            .for_each(|edit| self.control(controller::Request::EditMirror(edit.into(), Default::default())));
        String::new()
    }
}
