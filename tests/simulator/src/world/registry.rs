//! The schema registry: edits race through all nodes, and no image may ever contradict another.

use highwater_core::controller::{Reply, Request};

use super::World;
use super::clients::Late;
use crate::ledger::Violation;
use crate::pending_request::PendingRequest;
use crate::registrar::any_request;

/// Edits that are sent at the same moment.
const RACERS: usize = 2;

impl World {
    /// Sends a request for the controller to a host.
    pub fn ask_through(&mut self, host: usize, request: Request) -> PendingRequest<Reply> {
        self.ask(host, Late::Read, move |node, clock, effects| {
            Some(Box::pin(node.send_to_controller(request, clock, effects)))
        })
    }

    /// Checks the registry of each running node.
    pub fn compare_schemas(&mut self) -> Result<(), Violation> {
        let mut images = self.hosts.iter().filter_map(|host| host.node()).map(|node| node.image());
        images.try_for_each(|image| self.registrar.check(&image.registry))
    }

    pub(super) fn edit_schemas(&mut self) {
        // A story needs the controller's log to itself.
        if self.is_quiet || !self.is_disturbed || self.chance.below(4) != 0 {
            return;
        }
        for _ in 0..RACERS {
            let Some(host) = self.any() else { return };
            if let Some(request) = any_request(&self.node(host).image().registry, &mut self.chance) {
                drop(self.ask_through(host, request));
            }
        }
    }

    /// Checks that all nodes have the same registry in the end.
    pub(super) fn settle_schemas(&mut self) -> Result<(), Violation> {
        let newest = self.newest_image().unwrap_or_default();
        match self.hosts.iter().find(|host| host.node().is_some_and(|node| node.image().registry != newest.registry)) {
            Some(host) => Err(Violation(format!("node {} has other schemas than the newest image", host.node_id))),
            None => self.compare_schemas(),
        }
    }
}
