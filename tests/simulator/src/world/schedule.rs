//! Actions for exact schedules. No client acts by itself: the schedule sends each request, and starts each compaction.

use std::sync::Arc;

use futures_util::FutureExt;
use highwater_core::controller::features::Supported;
use highwater_core::controller::{Reply, Request};
use highwater_node::limits::HEARTBEAT_MS;
use highwater_node::{Clock, Node};
use highwater_protocol::ids::PartitionId;

use super::{Event, MOMENT_MS, Meanwhile, World};
use crate::host::{Effects, true_time};
use crate::ledger::Violation;
use crate::pending_request::{FutureReply, Outcome, PendingRequest};
use crate::session::{Answer, Call, Session};

/// How long a schedule waits for something that has to happen.
const PATIENCE_MS: u64 = 15_000;

impl World {
    /// Starts the cluster for a schedule.
    pub fn scheduled(mut self) -> Result<Self, Violation> {
        self.is_scheduled = true;
        self.begin_calmly()
    }

    /// Prepares a schedule for a cluster that cannot serve yet.
    pub fn scheduled_without_waiting(mut self) -> Self {
        self.is_scheduled = true;
        self.calm_down();
        self
    }

    /// Ends the regular comparison of committed records, which reads every byte on every replica.
    pub(crate) fn stop_comparing(&mut self) {
        self.events.retain(|_, event| !matches!(event, Event::Look));
    }

    /// The simulated time.
    pub(crate) fn now_us(&self) -> u64 {
        self.now_us
    }

    /// The node of a running host.
    pub fn node(&self, host: usize) -> &Arc<Node> {
        self.hosts[host].node().expect("the node is running")
    }

    /// Lets the next process on a host support these feature levels.
    pub fn install(&mut self, host: usize, release: Supported) {
        self.hosts[host].release = release;
    }

    /// Gives the next process on a host so much memory.
    pub fn limit_memory(&mut self, host: usize, bytes: usize) {
        self.hosts[host].memory_bytes = bytes;
    }

    /// Sets the wall clock of a host forward.
    pub fn skew(&mut self, host: usize, ms: i64) {
        self.hosts[host].skew_ms += ms;
    }

    /// Makes the monotonic clock of a host fast by this many thousandths.
    pub fn drift(&mut self, host: usize, thousandths: i64) {
        self.hosts[host].drift_by(thousandths, self.now_us);
    }

    /// What a right wall clock shows.
    pub fn true_time(&self) -> i64 {
        true_time(self.now_us)
    }

    /// Sets all wall clocks forward, and waits until the nodes have compared them.
    pub fn skew_all(&mut self, ms: i64) -> Result<(), Violation> {
        self.hosts.iter_mut().for_each(|host| host.skew_ms += ms);
        self.live(3 * HEARTBEAT_MS)
    }

    /// Lets time pass on all hosts, without any event in between.
    pub fn skip(&mut self, ms: u64) {
        self.hosts.iter_mut().for_each(|host| host.skip(ms));
    }

    /// Leaves no free space on a host's disk.
    pub fn fill_disk(&mut self, host: usize) {
        self.hosts[host].limit(0);
    }

    /// Leaves this many bytes free on a host's disk.
    pub fn leave_free(&mut self, host: usize, bytes: u64) {
        let space = self.node(host).store().check_space();
        self.hosts[host].limit(space.total - space.free + bytes);
    }

    /// Waits for the end of a host's pause.
    pub fn wait_until_awake(&mut self, host: usize) -> Result<(), Violation> {
        assert!(self.hosts[host].paused_until_us > self.now_us, "the pause was too short for the schedule");
        self.pass(self.hosts[host].paused_until_us)
    }

    /// Makes a host the leader of a partition, and the preferred one, so that leadership stays there.
    pub fn lead(&mut self, place: PartitionId, host: usize) -> Result<(), Violation> {
        let mut hosts = self.hosts_of(place);
        hosts.sort_by_key(|other| *other != host);
        self.move_to(place, &hosts);
        self.live(MOMENT_MS)?;
        for _ in 0..PATIENCE_MS / MOMENT_MS {
            if self.serving(place) == Some(host) {
                return Ok(());
            }
            self.hand_to(place, host);
            self.live(MOMENT_MS)?;
        }
        Err(Violation(format!("host {host} does not become the leader of {place:?}")))
    }

