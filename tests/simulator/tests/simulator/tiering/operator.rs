//! An operator takes random steps that send a log back in time. The topic keeps everything, so whatever a backup has once had
//! must stay in the newest one or in a left history.

use std::collections::BTreeSet;

use highwater_core::controller::bucket::BucketEdit;
use highwater_protocol::random::Random;

use super::histories::{recover_from_bucket, write};
use super::*;

const HOSTS: usize = 5;
/// The hosts that are lost in a recovery. They are no voters of the controller.
const LOST: [usize; 2] = [3, 4];
/// The simulated time of one seed.
const RUN_MS: u64 = 300_000;

struct Run {
    world: World,
    x: PartitionId,
    random: Random,
    /// Copies of all disks from an earlier moment.
    copy: Option<World>,
    written: u64,
    lived_ms: u64,
    backed_up: BTreeSet<String>,
}

impl Run {
    fn step(&mut self) -> Verdict {
        match self.random.below(9) {
            0 | 1 => self.recover()?,
            2 => self.copy = Some(self.world.copy_of_disks()),
            3 => self.take_over()?,
            4 => self.world.fail(&[self.random.index(HOSTS)], self.random.below(2) == 0, 100),
            5 => self.live(DELAY_MS)?,
            _ => {}
        }
        self.live(3 * ELECTION_MS)?;
        self.world.fail_bucket(self.random.below(4) == 0);
        self.write()
    }

    /// Writes up to three records, which may or may not reach a backup before the next step.
    fn write(&mut self) -> Verdict {
        for _ in 0..self.random.below(4) {
            self.written += 1;
            write(&mut self.world, self.x, &format!("record-{}", self.written))?;
        }
        let ms = self.random.below(4000);
        self.live(ms)
    }

    fn live(&mut self, ms: u64) -> Verdict {
        self.world.live(ms)?;
        self.lived_ms += ms;
        let restorable = self.world.restorable_values(self.x)?;
        let lost: Vec<&String> = self.backed_up.difference(&restorable).collect();
        ensure(lost.is_empty(), &format!("no backup that stays has {lost:?}"))?;
        self.backed_up = restorable;
        Ok(())
    }

    /// Loses the majority while the last replica lags, and continues with that replica or with the bucket.
    fn recover(&mut self) -> Verdict {
        move_to(&mut self.world, self.x, &[LOST[0], LOST[1], OTHER])?;
        self.world.cut_off(&[OTHER]);
        self.write()?;
        LOST.into_iter().for_each(|host| self.world.switch_off(host));
        self.world.mend();
        self.live(5000)?;

        if self.backed_up.is_empty() || self.random.below(3) > 0 {
            self.world.recover_from(self.x, OTHER)?;
        } else {
            self.world.fail_bucket(false);
            recover_from_bucket(&mut self.world, self.x)?;
        }
        LOST.into_iter().for_each(|host| self.world.switch_on(host));
        Ok(())
    }

    /// Replaces the cluster with the copy of its disks.
    fn take_over(&mut self) -> Verdict {
        let Some(copy) = self.copy.take() else { return Ok(()) };
        self.world = copy.scheduled()?;
        self.world.forget_told(self.x);
        self.world.control(Request::EditBucket(BucketEdit::TakeOver(self.random.below(u64::MAX))))?;
        Ok(())
    }
}

fn run(seed: u64) -> Verdict {
    let plan = TieringPlan { backup_ms: Some(1000), ..plan() };
    let (mut world, x) = begin(World::new(seed, HOSTS.try_into().unwrap()).with_bucket(plan))?;
    configure(&mut world, &[("retention.ms", "-1")])?;
    let mut run =
        Run { world, x, random: Random(seed), copy: None, written: 0, lived_ms: 0, backed_up: BTreeSet::new() };
    while run.lived_ms < RUN_MS {
        run.step()?;
    }
    ensure(!run.backed_up.is_empty(), "nothing was backed up")
}

/// The long form takes 20 simulated hours.
#[test]
fn no_order_of_recoveries_and_take_overs_loses_a_backup() {
    check_run(&[(Node::LeftHistoryReplaced.into(), "no backup that stays")], || {
        (1..=test_size::scaled(1, 240)).try_for_each(|seed| {
            println!("seed {seed}");
            run(seed)
        })
    });
}
