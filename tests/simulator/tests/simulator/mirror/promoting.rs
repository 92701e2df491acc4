//! The beginning and the end of a mirror.

use super::*;

fn is_read_only(world: &mut World) -> Verdict {
    let refusal = write(world, "early").err().map(|violation| violation.0).unwrap_or_default();
    ensure(refusal.contains("PolicyViolation") && refusal.contains("mirror old"), &format!("a client gets {refusal:?}"))
}

#[test]
fn a_topic_is_read_only_from_its_creation_to_its_promotion() {
    check(3, &[], &[], |world| {
        is_read_only(world)?;
        let mut source = Source::default();
        source.write("a");
        copy(world, &source)?;
        is_read_only(world)?;

        promote(world)?;
        ensure(edit(world, Action::Delete(()))? == Reply::Accepted, "the mirror stays")?;
        restart(world, &[0, 1, 2])?;
        write(world, "local")?;
        ends_with(world, &source, &["local"])
    });
}

#[test]
fn nodes_may_lose_power_at_any_moment_of_a_promotion() {
    for ms in [0, 1, 2, 4, 8, 50, 110, 210] {
        check_run(&[], || {
            let world = &mut begin(World::new(1, 3), &[("retention.ms", "-1")])?;
            let mut source = Source::default();
            source.write("a");
            copy(world, &source)?;
            let (request, host) = (edit_request(world, promotion(1))?, world.controller()?);
            drop(world.ask_through(host, request));
            world.live(ms)?;
            world.fail(&[0, 1, 2], true, 100);
            world.live(ELECTION_MS)?;

            // Once the controller has it, nobody needs to ask again.
            if phase(world) == Some(Phase::Copying) {
                edit(world, promotion(1))?;
            }
            wait_until_promoted(world)?;
            ensure(world.image().mirrors.topic(TOPIC).unwrap().ends == [1], "the controller has another end")?;
            write(world, "local")?;
            ends_with(world, &source, &["local"])
        });
    }
}

#[test]
fn a_leader_with_an_old_image_copies_nothing_after_the_end() {
    check(3, &[], &[(Core::MirrorFollowsImage.into(), "is copied after")], |world| {
        let controller = world.controller()?;
        let behind = (controller + 1) % 3;
        world.lead(X, controller)?;
        let mut source = Source::default();
        source.write("a");
        copy(world, &source)?;
        world.hold(Traffic::Images(behind));
        promote(world)?;

        world.hand_to(X, behind);
        world.live(MOMENT_MS)?;
        let mut copier = Copier::start(world)?;
        ensure(copier.host == behind && !world.is_up_to_date(behind), "the leader has the new image")?;
        let mut later = Source::default();
        ["a", "late"].into_iter().for_each(|words| later.write(words));
        let requests = copier.fetch(world, &later, 1).unwrap();
        ensure(copier.commit(world, requests)? == 0, "a record is copied after the promotion")?;
        write(world, "local")?;
        ends_with(world, &source, &["local"])
    });
}

#[test]
fn a_partition_that_nobody_has_compared_is_not_promoted() {
    check(1, &[], &[(Core::NewPartitionPromoted.into(), "is promoted")], |world| {
        copy_topic(world, 2, &[])?;
        ensure(edit(world, promotion(1))? != Reply::Accepted, "the new partition is promoted")?;
        edit(world, promotion(2))?;
        wait_until_promoted(world)
    });
}
