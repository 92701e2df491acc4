//! The fair scheduling of a pool: who holds how much, and who is served next.

use std::collections::{BTreeMap, VecDeque};

use tokio::sync::oneshot;

use super::caller_id::CallerId;
use crate::base::limits::READ_BYTES;
use crate::base::memory::Reservation;

/// How long callers hold their permits of a resource pool.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Hold {
    /// Callers return their amount soon, or it can be reclaimed. One caller may hold the whole pool while no other
    /// waits.
    Brief,
    /// Callers may keep their amount for a long time, so some of the pool is always left for the next caller. One
    /// caller holds at most as much as remains free, and all callers with the same subject, such as a topic, at most
    /// three times that. The last tenth of the pool is reserved for callers' first requests.
    Long,
}

/// A request for more of a pool.
#[derive(Clone, Copy)]
pub(super) struct Demand {
    pub(super) caller_id: CallerId,
    pub(super) more: usize,
    /// The amount that the requesting permit holds already.
    pub(super) own: usize,
}

/// The accounts and wait queues of one pool.
///
/// Invariant: `used` is the sum of what the users hold, and an account exists only while it holds or waits.
pub(super) struct Ledger {
    pub(super) capacity: usize,
    pub(super) used: usize,
    hold: Hold,
    /// Whether grants are memory that their holders are about to fill, and so count as reserved.
    reserves_memory: bool,
    accounts: BTreeMap<CallerId, Account>,
    lines: BTreeMap<CallerId, VecDeque<Waiter>>,
    /// A logical clock that orders grants and waiters.
    clock: u64,
}

struct Account {
    held: usize,
    waiters: usize,
    /// The logical time at which the account was opened, or last took or returned something. It breaks ties
    /// round-robin.
    last_change: u64,
}

struct Waiter {
    ticket: u64,
    demand: Demand,
    granted: oneshot::Sender<Reservation>,
}

impl Ledger {
    pub(super) fn new(capacity: usize, hold: Hold, reserves_memory: bool) -> Self {
        Self { capacity, used: 0, hold, reserves_memory, accounts: BTreeMap::new(), lines: BTreeMap::new(), clock: 0 }
    }

    /// Returns the largest amount that one permit waits for. A larger job gets this amount, so that it can still run.
    pub(super) fn largest(&self) -> usize {
        match self.hold {
            Hold::Brief => self.capacity,
            Hold::Long => self.capacity.div_ceil(2),
        }
    }

    pub(super) fn has_waiters(&self) -> bool {
        !self.lines.is_empty()
    }

    pub(super) fn waiting_callers(&self) -> usize {
        self.lines.len()
    }

    pub(super) fn waiting(&self) -> usize {
        self.lines.values().map(VecDeque::len).sum()
    }

    /// Grants a demand, unless it does not fit or would overtake a waiter with a higher priority.
    pub(super) fn try_grant(&mut self, demand: Demand) -> bool {
        // A permit that grows passes its own line, which may be waiting for that permit.
        let is_behind_itself = demand.own == 0 && self.lines.contains_key(&demand.caller_id);
        if is_behind_itself || !self.fits(demand) {
            return false;
        }
        if self.next_demand().is_some_and(|next| self.rank(next.caller_id) < self.rank(demand.caller_id)) {
            return false;
        }
        self.grant(demand);
        true
    }

    /// Adds a demand to its caller's wait queue, and returns a ticket to cancel it with.
    pub(super) fn enqueue(&mut self, demand: Demand, granted: oneshot::Sender<Reservation>) -> u64 {
        self.update(demand.caller_id, |account, _| account.waiters += 1);
        let waiter = Waiter { ticket: self.clock, demand, granted };
        let line = self.lines.entry(demand.caller_id).or_default();
        if demand.own > 0 {
            line.push_front(waiter);
        } else {
            line.push_back(waiter);
        }
        self.clock
    }

    /// Withdraws a demand, which may have been granted meanwhile.
    pub(super) fn cancel(&mut self, demand: Demand, ticket: u64) {
        let line = self.lines.get(&demand.caller_id);
        match line.and_then(|line| line.iter().position(|waiter| waiter.ticket == ticket)) {
            Some(position) => drop(self.dequeue(demand.caller_id, position)),
            None => self.subtract(demand.caller_id, demand.more),
        }
        self.serve();
    }

    /// Grants waiting demands in fair order, as long as they fit.
    pub(super) fn serve(&mut self) {
        while let Some(demand) = self.next_demand().filter(|demand| self.fits(*demand)) {
            debug_assert!(
                self.is_in_order(demand.caller_id),
                "the requests of a caller are out of order (sharing rule 1)"
            );
            self.grant(demand);

            // On a busy node the caller wakes late, and each measurement until then would offer the same memory again.
            let mut reservation = Reservation::default();
            if self.reserves_memory {
                reservation.add(demand.more);
            }
            // If the caller has left, its `cancel` returns the amount.
            drop(self.dequeue(demand.caller_id, 0).granted.send(reservation));
        }
    }

