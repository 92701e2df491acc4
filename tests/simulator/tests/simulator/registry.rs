//! Exact schedules for the rules in `docs/internals/registry.md`. Each runs as it is, and again with its rule switched off.

use highwater_core::config::schema::DEFAULT_CONTEXT;
use highwater_core::controller::image::Image;
use highwater_core::controller::registry::{Action, Registration};
use highwater_core::controller::{Reply, Request};
use highwater_core::planted::Bug as Core;
use highwater_simulator::ledger::Violation;
use highwater_simulator::planted::Bug;
use highwater_simulator::registrar::{import_mode, next_version, request, subject};
use highwater_simulator::world::{MOMENT_MS, World};

use crate::schedule::{ELECTION_MS, Verdict, check_run, ensure, restart};

/// Runs a schedule on three nodes. It gets the host that leads the controller, and then the other two.
fn check(mistakes: &[(Core, &str)], schedule: fn(&mut World, [usize; 3]) -> Verdict) {
    let mistakes: Vec<(Bug, &str)> = mistakes.iter().map(|(mistake, text)| ((*mistake).into(), *text)).collect();
    check_run(&mistakes, || {
        let mut world = World::new(1, 3).scheduled()?;
        let leader = world.controller()?;
        schedule(&mut world, [leader, (leader + 1) % 3, (leader + 2) % 3])?;
        world.compare_schemas()
    });
}

fn registration(image: &Image, name: &str, new: Registration) -> Request {
    request(&image.registry, name, Action::Register(new.into())).expect("the registry allows it")
}

fn plain(image: &Image, name: &str, word: &str) -> Request {
    registration(image, name, next_version(&image.registry, name, word, None))
}

/// Sends all requests at the same moment, each through another host. Returns how many are accepted.
fn race(world: &mut World, requests: Vec<Request>) -> Result<usize, Violation> {
    let pending: Vec<_> = (0..).zip(requests).map(|(turn, request)| world.ask_through(turn % 3, request)).collect();
    let mut accepted = 0;
    for pending in pending {
        accepted += usize::from(world.response(pending)? == Some(Reply::Accepted));
    }
    world.live(MOMENT_MS)?;
    Ok(accepted)
}

fn ids(image: &Image, name: &str) -> Vec<i32> {
    image.registry.versions(&subject(name)).map(|version| version.id).collect()
}

#[test]
fn fifty_clients_register_one_schema_and_get_one_id() {
    check(&[], |world, _| {
        let image = world.image();
        let requests = ["a", "b"].iter().cycle().take(50).map(|name| plain(&image, name, "x"));
        ensure(race(world, requests.collect())? == 50, "a client is refused")?;
        ensure([ids(&world.image(), "a"), ids(&world.image(), "b")] == [[1], [1]], "the schema has several ids")
    });
}

/// Each goes with version 1, and neither node has seen the other one.
#[test]
fn of_two_schemas_that_were_not_compared_with_each_other_one_wins() {
    check(&[(Core::StaleSchemaEditStored, "was checked against other versions")], |world, _| {
        world.control(plain(&world.image(), "a", "first"))?;
        let accepted = race(world, ["x", "y"].map(|word| plain(&world.image(), "a", word)).into())?;
        ensure(accepted == 1, &format!("{accepted} win"))
    });
}

#[test]
fn a_reference_and_the_deletion_of_its_version_never_both_succeed() {
    let mistakes =
        [(Core::ReferencedVersionDeleted, "which is deleted"), (Core::StaleSchemaEditStored, "which is deleted")];
    check(&mistakes, |world, _| {
        for (common, user, deletion_is_first) in [("a", "b", true), ("c", "d", false)] {
            world.control(plain(&world.image(), common, "common"))?;
            let image = world.image();
            let deletion = image.registry.subject_deletion(&subject(common), false).expect("it is live");
            let deletion = request(&image.registry, common, Action::Delete(deletion)).expect("nothing references it");
            let user =
                registration(&image, user, next_version(&image.registry, user, "x", Some(subject(common).version(1))));

            let [first, second] = if deletion_is_first { [deletion, user] } else { [user, deletion] };
            let replies = [world.control(first)?, world.control(second)?];
            world.compare_schemas()?;
            ensure(
                matches!(replies, [Reply::Accepted, Reply::Rejected { .. }]),
                &format!("the replies are {replies:?}"),
            )?;
        }
        Ok(())
    });
}

