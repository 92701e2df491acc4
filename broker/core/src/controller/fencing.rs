//! Fences brokers that send no heartbeats.

use uuid::Uuid;

use super::change::{Change, Kind};
use super::image::{Broker, Image};

/// Returns the change that fences a broker. There is none if the broker has registered with another data directory
/// since, because the report is then about its predecessor.
pub(super) fn changes(image: &Image, node_id: i32, directory_id: Uuid) -> Vec<Change> {
    let Some(broker) = image.brokers.get(&node_id) else { return Vec::new() };
    if broker.directory_id != directory_id || broker.is_fenced {
        return Vec::new();
    }

    let fenced = Broker { is_fenced: true, ..broker.clone() };
    vec![Kind::Broker(fenced.as_change()).into()]
}
