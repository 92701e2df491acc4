//! The laws that the disk policy keeps for every draw.

use std::time::Duration;

use highwater_storage::policy::{DiskPolicy, LeastSizes, WritePath};

use super::draw::Draw;
use super::scenario::{Measurement, Phase, Scenario};
use super::volume::VolumeLimits;

/// The policy has this long to adapt to a new load or disk.
const ADAPTATION: Duration = Duration::from_secs(12);
/// The laws are then checked for this long.
const OBSERVATION: Duration = Duration::from_secs(20);

/// Saturating writes get this share of what the better write path gets when it is forced.
const LEAST_THROUGHPUT_SHARE: f64 = 0.85;
/// The policy has settled if it changes the write path no more often during an observation.
const MOST_PATH_CHANGES: u64 = 10;
/// The low-rate client's p99 beside saturating writes.
const P99_WHEN_SATURATED: LatencyBound = LatencyBound { latencies: 64, plus: Duration::from_millis(400) };
/// Its p99 beside a normal load and a consumer of old records.
const P99_OF_NORMAL_LOAD: LatencyBound = LatencyBound { latencies: 32, plus: Duration::from_millis(100) };
/// A normal load is this share of the saturating one.
const NORMAL_LOAD_SHARE: f64 = 1.0 / 3.0;

/// A multiple of the volume's latency, plus a fixed time.
struct LatencyBound {
    latencies: u32,
    plus: Duration,
}

/// Runs a draw, and returns how it has broken the laws.
pub fn broken_laws(draw: &Draw) -> Vec<String> {
    let scenario = Scenario { load: draw.load, has_low_rate_client: true, has_reader: false };
    let saturate = |policy| {
        let [adapt, observe] = phases(draw.volume, None);
        let [adapt_later, observe_later] = phases(draw.later_volume, None);
        let [_, first, _, later] = scenario.run(policy, [adapt, observe, adapt_later, observe_later]);
        [first, later]
    };
    let chosen = saturate(new_policy());
    let journal = saturate(forced_policy(WritePath::Journal));
    let sync = saturate(forced_policy(WritePath::Sync));

    let mut broken = Vec::new();
    for (part, (when, volume)) in
        [("at first", draw.volume), ("after the change", draw.later_volume)].into_iter().enumerate()
    {
        let problems = [
            check_throughput(&chosen[part], &journal[part], &sync[part]),
            check_latency(&P99_WHEN_SATURATED, volume, &chosen[part]),
            check_settling(&chosen[part]),
        ];
        broken.extend(problems.into_iter().flatten().map(|problem| format!("{when}, {problem}")));
    }

    let rate = (NORMAL_LOAD_SHARE * chosen[0].throughput) as u64;
    let with_reader = Scenario { has_reader: true, ..scenario };
    let [_, normal] = with_reader.run(new_policy(), phases(draw.volume, Some(rate)));
    let problems = [check_latency(&P99_OF_NORMAL_LOAD, draw.volume, &normal), check_settling(&normal)];
    broken.extend(problems.into_iter().flatten().map(|problem| format!("under a normal load, {problem}")));
    broken
}

fn new_policy() -> DiskPolicy {
    DiskPolicy::new(LeastSizes::default())
}

fn forced_policy(path: WritePath) -> DiskPolicy {
    let mut policy = new_policy();
    policy.force(path);
    policy
}

fn phases(volume: VolumeLimits, rate: Option<u64>) -> [Phase; 2] {
    [ADAPTATION, OBSERVATION].map(|length| Phase { length, volume, rate })
}

fn check_throughput(chosen: &Measurement, journal: &Measurement, sync: &Measurement) -> Option<String> {
    let [chosen, journal, sync] = [chosen, journal, sync].map(|measured| measured.throughput / 1e6);
    let is_enough = chosen >= LEAST_THROUGHPUT_SHARE * journal.max(sync);
    (!is_enough)
        .then(|| format!("writes get {chosen:.1} MB/s, with the journal {journal:.1}, and with syncs {sync:.1}"))
}

fn check_latency(bound: &LatencyBound, volume: VolumeLimits, measured: &Measurement) -> Option<String> {
    let most = bound.latencies * volume.latency + bound.plus;
    (measured.p99 > most).then(|| format!("the low-rate client's p99 is {:.0?}, above {most:.0?}", measured.p99))
}

fn check_settling(measured: &Measurement) -> Option<String> {
    let changes = measured.path_changes;
    (changes > MOST_PATH_CHANGES).then(|| format!("the write path changes {changes} times in {OBSERVATION:?}"))
}
