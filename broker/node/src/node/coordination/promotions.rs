//! Finishes the promotion of mirrored topics: each leader ends the mirror in its log, and then tells the controller where.

use highwater_core::controller;
use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::{Edit, PartitionEnd};
use highwater_core::data;
use highwater_core::data::mirror::MirrorRequest;
use highwater_protocol::ids::{Monotonic, PartitionId};

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::PROMOTION_RETRY_MS;
use crate::node::Node;
use crate::replica::replies::Reply;

/// The partitions that were asked for their ends.
#[derive(Default)]
pub(crate) struct Promotions {
    asked: Vec<(PartitionId, Reply<data::Reply>)>,
    next_round: Monotonic,
}

impl Node {
    /// Reports the ends that are committed, and asks again for those that the image still lacks.
    pub(crate) fn finish_promotions(&self, image: &Image, clock: Clock, outbox: &mut dyn Outbox) {
        let promotions = &mut *self.promotions.lock();
        let mut ends = Vec::new();
        promotions.asked.retain_mut(|((topic_id, partition), reply)| match reply.try_take() {
            Some(Ok(data::Reply::Position(position))) if position.has_ended => {
                let topic_id = topic_id.as_bytes().to_vec();
                ends.push(PartitionEnd { topic_id, partition: *partition, end: position.next_offset.0 });
                false
            }
            answer => answer.is_none(),
        });
        if !ends.is_empty() {
            let request = controller::Request::EditMirror(Box::new(Edit::ended(ends)), self.static_config().clone());
            drop(self.send_to_controller(request, clock, outbox));
        }

        if promotions.asked.is_empty() && promotions.next_round <= clock.now {
            promotions.asked = self.ask_for_ends(image, clock, outbox);
            if !promotions.asked.is_empty() {
                promotions.next_round = clock.now.after_ms(PROMOTION_RETRY_MS);
            }
        }
    }

    fn ask_for_ends(
        &self,
        image: &Image,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Vec<(PartitionId, Reply<data::Reply>)> {
        let mut asked = Vec::new();
        for topic in image.mirrors.promoting() {
            for (partition, _) in (0..).zip(&topic.ends).filter(|(_, end)| **end < 0) {
                let Some(replica) = self.data(topic.uuid(), partition) else { continue };
                let Some(serving) = replica.serving() else { continue };
                // The same request came with the image, but a leadership transfer may have rejected it.
                drop(replica.submit(data::Request::UpdateConfig, clock, outbox));
                let request = data::Request::Mirror(serving.epoch, MirrorRequest::Position);
                asked.push(((topic.uuid(), partition), replica.submit(request, clock, outbox)));
            }
        }
        asked
    }
}
