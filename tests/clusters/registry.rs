//! The schema registry on three nodes.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use highwater_tests::caller::Caller;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::registry::order;
use highwater_tests::wait;
use serde_json::json;

#[test]
fn all_nodes_agree_and_one_alone_serves_what_it_knows() {
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    let nodes = [0, 1, 2].map(|node| Caller::new(cluster.http(node)));
    let at_once = |count: usize, call: &(dyn Fn(usize, &Caller) -> i64 + Sync)| -> Vec<i64> {
        thread::scope(|scope| {
            let threads: Vec<_> = nodes
                .iter()
                .cycle()
                .take(count)
                .enumerate()
                .map(|(turn, node)| scope.spawn(move || call(turn, node)))
                .collect();
            threads.into_iter().map(|thread| thread.join().expect("no panic")).collect()
        })
    };
    assert_eq!(at_once(50, &|_, node| node.register("same", &order("a")).0), [1; 50]);
    let versions = at_once(30, &|turn, node| node.register("same", &order(&format!("a f{turn}?"))).1);
    assert_eq!(versions.into_iter().collect::<BTreeSet<_>>(), (2..32).collect());

    // Each of them goes with version 1, and none with another.
    nodes[0].register("rivals", &json!({ "schema": r#"{"type":"record","name":"R","fields":[]}"# }));
    let mut statuses = at_once(3, &|turn, node| {
        let (kind, default) = [("int", json!(0)), ("string", json!("")), ("boolean", json!(true))][turn].clone();
        let schema =
            json!({ "type": "record", "name": "R", "fields": [{ "name": "f", "type": kind, "default": default }] });
        node.registry("POST /subjects/rivals/versions", &json!({ "schema": schema.to_string() })).status.into()
    });
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 409, 409]);

    for turn in 0..15 {
        let (id, _) = nodes[turn % 3].register(&format!("s{turn}"), &order(&format!("new{turn}")));
        assert_eq!(nodes[(turn + 1) % 3].get(&format!("/schemas/ids/{id}")).json(200)["id"], id);
    }

    assert_eq!(nodes[0].get("/subjects").json(200).as_array().map(Vec::len), Some(17));
    cluster.kill(&[1, 2]);
    at_once(4, &|turn, _| {
        match turn {
            0 => assert_eq!(nodes[0].get("/subjects/same/versions/latest").json(200)["version"], 31),
            1 => assert_eq!(nodes[0].register("same", &order("a")), (1, 1)),
            2 => nodes[0].get("/schemas/ids/999").has_code(50003, "cannot reach the controller"),
            _ => nodes[0].registry("POST /subjects/new/versions", &order("a")).has_code(50003, "try again"),
        }
        0
    });
    cluster.start_missing();
    wait::until("the controller answers", Duration::from_secs(30), || nodes[1].get("/schemas/ids/999").status == 404);
    assert_eq!(nodes[1].register("new", &order("a")), (1, 1));
}
