//! Finishes the promotion of mirrored topics: each leader ends the mirror in its log, and then tells the controller
//! where.

use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::{Edit, PartitionEnd};
use highwater_core::data::mirror::MirrorRequest;
use highwater_core::{controller, data};
use highwater_protocol::ids::{Monotonic, PartitionId};
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::PROMOTION_RETRY_MS;
use crate::node::controller_client;
use crate::node::local::LocalNode;
use crate::replica::replies::Reply;

/// Finishes the promotion of the mirrored partitions that this node leads.
#[derive(Default)]
pub(crate) struct Promotions {
    round: Mutex<PromotionRound>,
}

/// The partitions that were asked for their end offsets.
#[derive(Default)]
struct PromotionRound {
    asked: Vec<(PartitionId, Reply<data::Reply>)>,
    next_round: Monotonic,
}

impl Promotions {
    /// Reports the committed end offsets of promoted partitions to the controller, and asks again for those that the
    /// image lacks.
    pub(crate) fn finish(&self, local: &LocalNode, image: &Image, clock: Clock, outbox: &mut dyn Outbox) {
        let round = &mut *self.round.lock();
        let mut ends = Vec::new();
        round.asked.retain_mut(|((topic_id, partition), reply)| match reply.try_take() {
            Some(Ok(data::Reply::Position(position))) if position.has_ended => {
                let topic_id = topic_id.as_bytes().to_vec();
                ends.push(PartitionEnd { topic_id, partition: *partition, end: position.next_offset.0 });
                false
            }
            answer => answer.is_none(),
        });
        if !ends.is_empty() {
            let request = controller::Request::EditMirror(Box::new(Edit::ended(ends)), local.static_config().clone());
            drop(controller_client::send_to_controller(local, request, clock, outbox));
        }

        if round.asked.is_empty() && round.next_round <= clock.now {
            round.asked = ask_for_ends(local, image, clock, outbox);
            if !round.asked.is_empty() {
                round.next_round = clock.now.after_ms(PROMOTION_RETRY_MS);
            }
        }
    }

    /// Panics if the end offsets of promoted partitions are being requested, and no time is set for the next round of
    /// requests.
    pub(crate) fn check_invariants(&self) {
        let round = self.round.lock();
        assert!(round.asked.is_empty() || round.next_round > Monotonic(0), "the next round has no pause before it");
    }
}

fn ask_for_ends(
    local: &LocalNode,
    image: &Image,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Vec<(PartitionId, Reply<data::Reply>)> {
    let mut asked = Vec::new();
    for topic in image.mirrors.promoting() {
        for (partition, _) in (0..).zip(&topic.ends).filter(|(_, end)| **end < 0) {
            let Some(replica) = local.replicas.data(topic.uuid(), partition) else { continue };
            let Some(serving) = replica.serving() else { continue };
            // The same request came with the image, but a leadership transfer may have rejected it.
            drop(replica.submit(data::Request::UpdateConfig, clock, outbox));
            let request = data::Request::Mirror(serving.epoch, MirrorRequest::Position);
            asked.push(((topic.uuid(), partition), replica.submit(request, clock, outbox)));
        }
    }
    asked
}