    /// Asks the controller, and waits for its reply.
    pub fn control(&mut self, request: Request) -> Result<Reply, Violation> {
        let host = self.controller()?;
        let reply = self.with(host, |node, clock, effects| node.send_to_controller(request, clock, effects));
        self.live(MOMENT_MS)?;
        reply
            .and_then(|reply| reply.now_or_never()?.ok())
            .ok_or_else(|| Violation("the controller does not reply".to_owned()))
    }

    /// Lets any request arrive at a host now. It is lost if no node runs there.
    pub fn visit<T>(
        &mut self,
        host: usize,
        submit: impl FnOnce(&Arc<Node>, Clock, &mut Effects) -> FutureReply<T>,
    ) -> PendingRequest<T> {
        let pending = PendingRequest::new((host, self.hosts[host].lives), self.now_us);
        pending.slot().replace(Some(self.with(host, submit).flatten()));
        pending
    }

    /// Lets a request arrive at the leader now.
    pub fn submit(&mut self, session: &mut Session, call: &Call) -> Result<PendingRequest<Answer>, Violation> {
        let (place, unused_id) = (self.destination(session, call), self.unused_producer_id());
        let host = self.led(place)?;
        self.connect(session, place, host);
        let pending = PendingRequest::new((host, self.hosts[host].lives), self.now_us);
        let reply =
            self.with(host, |node, clock, effects| session.submit(call, place, unused_id, node, clock, effects));
        pending.slot().replace(reply);
        Ok(pending)
    }

    /// Returns the state of a request.
    pub(crate) fn outcome<T>(&self, pending: &mut PendingRequest<T>) -> Outcome<T> {
        pending.look(&self.lives(), self.now_us)
    }

    /// Waits for a response. Returns `None` if the client gets none from a leader.
    pub fn response<T>(&mut self, mut pending: PendingRequest<T>) -> Result<Option<T>, Violation> {
        loop {
            match self.outcome(&mut pending) {
                Outcome::Waits => self.live(1)?,
                Outcome::Answered(answer) => return Ok(answer.ok()),
                Outcome::Lost => return Ok(None),
            }
        }
    }

    /// Repeats a request until it has a final response.
    pub fn call(&mut self, session: &mut Session, call: Call) -> Result<Answer, Violation> {
        let until = self.now_us + PATIENCE_MS * 1000;
        loop {
            let pending = self.submit(session, &call)?;
            match self.response(pending)? {
                Some(answer) if !answer.is_retriable() => {
                    session.note(&call, answer);
                    return Ok(answer);
                }
                last if self.now_us > until => {
                    return Err(Violation(format!("the producer is stuck: {call:?} gets {last:?}")));
                }
                _ => {
                    session.disconnect();
                    self.live(MOMENT_MS)?;
                }
            }
        }
    }

    /// The same for a request that must succeed.
    pub fn succeed(&mut self, session: &mut Session, call: Call) -> Result<Answer, Violation> {
        match self.call(session, call.clone())? {
            Answer::Rejected(code) => Err(Violation(format!("{call:?} is rejected with {code:?}"))),
            answer => Ok(answer),
        }
    }

    /// Runs a pass of compaction on a host. Returns whether a log was due.
    pub fn compact(&mut self, host: usize) -> bool {
        self.with(host, |node, clock, effects| node.compact(clock, &mut |_| Ok(()), effects)).flatten().is_some()
    }

    /// Checks what a consumer of committed records gets from a host now.
    pub fn reads(
        &mut self,
        host: usize,
        place: PartitionId,
        meanwhile: Meanwhile,
        expected: &[&str],
    ) -> Result<(), Violation> {
        let found: Vec<String> = self.records(host, place, meanwhile)?.into_values().collect();
        if found == expected {
            return Ok(());
        }
        Err(Violation(format!(
            "a consumer reads [{}] from host {host}, and not [{}]",
            found.join(" "),
            expected.join(" ")
        )))
    }

    /// Waits until all transactions have ended, and checks what a consumer gets from each replica of a partition.
    pub fn ends_with(&mut self, place: PartitionId, expected: &[&str]) -> Result<(), Violation> {
        let hosts = self.hosts_of(place);
        self.live(MOMENT_MS)?;
        self.wait(PATIENCE_MS, |world| {
            let agrees = |leader| hosts.iter().all(|host| world.agree(place, leader, *host));
            world.find_unstable().is_ok() && world.serving(place).is_some_and(agrees)
        })?;
        self.find_unstable()?;
        hosts.into_iter().try_for_each(|host| self.reads(host, place, Meanwhile::Idle, expected))
    }
}
