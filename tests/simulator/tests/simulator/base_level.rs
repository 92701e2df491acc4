//! A cluster below the base level of `highwater.version` raises it, and runs no partition until then.

use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_core::controller::features::{BASE_LEVEL, Supported};
use highwater_simulator::ledger::Violation;
use highwater_simulator::world::World;

use crate::schedule::{Verdict, check_run, ensure, restart};

/// Returns three nodes at level 12, of which the last one supports no higher level.
fn cluster_with_an_old_node() -> Result<World, Violation> {
    let mut world = World::new(1, 3).scheduled_without_waiting();
    for host in 0..3 {
        world.install(host, Supported([("highwater.version".to_owned(), 1..=12)].into()));
    }
    world.live(10_000)?;

    for host in 0..2 {
        world.install(host, Supported::default());
        restart(&mut world, &[host])?;
        world.live(5000)?;
    }
    Ok(world)
}

fn waits_for_the_old_node(world: &World) -> Verdict {
    let node = world.node(0);
    let old_id = node.image().brokers_below_base_level().next();
    ensure(node.image().formats_level() == Some(12), "the level rises although a node does not support it")?;
    ensure(!node.is_ready() && node.partitions().is_empty(), "a node serves below the base level")?;

    let obstacle = node.base_level_obstacle().unwrap_or_default();
    let names_it = old_id.is_some_and(|old_id| obstacle.contains(&format!("does not support: {old_id}.")));
    ensure(names_it, &format!("the node says {obstacle:?}"))
}

fn serves_at_the_base_level(world: &mut World) -> Verdict {
    world.live(20_000)?;
    for host in 0..3 {
        let node = world.node(host);
        ensure(node.is_ready(), "a node does not serve")?;
        ensure(node.image().formats_level() == Some(BASE_LEVEL), "the level is not the base level")?;
    }
    Ok(())
}

#[test]
fn the_level_rises_with_the_last_node() {
    check_run(&[], || {
        let mut world = cluster_with_an_old_node()?;
        waits_for_the_old_node(&world)?;

        let fixed = Arc::clone(world.node(0).static_config());
        let request = Request::CreateTransactionsTopic { id: world.node(0).random_id(), fixed };
        ensure(world.control(request).is_err(), "the controller decides what the old node may not know")?;

        world.install(2, Supported::default());
        restart(&mut world, &[2])?;
        serves_at_the_base_level(&mut world)
    });
}

/// No command can remove the lost node, because no node serves.
#[test]
fn a_new_node_takes_the_place_of_one_that_is_lost_for_good() {
    check_run(&[], || {
        let mut world = cluster_with_an_old_node()?;
        world.install(2, Supported::default());
        world.replace_disks(&[2], 30_000);
        world.live(25_000)?;
        waits_for_the_old_node(&world)?;

        world.live(5000)?;
        serves_at_the_base_level(&mut world)
    });
}
