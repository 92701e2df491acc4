//! The view that readers see. It is published when its entry is committed, and read without the replica's lock.

use highwater_protocol::ids::LeaderEpoch;
use parking_lot::RwLock;

/// The view of a replica that serves.
#[derive(Clone, Debug)]
pub struct Serving<V> {
    /// The machine's view as of the last committed entry that changed it.
    pub view: V,
    /// The term in which the replica leads.
    pub epoch: LeaderEpoch,
}

struct PublishedState<V> {
    view: Option<V>,
    leads_in: Option<LeaderEpoch>,
}

/// The published view, and whether this replica serves it as the leader.
pub(crate) struct PublishedView<V>(RwLock<PublishedState<V>>);

impl<V: Clone> PublishedView<V> {
    pub(crate) fn empty() -> Self {
        Self(RwLock::new(PublishedState { view: None, leads_in: None }))
    }

    /// The view if this replica leads, otherwise `None`.
    pub(crate) fn serving(&self) -> Option<Serving<V>> {
        let state = self.0.read();
        let epoch = state.leads_in?;
        state.view.clone().map(|view| Serving { view, epoch })
    }

    /// The newest view that is known to be committed, whichever node leads.
    pub(crate) fn committed(&self) -> Option<V> {
        self.0.read().view.clone()
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.0.read().leads_in.is_some()
    }

    /// Publishes a new view, if there is one, and the epoch in which this replica leads, if it does. Returns whether it
    /// has just become the leader.
    pub(crate) fn set(&self, view: Option<V>, leads_in: Option<LeaderEpoch>) -> bool {
        let mut state = self.0.write();
        state.view = view.or(state.view.take());
        let began = leads_in.is_some() && state.leads_in != leads_in;
        state.leads_in = leads_in;
        began
    }

    /// Removes the view.
    pub(crate) fn clear(&self) {
        *self.0.write() = PublishedState { view: None, leads_in: None };
    }
}
