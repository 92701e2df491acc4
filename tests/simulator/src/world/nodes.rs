//! An operator adds, drains and removes nodes, and balances the cluster. Each plan starts from the image of one node, which may be
//! stale.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_core::controller::image::Image;
use highwater_core::controller::operations::{
    Mode, NodeAddress, Operation, Plan, Removal, Usage, plan_balance, plan_removal,
};
use highwater_node::{Node, NodeUsage};
use highwater_storage::disk::sim::SimDisk;

use super::{Event, ProcessEvent, World};
use crate::host::Effects;
use crate::ledger::Violation;

impl World {
    /// Spreads the hosts over racks, before they start.
    pub fn in_racks(mut self, racks: usize) -> Self {
        self.hosts.iter_mut().enumerate().for_each(|(at, host)| host.rack = Some(format!("rack{}", at % racks)));
        self
    }

    /// Keeps all but the first hosts switched off until they are added. No configuration names them, and theirs name only the first
    /// host.
    pub fn founded_by(mut self, founders: usize) -> Self {
        let first = self.nodes[..founders].to_vec();
        for (at, host) in self.hosts.iter_mut().enumerate() {
            host.is_off = at >= founders;
            host.configured = Some(if host.is_off { vec![first[0], host.node_id] } else { first.clone() });
        }
        self
    }

    /// Adds a host's node to the cluster, and switches the host on.
    pub fn add(&mut self, host: usize) -> Result<(), Violation> {
        self.control(Request::Operate(self.addition(host)))?;
        self.switch_on(host);
        Ok(())
    }

    /// Cuts the power of a host until it is switched on again.
    pub fn switch_off(&mut self, host: usize) {
        self.fall(host, true);
        self.hosts[host].is_off = true;
    }

    /// Starts a host that was switched off.
    pub fn switch_on(&mut self, host: usize) {
        self.hosts[host].is_off = false;
        self.at(0, Event::Start(host));
    }

    /// Starts a balance. Returns the number of its moves.
    pub fn balance(&mut self) -> Result<usize, Violation> {
        self.operate_with(|node, usage| Ok(Operation::Balance(Plan { moves: plan_balance(&node.image(), usage) })))
    }

    /// Starts to drain a node.
    pub fn drain(&mut self, host: usize) -> Result<usize, Violation> {
        let node_id = self.nodes[host];
        self.operate_with(|node, _| node.plan_drain(node_id).map_err(|rejection| rejection.message))
    }

    /// Ends the maintenance or the removal of a node.
    pub fn undrain(&mut self, host: usize) -> Result<usize, Violation> {
        let node_id = self.nodes[host];
        self.operate_with(|_, _| Ok(Operation::Undrain(node_id)))
    }

    /// Starts to remove a node. Returns the number of moves.
    pub fn remove(&mut self, host: usize) -> Result<usize, Violation> {
        let node_id = self.nodes[host];
        self.operate_with(|node, usage| {
            let moves = plan_removal(&node.image(), usage, node_id).map_err(|rejection| rejection.message)?;
            Ok(Operation::Remove(Removal { node_id, moves }))
        })
    }

    /// The newest image that any node has.
    pub fn image(&self) -> Arc<Image> {
        self.newest_image().unwrap_or_default()
    }

    /// Whether a node runs on a host.
    pub fn is_running(&self, host: usize) -> bool {
        self.hosts[host].node().is_some()
    }

    /// Number of frames that each host has sent so far.
    pub fn frames(&self) -> Vec<u64> {
        self.hosts.iter().map(|host| host.frames).collect()
    }

    /// Lets a random node plan an operation, with what the nodes have that it hears from, and send it to the controller.
    fn operate_with(
        &mut self,
        plan: impl FnOnce(&Node, &Usage) -> Result<Operation, String>,
    ) -> Result<usize, Violation> {
        let running: Vec<usize> = (0..self.hosts.len()).filter(|host| self.is_running(*host)).collect();
        let host = *self.chance.pick(&running).ok_or_else(|| Violation("no node is running".to_owned()))?;
        let node = self.node(host);
        let others = self.hosts.iter().filter(|other| node.is_alive(other.node_id));
        let answers: BTreeMap<i32, NodeUsage> =
            others.filter_map(|other| Some((other.node_id, other.node()?.local_usage(true)))).collect();
        let operation = plan(node, &NodeUsage::joined(&answers)).map_err(Violation)?;
        let moves = operation.moves().len();
        let visit = move |node: &Arc<Node>, clock, effects: &mut Effects| {
            drop(node.send_to_controller(Request::Operate(operation), clock, effects));
        };
        self.inside(0, host, ProcessEvent::Client(Box::new(visit)));
        Ok(moves)
    }

    fn addition(&self, host: usize) -> Operation {
        let node_id = self.nodes[host];
        Operation::Add(NodeAddress { node_id, address: format!("host{node_id}:9093") })
    }

    /// Whether every host has an active node.
    pub(super) fn all_nodes_stay(&self) -> bool {
        let image = self.image();
        self.nodes
            .iter()
            .all(|node_id| image.brokers.contains_key(node_id) && image.operations.mode(*node_id) == Mode::Active)
    }

    /// Whether the cluster has removed the node of a host.
    pub(super) fn is_removed(&self, host: usize) -> bool {
        matches!(self.image().operations.mode(self.nodes[host]), Mode::Stopping | Mode::Removed)
    }

    /// Ends the process of a node that knows that it was removed.
    pub(super) fn stop_if_removed(&mut self, host: usize) {
        if self.hosts[host].node().is_some_and(|node| node.is_removed()) {
            self.fall(host, false);
        }
    }

    /// Undrains nodes after a while, and adds a new node for each that was removed.
    pub(super) fn bring_nodes_back(&mut self, image: &Image) {
        // While the nodes with the newest image are down, an older one could show a node as it was before it was added again.
        let index = self.hosts.iter().filter_map(|host| host.node()).map(|node| node.image_index()).max().unwrap_or(0);
        if index < self.seen_image_index {
            return;
        }
        self.seen_image_index = index;
        for host in 0..self.hosts.len() {
            match image.operations.mode(self.nodes[host]) {
                Mode::Drained if !self.is_disturbed || self.chance.below(3) == 0 => drop(self.undrain(host)),
                Mode::Leaving if self.is_disturbed && self.chance.below(10) == 0 => {
                    drop(self.operate_with(|_, _| Ok(Operation::Cancel(()))));
                }
                Mode::Removed => {
                    self.fall(host, false);
                    self.hosts[host].is_off = true;
                    self.hosts[host].insert(SimDisk::new());
                    let addition = self.addition(host);
                    drop(self.operate_with(|_, _| Ok(addition)));
                }
                Mode::Active if self.hosts[host].is_off => self.switch_on(host),
                _ => {}
            }
        }
    }
}