#[test]
fn an_import_does_not_get_the_id_that_a_registration_has_just_taken() {
    check(&[(Core::ImportTakesUsedId, "the import is Accepted")], |world, _| {
        world.control(request(&world.image().registry, "old", import_mode()).expect("any subject can have a mode"))?;
        let image = world.image();
        let import = registration(
            &image,
            "old",
            Registration { id: Some(1), ..next_version(&image.registry, "old", "x", None) },
        );
        world.control(plain(&image, "new", "y"))?;
        let reply = world.control(import)?;
        ensure(reply != Reply::Accepted, &format!("the import is {reply:?}"))
    });
}

/// The node's request reaches the leader at once, but the entry with the id is still on its way.
#[test]
fn a_lagging_node_learns_how_far_its_image_has_to_come() {
    check(&[], |world, [leader, lagging, _]| {
        world.slow_way(leader, lagging, 400);
        world.control(plain(&world.image(), "a", "x"))?;
        ensure(ids(&world.node(lagging).image(), "a").is_empty(), "the node does not lag")?;
        let asked = world.ask_through(lagging, Request::no_change());
        ensure(world.response(asked)?.is_some(), "the controller does not answer")?;
        let told = world.node(lagging).told_index();
        ensure(world.wait(2000, |world| world.node(lagging).image_includes(told))?, "the node stays behind")?;
        ensure(ids(&world.node(lagging).image(), "a") == [1], "the node says that the id does not exist")
    });
}

#[test]
fn a_deposed_leader_does_not_confirm_its_old_image() {
    check(&[], |world, [leader, other, _]| {
        world.cut_off(&[leader]);
        let asked = world.ask_through(leader, Request::no_change());
        world.live(1)?;
        ensure(world.response(asked)?.is_none(), "it answers without a majority")?;
        world.live(ELECTION_MS)?;
        let asked = world.ask_through(other, plain(&world.image(), "a", "x"));
        ensure(world.response(asked)? == Some(Reply::Accepted), "the majority does not go on")
    });
}

#[test]
fn a_registration_whose_leader_died_before_the_answer_is_stored_once() {
    check(&[], |world, [leader, asker, third]| {
        let request = plain(&world.image(), "a", "x");
        world.slow_way(leader, asker, 3000);
        drop(world.ask_through(asker, request.clone()));
        ensure(world.wait(1000, |world| ids(&world.node(third).image(), "a") == [1])?, "the entry is not committed")?;
        restart(world, &[leader])?;
        world.mend();
        world.live(ELECTION_MS)?;

        world.control(plain(&world.image(), "b", "y"))?;
        ensure(race(world, vec![request])? == 1, "the repeated request is refused")?;
        ensure([ids(&world.image(), "a"), ids(&world.image(), "b")] == [[1], [2]], "it is stored twice")
    });
}

/// The node that goes on alone has missed id 2, which records may carry.
#[test]
fn a_recovered_cluster_does_not_give_out_the_ids_of_its_lost_nodes() {
    check(&[], |world, [leader, chosen, third]| {
        world.control(plain(&world.image(), "a", "known"))?;
        world.cut_off(&[chosen]);
        world.control(plain(&world.image(), "a", "lost"))?;
        world.compare_schemas()?;
        world.switch_off(leader);
        world.recover_cluster(chosen, third)?;
        world.mend();
        world.live(2 * ELECTION_MS)?;

        let asked = world.ask_through(chosen, plain(&world.node(chosen).image(), "a", "new"));
        ensure(world.response(asked)? == Some(Reply::Accepted), "the cluster does not go on")?;
        let highest = world.node(chosen).image().registry.highest_id(DEFAULT_CONTEXT);
        ensure(highest >= 1_000_002, &format!("the new id is {highest}"))
    });
}
