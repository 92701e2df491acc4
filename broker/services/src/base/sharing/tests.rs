//! Tests the order in which a pool serves callers, and how much one caller may take.

use futures_util::FutureExt;
use futures_util::future::BoxFuture;

use super::ledger::{Demand, Ledger};
use super::*;

/// Parses a caller's identity from `user/subject/member`.
fn caller_id(path: &str) -> CallerId {
    let mut names = path.split('/');
    CallerId::new(names.next().unwrap(), names.next(), names.next())
}

fn waiting<'a>(pool: &'a Arc<Pool>, path: &str, amount: usize) -> BoxFuture<'a, Permit> {
    let mut wait = pool.take(caller_id(path), amount).boxed();
    assert!(wait.as_mut().now_or_never().is_none(), "{path} did not have to wait");
    wait
}

fn take_all(pool: &Arc<Pool>, path: &str, amount: usize) -> Vec<Permit> {
    std::iter::from_fn(|| pool.try_take(caller_id(path), amount)).collect()
}

#[test]
fn users_take_turns_and_then_their_subjects() {
    let pool = Pool::new(1, Hold::Brief);
    let mut running = pool.try_take(caller_id("ann/a"), 1);
    let arrivals = ["ann/a", "ann/a", "ann/b", "ann/c", "bob/a", "bob/a"];
    let mut waits = arrivals.map(|path| (path, waiting(&pool, path, 1).fuse()));

    let mut served = Vec::new();
    while running.take().is_some() {
        for (path, wait) in &mut waits {
            if let Some(permit) = wait.now_or_never() {
                served.push(*path);
                running = Some(permit);
            }
        }
    }
    assert_eq!(served, ["bob/a", "ann/b", "bob/a", "ann/c", "ann/a", "ann/a"]);
}

/// Grants counted only once their callers woke. Until then, a busy node gave the same free memory away after each measurement, and was
/// killed.
#[test]
fn memory_is_reserved_before_its_waiter_wakes() {
    let mut ledger = Ledger::new(10, Hold::Brief, true);
    ledger.add(caller_id("ann"), 10);
    let (sender, mut granted) = tokio::sync::oneshot::channel();
    ledger.enqueue(Demand { caller_id: caller_id("bob"), more: 4, own: 0 }, sender);

    ledger.capacity = 14;
    ledger.serve();
    assert_eq!(granted.try_recv().unwrap().bytes(), 4);
}

#[test]
fn small_demands_do_not_starve_a_large_one() {
    let pool = Pool::new(10, Hold::Brief);
    let small = pool.try_take(caller_id("ann"), 1);
    let large = waiting(&pool, "bob", 1000);
    assert!(pool.try_take(caller_id("ann"), 1).is_none());
    drop(small);
    assert_eq!(large.now_or_never().unwrap().amount(), 10);
}

#[test]
fn a_caller_that_leaves_keeps_nothing() {
    let pool = Pool::new(1, Hold::Brief);
    let first = pool.try_take(caller_id("ann"), 1);
    let granted = waiting(&pool, "bob", 1);
    drop(waiting(&pool, "eve", 1));
    drop(first);
    drop(granted);
    assert_eq!(pool.used(), 0);
    assert!(!pool.has_waiters());
}

#[test]
fn a_long_holder_leaves_as_much_as_it_has() {
    let pool = Pool::new(1000, Hold::Long);
    let held = ["ann/a", "ann/b", "bob/a"].map(|path| take_all(&pool, path, 1));
    assert_eq!(held.each_ref().map(Vec::len), [500, 250, 125]);
}

/// A hundred subscriptions of one endpoint that hangs each held one request of 1 MiB, and so all of the memory.
#[test]
fn the_members_of_a_subject_leave_a_quarter() {
    let pool = Pool::new(64 << 20, Hold::Long);
    let held: Vec<_> = (0..100).flat_map(|member| take_all(&pool, &format!("ann/hangs/{member}"), 1 << 20)).collect();
    assert_eq!(held.len(), 48);
    assert!(pool.try_take(caller_id("ann/works"), 6 << 20).is_some());
    assert!(pool.try_take(caller_id("ann/hangs/small"), 1000).is_some());
}

#[tokio::test]
async fn one_slot_of_the_larger_holder_goes_to_a_newcomer() {
    let pool = Pool::new(3, Hold::Brief);
    let mut places = take_all(&pool, "ann", 1);
    assert!(pool.claim_place(caller_id("ann")).await.is_none());

    let (claimed, ()) = tokio::join!(pool.claim_place(caller_id("bob")), places[0].reclaimed());
    assert!(claimed.is_some());
    assert!(places[1].reclaimed().now_or_never().is_none());
    assert!(pool.claim_place(caller_id("bob")).await.is_none(), "they would only swap");
}

#[test]
fn many_long_holders_leave_room_for_a_first_request() {
    let pool = Pool::new(1000, Hold::Long);
    let _held: Vec<_> = (0..90).map(|endpoint| take_all(&pool, &format!("ann/{endpoint}"), 1)).collect();
    assert!(pool.try_take(caller_id("ann/works"), 1).is_some());
}
