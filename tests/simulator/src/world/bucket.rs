//! Requests to the bucket, how they travel, and the bucket's faults.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use highwater_node::bucket::BucketError;

use super::{Event, ProcessEvent, SECOND, World};
use crate::bucket::{Answer, Objects, Operation, Responder};
use crate::chance::Chance;
use crate::ledger::Violation;
use crate::nemesis::{BUCKET_MENU, Fault};

/// Shortest and longest way to the bucket, or back, in µs.
const WAY_US: (u64, u64) = (500, 10_000);
/// Longest time after which a request still arrives. `remote.delete.delay.ms` has to be well above it.
const LATE_US: u64 = 8 * SECOND;
/// Longest fault.
const FAULT_US: u64 = 90 * SECOND;

/// The bucket and the ways to it.
pub(super) struct BucketServer {
    /// A copy of the cluster shares them.
    pub(super) objects: Rc<RefCell<Objects>>,
    /// What hosts see whose folder is not the shared one.
    pub(super) unshared: BTreeMap<usize, Objects>,
    pub(super) trouble: Option<Trouble>,
    /// The other choices of a seed do not depend on these.
    pub(super) chance: Chance,
}

/// A fault of the bucket while it lasts.
#[derive(Clone, Copy)]
pub(super) struct Trouble {
    pub(super) fault: Fault,
    /// The only host that it affects, if not all.
    pub(super) host: Option<usize>,
    /// The share of requests that it hits, in millionths.
    pub(super) share: u64,
}

/// A request on its way. It arrives whatever happens to its sender.
pub(super) struct BucketRequest {
    pub(super) host: usize,
    life: u64,
    pub(super) operation: Operation,
    /// `None` if the sender has got an error instead.
    responder: Option<Responder>,
    is_answer_damaged: bool,
}

impl BucketServer {
    pub(super) fn new(seed: u64) -> Self {
        Self { objects: Rc::default(), unshared: BTreeMap::new(), trouble: None, chance: Chance::new(!seed) }
    }

    /// Draws the fault that hits a request of a host, if any.
    fn fault_for(&mut self, host: usize) -> Option<Fault> {
        let trouble = self.trouble.filter(|trouble| trouble.host.is_none_or(|only| only == host))?;
        self.chance.happens(trouble.share).then_some(trouble.fault)
    }

    /// Whether a read of a host gets an answer now.
    pub(super) fn answers(&mut self, host: usize) -> bool {
        let is_failure = |fault| matches!(fault, Fault::BucketDown | Fault::BucketUnreachable | Fault::BucketErrors);
        !self.unshared.contains_key(&host) && !self.fault_for(host).is_some_and(is_failure)
    }
}

impl World {
    /// Runs the jobs of a node, and sends their requests.
    pub(super) fn run_tiering(&mut self, host: usize) {
        let Some(mut thread) = self.hosts[host].tiering.take() else { return };
        let life = self.hosts[host].lives;
        self.with(host, |node, clock, effects| thread.run(node, clock, effects));
        for (operation, responder) in thread.client.take_requests() {
            self.send_to_bucket(host, life, operation, responder);
        }
        self.hosts[host].tiering = Some(thread);
        self.notice_woken_tiering(host);
    }

    /// Plans a run of the jobs, if something has woken them.
    pub(super) fn notice_woken_tiering(&mut self, host: usize) {
        if self.hosts[host].tiering.as_ref().is_some_and(|thread| thread.take_wake()) {
            let after = self.bucket.chance.between(10, 1000);
            self.inside(after, host, ProcessEvent::TieringWoken);
        }
    }

    fn send_to_bucket(&mut self, host: usize, life: u64, operation: Operation, responder: Responder) {
        let fault = self.bucket.fault_for(host);
        let (soon, late) = (self.bucket.chance.between(WAY_US.0, WAY_US.1), self.bucket.chance.below(LATE_US));
        let is_answer_damaged = fault == Some(Fault::BucketDamage);
        let request = |responder| {
            Event::Bucket(BucketRequest { host, life, operation: operation.clone(), responder, is_answer_damaged })
        };
        let failure = |responder| {
            let error = BucketError::Failed("an injected failure of the bucket".to_owned());
            Event::Of(host, life, ProcessEvent::BucketAnswer(responder, Err(error)))
        };
        let sometime = if self.bucket.chance.below(2) == 0 { soon } else { late };
        match fault {
            Some(Fault::BucketDown | Fault::BucketUnreachable | Fault::BucketErrors) => {
                self.at(sometime, failure(responder));
            }
            Some(Fault::BucketSlow) => self.at(late, request(Some(responder))),
            Some(Fault::BucketRepeats) => {
                self.at(soon, request(Some(responder)));
                self.at(late, request(None));
            }
            Some(Fault::BucketLosesAnswers) => {
                self.at(sometime, request(None));
                self.at(2 * soon, failure(responder));
            }
            _ => self.at(soon, request(Some(responder))),
        }
    }

    /// Carries out a request that has arrived, and sends the answer.
    pub(super) fn serve_bucket(&mut self, request: BucketRequest) -> Result<(), Violation> {
        let BucketRequest { host, life, operation, responder, is_answer_damaged } = request;
        tracing::debug!(host, %operation, "a request reaches the bucket");
        let mut answer = match self.bucket.unshared.get_mut(&host) {
            Some(objects) => objects.apply(&operation),
            None => self.bucket.objects.borrow_mut().apply(&operation),
        };
        self.check_change(host, &operation)?;
        if is_answer_damaged && let Ok(Answer { bytes, .. }) = &mut answer {
            *bytes = damaged(bytes, &mut self.bucket.chance);
        }
        if let Some(responder) = responder {
            let way = self.bucket.chance.between(WAY_US.0, WAY_US.1);
            self.at(way, Event::Of(host, life, ProcessEvent::BucketAnswer(responder, answer)));
        }
        Ok(())
    }

    /// Ends the fault of the bucket, or begins one. The faults of hosts come and go meanwhile.
    pub(super) fn disturb_bucket(&mut self) {
        if !self.is_disturbed {
            return;
        }
        let chance = &mut self.bucket.chance;
        let lasts = chance.between(SECOND, FAULT_US);
        if self.bucket.trouble.take().is_none() {
            let fault = *chance.pick(&BUCKET_MENU).expect("there are faults");
            let host = (fault == Fault::BucketUnreachable).then(|| chance.below(self.hosts.len() as u64) as usize);
            let is_total = fault == Fault::BucketDown || host.is_some();
            let share = if is_total { 1_000_000 } else { chance.between(50_000, 600_000) };
            self.bucket.trouble = Some(Trouble { fault, host, share });
            self.nemesis.count(fault);
        }
        self.at(lasts, Event::BucketFault);
    }
}

/// Flips a bit, or cuts off the end.
fn damaged(bytes: &Bytes, chance: &mut Chance) -> Bytes {
    let mut bytes = bytes.to_vec();
    let position = chance.below(bytes.len() as u64) as usize;
    match bytes.get_mut(position) {
        Some(byte) if chance.below(2) == 0 => *byte ^= 1 << chance.below(8),
        _ => bytes.truncate(position),
    }
    bytes.into()
}
