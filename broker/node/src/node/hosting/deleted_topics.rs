//! Names of deleted topics. A consumer that still subscribes to a deleted topic keeps asking for its metadata, which
//! must not create the topic again.

use std::collections::BTreeSet;
use std::sync::Arc;

use highwater_core::controller::image::Image;
use parking_lot::Mutex;

use crate::limits::DELETED_NAMES;
use crate::node::local::LocalNode;

/// The topics that were deleted since the node started, and not created again.
#[derive(Default)]
pub(crate) struct DeletedTopics(Mutex<DeletedNames>);

#[derive(Default)]
struct DeletedNames {
    image: Arc<Image>,
    names: BTreeSet<String>,
}

impl DeletedTopics {
    /// Compares an image with the previous one.
    pub(crate) fn update(&self, image: &Arc<Image>) {
        let mut state = self.0.lock();
        if Arc::ptr_eq(&state.image, image) {
            return;
        }
        let before = std::mem::replace(&mut state.image, Arc::clone(image));
        for (old, new) in image.topics_changed_since(&before) {
            match (old, new) {
                (_, Some(created)) => {
                    state.names.remove(&created.name);
                }
                (Some(deleted), None) if state.names.len() < DELETED_NAMES => {
                    state.names.insert(deleted.name.clone());
                }
                _ => {}
            }
        }
    }

    /// Whether a topic of this name was deleted since this node started, and not created again.
    pub(crate) fn contains(&self, local: &LocalNode, topic: &str) -> bool {
        self.update(&local.image());
        self.0.lock().names.contains(topic)
    }

    /// Panics if a topic of the last image counts as deleted, or too many names are kept.
    pub(crate) fn check_invariants(&self) {
        let state = self.0.lock();
        assert!(state.names.len() <= DELETED_NAMES, "too many names of deleted topics are kept");
        for name in &state.names {
            assert!(state.image.topic(name).is_none(), "topic {name} exists and counts as deleted");
        }
    }
}
