//! Fencing of silent brokers.

use uuid::Uuid;

use super::change::{Change, Kind};
use super::image::{Broker, Image};

/// Fences a broker, unless it has registered with another data directory since: then the report is about the one before.
pub(super) fn changes(image: &Image, node_id: i32, directory_id: Uuid) -> Vec<Change> {
    let Some(broker) = image.brokers.get(&node_id) else { return Vec::new() };
    if broker.directory_id != directory_id || broker.is_fenced {
        return Vec::new();
    }

    let fenced = Broker { is_fenced: true, ..broker.clone() };
    vec![Kind::Broker(fenced.as_change()).into()]
}
