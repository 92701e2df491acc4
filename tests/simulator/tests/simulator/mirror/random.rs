//! A source with random writes and transactions is copied while nodes fail.

use highwater_protocol::random::Random;

use super::*;

const STEPS: usize = 120;
const PRODUCERS: u64 = 3;

fn change(source: &mut Source, random: &mut Random) {
    let producer = random.below(PRODUCERS).cast_signed();
    let words = (0..=random.below(3)).map(|number| format!("{}.{number}", source.end)).collect::<Vec<_>>().join(" ");
    match random.below(20) {
        0 => source.elect(source.end),
        1 => {
            source.log_start +=
                random.below((source.last_stable_offset() - source.log_start + 1).cast_unsigned()).cast_signed() / 2
        }
        2..=5 => source.end_transaction(producer, Marker::Abort),
        6..=9 => source.end_transaction(producer, Marker::Commit),
        10..=15 => source.write_in(producer, &words),
        _ => source.write(&words),
    }
}

fn disturb(world: &mut World, random: &mut Random) {
    let host = random.index(3);
    match random.below(30) {
        0 if world.is_running(host) => world.fail(&[host], random.below(2) == 0, 100),
        1 => world.cut_off(&[host]),
        2 | 3 => world.hand_to(X, host),
        4..=12 => world.mend(),
        _ => {}
    }
}

fn run(seed: u64) -> Verdict {
    // The records are from 1970, so retention may delete them between the promotion and the last check.
    let world = &mut begin(World::new(seed, 3), &[("retention.ms", "-1")])?;
    let random = &mut Random(seed);
    let mut source = Source::starting_at(random.below(1 << 33).cast_signed());
    let (mut copier, mut pending) = (Copier::start(world)?, Vec::new());
    for _ in 0..STEPS {
        (0..random.below(4)).for_each(|_| change(&mut source, random));
        let requests = copier.fetch(world, &source, random.index(6)).map_err(|stop| Violation(stop.message))?;
        pending.extend(copier.send(world, requests));
        world.live(random.below(3))?;
        disturb(world, random);

        // Until then, the copier goes on as if all had been committed.
        if random.below(4) == 0 {
            let mut has_failed = false;
            for request in std::mem::take(&mut pending) {
                has_failed |= world.response(request)? != Some(data::Reply::Noted);
            }
            if has_failed {
                world.mend();
                copier = Copier::start(world)?;
            }
        }
    }

    world.mend();
    world.live(3 * ELECTION_MS)?;
    (0..PRODUCERS).for_each(|producer| source.end_transaction(producer.cast_signed(), Marker::Commit));
    copy(world, &source)?;
    promote(world)?;
    write(world, "local")?;
    ends_with(world, &source, &["local"])
}

#[test]
fn the_copy_equals_its_source_whatever_fails() {
    for seed in 1..=test_size::scaled(3, 100) {
        assert_eq!(run(seed), Ok(()), "seed {seed}");
    }
}
