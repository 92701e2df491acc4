//! The faults. Each seed uses some of them, and each occurrence is counted.

use std::collections::BTreeMap;

use crate::chance::Chance;
use crate::network::Weather;

/// A kind of fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Fault {
    /// A process is killed. Everything that it wrote is still there.
    Kill,
    /// A host loses power, and everything that was not synced.
    PowerCut,
    /// All hosts lose power at once.
    Blackout,
    /// The disk stops at one of its next operations, then the host loses power.
    CrashAtOperation,
    /// The same, during the start after a power failure.
    CrashInRecovery,
    /// A host is paused and then continues.
    Pause,
    /// The same, for up to a minute.
    LongPause,
    /// A host is cut off from all others.
    Isolate,
    /// One direction between two hosts is cut.
    OneWay,
    /// Each host reaches only its neighbour.
    Ring,
    /// Messages are lost.
    Loss,
    /// Messages arrive twice.
    Double,
    /// Messages arrive late and out of order.
    Late,
    /// A disk syncs slowly, or not at all for up to half a minute.
    SlowDisk,
    /// A disk has a low rate, for up to a minute. The next four last as long.
    SickDisk,
    /// The links from or to a host have a low rate.
    NarrowLinks,
    /// They lose large packets.
    LargeFramesLost,
    /// They are blocked in one direction.
    Firewall,
    /// Two hosts do not reach each other.
    CutLink,
    /// A sync fails, and its data is lost.
    FailedSync,
    /// The kernel fails to write back a segment.
    LostWriteBack,
    /// A clock runs fast or slow.
    Drift,
    /// A wall clock jumps.
    Skew,
    /// A node stops cleanly and transfers its leaderships first.
    CleanStop,
    /// A client trims the partitions that a host leads.
    Trim,
    /// A host is away for so long that it may need a segment transfer.
    Absence,
    /// A disk is almost full.
    FullDisk,
    /// A bit of a log is flipped while the host is off.
    Rot,
    /// A host loses its disk for good, and comes back with an empty one.
    LostDisk,
    /// A host is restored from an old copy of its directory.
    OldCopy,
    /// A host starts on an empty directory, and later on its real one again.
    EmptyDirectory,
    /// A partition is moved to other nodes.
    Move,
    /// A client asks for another leader.
    OtherLeader,
    /// An operator balances the cluster.
    Balance,
    /// An operator drains a node, and undrains it later.
    Drain,
    /// An operator removes a node, and later adds a new one with its id.
    Remove,
    /// The bucket fails all requests.
    BucketDown,
    /// It fails those of one host.
    BucketUnreachable,
    /// It fails some requests.
    BucketErrors,
    /// Requests reach it seconds later, and out of order.
    BucketSlow,
    /// Requests reach it once more, seconds later.
    BucketRepeats,
    /// The sender gets an error, and the request is carried out before or after that.
    BucketLosesAnswers,
    /// What a job reads is too short, or has a flipped bit.
    BucketDamage,
}

/// The faults of the bucket. They come and go independently of the others.
pub const BUCKET_MENU: [Fault; 7] = [
    Fault::BucketDown,
    Fault::BucketUnreachable,
    Fault::BucketErrors,
    Fault::BucketSlow,
    Fault::BucketRepeats,
    Fault::BucketLosesAnswers,
    Fault::BucketDamage,
];

/// All other faults.
pub const MENU: [Fault; 36] = [
    Fault::Kill,
    Fault::PowerCut,
    Fault::Blackout,
    Fault::CrashAtOperation,
    Fault::CrashInRecovery,
    Fault::Pause,
    Fault::LongPause,
    Fault::Isolate,
    Fault::OneWay,
    Fault::Ring,
    Fault::Loss,
    Fault::Double,
    Fault::Late,
    Fault::SlowDisk,
    Fault::FailedSync,
    Fault::LostWriteBack,
    Fault::Drift,
    Fault::Skew,
    Fault::CleanStop,
    Fault::Trim,
    Fault::Absence,
    Fault::FullDisk,
    Fault::Rot,
    Fault::LostDisk,
    Fault::Move,
    Fault::OtherLeader,
    Fault::Balance,
    Fault::Drain,
    Fault::Remove,
    Fault::OldCopy,
    Fault::EmptyDirectory,
    Fault::SickDisk,
    Fault::NarrowLinks,
    Fault::LargeFramesLost,
    Fault::Firewall,
    Fault::CutLink,
];

/// Chooses the faults of a run.
pub struct Nemesis {
    taken: Vec<Fault>,
    /// How often each fault has occurred.
    pub counts: BTreeMap<Fault, u64>,
}

impl Nemesis {
    /// Each seed uses only some of the faults, because all together could hide what a few would show.
    pub fn new(chance: &mut Chance) -> Self {
        let mut taken: Vec<Fault> = MENU.into_iter().filter(|_| chance.below(2) == 0).collect();
        if taken.is_empty() {
            taken.push(Fault::Kill);
        }
        Self { taken, counts: BTreeMap::new() }
    }

    /// Excludes these faults.
    pub fn leave_out(&mut self, faults: &[Fault]) {
        self.taken.retain(|fault| !faults.contains(fault));
    }

    /// Returns the faults that it draws from.
    pub fn menu(&self) -> impl Iterator<Item = Fault> {
        self.taken.iter().copied()
    }

    /// Returns the next fault.
    pub fn draw(&self, chance: &mut Chance) -> Fault {
        chance.pick(&self.taken).copied().unwrap_or(Fault::Kill)
    }

    /// Counts a fault.
    pub fn count(&mut self, fault: Fault) {
        *self.counts.entry(fault).or_default() += 1;
    }

    /// Returns how bad the network becomes with this fault.
    pub fn weather(fault: Fault, chance: &mut Chance) -> Weather {
        let chances = chance.between(1_000, 200_000);
        match fault {
            Fault::Loss => Weather { loss: chances, ..Weather::default() },
            Fault::Double => Weather { double: chances, ..Weather::default() },
            _ => Weather { late: chances, late_us: chance.between(10_000, 5_000_000), ..Weather::default() },
        }
    }
}
