//! Users and ACLs: what was acknowledged must be on every node, and only the first password of an administrator counts.

use std::sync::Arc;

use super::clients::Late;
use super::{ProcessEvent, World};
use crate::administrator::first_password;
use crate::host::Effects;
use crate::ledger::Violation;

/// The user that each node wants to create at its start, with a password of its own.
const FIRST_USER: &str = "admin";

impl World {
    pub(super) fn administer(&mut self, lives: &[u64]) -> Result<(), Violation> {
        self.create_first_user();
        self.administrator.look(lives, self.now_us)?;
        // A story needs the controller's log to itself.
        if self.is_quiet || !self.is_disturbed || self.administrator.pending.is_some() {
            return Ok(());
        }
        let Some(host) = self.any() else { return Ok(()) };
        let request = self.administrator.request();
        let pending = self.ask(host, Late::Unread, move |node, clock, effects| {
            Some(Box::pin(node.send_to_controller(request, clock, effects)))
        });
        self.administrator.pending = Some(pending);
        Ok(())
    }

    /// Lets all nodes create the same user, each with another password, until they know of one.
    fn create_first_user(&mut self) {
        for host in 0..self.hosts.len() {
            let image = self.hosts[host].node().map(|node| node.image());
            if image.is_none_or(|image| image.security.credentials.of_user(FIRST_USER).is_some()) {
                continue;
            }
            let request = first_password(FIRST_USER, host as u64);
            let visit = move |node: &Arc<_>, clock, effects: &mut Effects| {
                drop(highwater_node::Node::send_to_controller(node, request, clock, effects));
            };
            self.inside(0, host, ProcessEvent::Client(Box::new(visit)));
        }
    }

    /// Checks that no node ever shows another first password.
    pub(super) fn compare_first_passwords(&mut self) -> Result<(), Violation> {
        for host in &self.hosts {
            let Some(image) = host.node().map(|node| node.image()) else { continue };
            let Some(found) = image.security.credentials.of_user(FIRST_USER) else { continue };
            let first = self.first_password.get_or_insert_with(|| found.clone());
            if first != found {
                let (node_id, of) = (host.node_id, FIRST_USER);
                return Err(Violation(format!("node {node_id} shows another password of {of} than was stored first")));
            }
        }
        Ok(())
    }

    /// Checks that all nodes have the same users and ACLs, and everything that was acknowledged.
    pub(super) fn settle_security(&mut self) -> Result<(), Violation> {
        let newest = self.newest_image().unwrap_or_default();
        if self.first_password.is_none() {
            return Err(Violation(format!("no node could create the user {FIRST_USER}")));
        }
        for host in &self.hosts {
            let image = host.node().map(|node| node.image()).unwrap_or_default();
            if image.security != newest.security {
                return Err(Violation(format!("node {} has other users or ACLs than the newest image", host.node_id)));
            }
        }
        self.administrator.check(&newest.security)
    }
}