    pub(super) fn add(&mut self, caller_id: CallerId, amount: usize) {
        self.used += amount;
        self.update(caller_id, |account, now| {
            account.held += amount;
            account.last_change = now;
        });
    }

    pub(super) fn subtract(&mut self, caller_id: CallerId, amount: usize) {
        self.used -= amount;
        self.update(caller_id, |account, now| {
            account.held -= amount;
            account.last_change = now;
        });
    }

    /// Whether `holder` holds more than some waiting caller, by more than `margin`.
    pub(super) fn is_wanted_from(&self, holder: CallerId, margin: usize) -> bool {
        self.lines.keys().any(|waiter| self.exceeds(holder, *waiter, margin))
    }

    /// Whether any caller holds more than `caller_id`, by more than `margin`.
    pub(super) fn has_richer_than(&self, caller_id: CallerId, margin: usize) -> bool {
        self.accounts.keys().any(|holder| holder.is_member() && self.exceeds(*holder, caller_id, margin))
    }

    /// Whether `holder` holds more than `other` by more than `margin`, on the first level (user, subject, member) on
    /// which they differ.
    fn exceeds(&self, holder: CallerId, other: CallerId, margin: usize) -> bool {
        let mut levels = holder.levels().into_iter().zip(other.levels());
        let difference = levels.find(|(holder, other)| holder != other);
        difference.is_some_and(|(holder, other)| self.held(holder) > self.held(other) + margin)
    }

    /// Returns the waiting demand to serve next. A demand that does not fit blocks the others only in a pool with
    /// `Hold::Brief`.
    fn next_demand(&self) -> Option<Demand> {
        let firsts = self.lines.values().map(|line| line[0].demand);
        let candidates = firsts.filter(|demand| self.hold == Hold::Brief || self.fits(*demand));
        candidates.min_by_key(|demand| self.rank(demand.caller_id))
    }

    /// Returns a caller's sort key for fair scheduling: the lowest goes first. A new caller sorts after waiting ones
    /// that hold nothing.
    fn rank(&self, caller_id: CallerId) -> [(usize, u64); 3] {
        caller_id
            .levels()
            .map(|key| self.accounts.get(&key).map_or((0, u64::MAX), |account| (account.held, account.last_change)))
    }

    fn grant(&mut self, demand: Demand) {
        self.add(demand.caller_id, demand.more);
        let is_alone = self.used == demand.own + demand.more;
        debug_assert!(self.used <= self.capacity || is_alone, "a grant exceeds the pool (sharing rule 2)");
    }

    /// Whether a caller's requests wait in FIFO order, apart from permits that grow, which go first.
    fn is_in_order(&self, caller_id: CallerId) -> bool {
        let waiters = self.lines.get(&caller_id).into_iter().flatten();
        waiters.filter(|waiter| waiter.demand.own == 0).is_sorted_by_key(|waiter| waiter.ticket)
    }

    fn fits(&self, Demand { caller_id, more, own }: Demand) -> bool {
        // The capacity may have shrunk below a waiting demand.
        let Some(left) = self.capacity.checked_sub(self.used + more) else { return self.used == own };
        if self.hold == Hold::Brief {
            return true;
        }

        let [_, of_subject, of_member] = caller_id.levels().map(|key| self.held(key));
        let is_first = of_member == own;
        let is_small = own + more <= (self.capacity / 100).min(READ_BYTES);
        let member_leaves_enough = is_first || left >= (of_member + more).max(self.capacity / 10);
        let subject_leaves_enough =
            of_subject == own || (is_first && is_small) || of_subject + more <= left.saturating_mul(3);
        member_leaves_enough && subject_leaves_enough
    }

    fn held(&self, key: CallerId) -> usize {
        self.accounts.get(&key).map_or(0, |account| account.held)
    }

    fn dequeue(&mut self, caller_id: CallerId, position: usize) -> Waiter {
        let line = self.lines.get_mut(&caller_id).expect("the caller waits");
        let waiter = line.remove(position).expect("the position is in the line");
        if line.is_empty() {
            self.lines.remove(&caller_id);
        }
        self.update(caller_id, |account, _| account.waiters -= 1);
        waiter
    }

    /// Applies a change to a caller's accounts on all three levels: user, subject and member.
    fn update(&mut self, caller_id: CallerId, change: impl Fn(&mut Account, u64)) {
        self.clock += 1;
        for key in caller_id.levels() {
            let account = self.accounts.entry(key).or_insert(Account { held: 0, waiters: 0, last_change: self.clock });
            change(account, self.clock);
            if account.held == 0 && account.waiters == 0 {
                self.accounts.remove(&key);
            }
        }
    }
}
