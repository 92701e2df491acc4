//! Disks and links that work, but slowly or halfway. These faults last long, and others come and go meanwhile.

use super::{Event, SECOND, World};
use crate::link::{Link, LinkTrouble};
use crate::nemesis::Fault;

impl World {
    /// The link from one host to another.
    pub fn link(&mut self, from: usize, to: usize) -> &mut Link {
        self.network.links.entry((self.nodes[from], self.nodes[to])).or_default()
    }

    /// Gives all links from a host this trouble.
    pub fn trouble_from(&mut self, host: usize, trouble: LinkTrouble) {
        for other in (0..self.hosts.len()).filter(|other| *other != host) {
            self.link(host, other).trouble = Some(trouble);
        }
    }

    /// The same for all links to it.
    pub fn trouble_to(&mut self, host: usize, trouble: LinkTrouble) {
        for other in (0..self.hosts.len()).filter(|other| *other != host) {
            self.link(other, host).trouble = Some(trouble);
        }
    }

    /// Blocks both directions between two hosts.
    pub fn cut_link(&mut self, one: usize, other: usize) {
        self.link(one, other).trouble = Some(LinkTrouble::Blocked);
        self.link(other, one).trouble = Some(LinkTrouble::Blocked);
    }

    /// Limits a disk to so many bytes a second.
    pub fn limit_disk(&mut self, host: usize, rate: u64) {
        self.hosts[host].disk_rate = Some(rate);
    }

    /// Ends all these faults.
    pub fn end_slowness(&mut self) {
        self.network.links.values_mut().for_each(|link| link.trouble = None);
        for host in &mut self.hosts {
            host.disk_rate = None;
            host.disk_busy_until_us = 0;
        }
    }

    pub(super) fn begin_slowness(&mut self, fault: Fault, host: usize, lasts_us: u64) {
        self.at(lasts_us, Event::EndSlowness);
        let trouble = match fault {
            Fault::SickDisk => {
                let rate = self.chance.between(300, 3000);
                return self.limit_disk(host, rate);
            }
            Fault::CutLink => return self.cut_link(host, (host + 1) % self.hosts.len()),
            Fault::NarrowLinks => LinkTrouble::Rate(self.chance.between(25_000, 100_000)),
            Fault::LargeFramesLost => LinkTrouble::LosesLargeFrames,
            _ => LinkTrouble::Blocked,
        };
        if self.chance.below(2) == 0 {
            self.trouble_from(host, trouble);
        } else {
            self.trouble_to(host, trouble);
        }
    }

    /// Lets the next flush wait for the bytes of the one that is about to run. A disk that took longer would count as stuck.
    pub(super) fn occupy_disk(&mut self, host: usize) {
        let host = &mut self.hosts[host];
        if let Some(rate) = host.disk_rate
            && let Some(node) = host.node()
        {
            let takes_us = node.unflushed_bytes() as u64 * SECOND / rate;
            host.disk_busy_until_us = self.now_us + takes_us.min(5 * SECOND);
        }
    }
}
