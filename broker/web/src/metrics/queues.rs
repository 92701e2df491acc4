//! Metrics of the queues that this node leads or has led.

use std::collections::BTreeMap;

use highwater_core::controller::image::Image;
use highwater_features::server::Server;
use highwater_services::base::page::Page;
use uuid::Uuid;

use super::lag::escape_label;

pub(super) fn write(page: &mut Page, server: &Server) {
    let image = server.image();
    page.gauge(
        "highwater_share_sessions",
        "Share sessions: one for each share consumer that fetches here.",
        server.data().queues().sessions.len(),
    );

    page.family(
        "highwater_queue_dead_letters_total",
        "counter",
        "Dead letters that were written for the records of a topic.",
    );
    let written = server.data().queues().written_dead_letters.lock().clone();
    for ((group, topic_id), count) in written {
        if let Some(labels) = queue_labels(&image, &group, topic_id) {
            page.sample("highwater_queue_dead_letters_total", &labels, count);
        }
    }

    page.family(
        "highwater_queue_dropped_total",
        "counter",
        "Records that left a queue without being done, and without a dead letter.",
    );
    for ((group, topic_id, reason), count) in server.node().dropped_records() {
        if let Some(labels) = queue_labels(&image, &group, topic_id) {
            page.sample("highwater_queue_dropped_total", &format!("{labels},reason=\"{}\"", reason.name()), count);
        }
    }

    let mut unwritten: BTreeMap<String, usize> = BTreeMap::new();
    for (id, (count, _)) in server.data().queues().unwritten_dead_letters.lock().iter() {
        if let Some(labels) = queue_labels(&image, &id.group, id.topic_id) {
            *unwritten.entry(labels).or_default() += count;
        }
    }
    page.family(
        "highwater_queue_unwritten_letters",
        "gauge",
        "Records that wait because their dead letters cannot be written.",
    );
    for (labels, count) in unwritten {
        page.sample("highwater_queue_unwritten_letters", &labels, count);
    }
}

/// Returns the metric labels of a share group and a topic, or `None` if the topic does not exist.
fn queue_labels(image: &Image, group: &str, topic_id: Uuid) -> Option<String> {
    let topic = image.topic_by_id(topic_id)?;
    Some(format!("group=\"{}\",topic=\"{}\"", escape_label(group), topic.name))
}
