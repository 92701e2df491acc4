//! Earlier backups, left histories and pins: no step of a recovery destroys a better copy, or gives a schema id a second meaning.

use highwater_tests::caller::Caller;
use highwater_tests::clock::now_ms;
use highwater_tests::command::{DEADLINE, ERROR, NOT_FOUND, USAGE};
use highwater_tests::node::TestNode;
use highwater_tests::registry::order;
use highwater_tests::wait;
use serde_json::json;

use crate::restore::{Bucket, TIERED, fails, id_of, object, records, run, subjects, topic_id, wait_for_backup};

const SHORT_DELAY: &[(&str, &str)] = &[("remote.delete.delay.ms", "2000")];

fn warnings(broker: &TestNode) -> String {
    object(broker, "cluster health --wait 30")["warnings"].to_string()
}

fn wait_for_warning(broker: &TestNode, text: &str) {
    wait::until(text, DEADLINE, || warnings(broker).contains(text));
}

fn folder_of(broker: &TestNode, topic: &str) -> String {
    format!("{}/{}", id_of(broker), topic_id(broker, topic))
}

/// Waits until a folder has so many manifests, not counting their holds.
fn wait_for_manifests(bucket: &Bucket, folder: &str, count: usize) {
    wait::until(&format!("{count} manifests are left"), DEADLINE, || {
        let files = bucket.files(folder);
        files.iter().filter(|file| file.to_string_lossy().contains("/manifest-") && file.extension().is_none()).count()
            == count
    });
}

fn take_over(broker: &TestNode, from: &str) -> serde_json::Value {
    wait::until("the old cluster counts as stopped", DEADLINE, || {
        let listing = object(broker, "restore");
        let mut clusters = listing["clusters"].as_array().expect("a list").iter();
        clusters.any(|cluster| cluster["cluster_id"] == from && cluster["state"] == "stopped")
    });
    object(broker, "backup take-over --yes")
}

#[test]
fn an_earlier_time_undoes_a_trim_but_no_revocation() {
    let bucket = Bucket::new();
    let with_acls = [
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:ANONYMOUS"),
    ];
    let old = bucket.cluster(&with_acls);
    run(&old, "produce orders --create", "a\nb\n");
    run(&old, "consume orders --group readers -n 1", "");
    run(&old, "acl allow ann alter cluster", "");
    run(&old, "user create bob --new-password-file -", "s3cret\n");
    wait_for_backup(&old);
    let before = now_ms();

    run(&old, "produce orders", "c\n");
    run(&old, "consume orders --group readers -n 2", "");
    assert!(run(&old, "topic trim orders --offset 2 --yes", "").stderr.contains("can be restored"));
    run(&old, "acl remove ann alter cluster --yes", "");
    wait_for_backup(&old);
    run(&old, &format!("restore --topic orders --as before --at {before} --yes"), "");
    assert_eq!(records(&old, "before"), "0:a,1:b,");

    let id = id_of(&old);
    let new = bucket.cluster(&with_acls);
    fails(&new, NOT_FOUND, &format!("restore {id} --at 1h --yes"), "or before");
    fails(&new, USAGE, &format!("restore {id} --at 2999-01-01 --yes"), "write an age");
    let report = object(&new, &format!("restore {id} --at {before} --yes"));
    assert!(subjects(&report, "revoked").to_string().contains("User:ann"), "{report}");
    assert_eq!(run(&new, "consume orders --group readers -e -f %v,", "").text(), "b,");
    assert!(!run(&new, "acl list", "").text().contains("ann"));
    fails(&new, ERROR, &format!("restore {id} --at 0s --yes"), "another time or history");

    assert!(warnings(&new).contains("`highwater user create`: bob"));
    run(&new, "user create bob --new-password-file -", "s3cret\n");
    assert!(!warnings(&new).contains("bob") && warnings(&new).contains("User:ann"));
    run(&new, "cluster dismiss", "");
    assert!(!warnings(&new).contains("User:ann"));

    run(&old, &format!("backup unpin {} --yes", id_of(&new)), "");
    run(&old, "backup delete orders --before 0s --yes", "");
    fails(&old, NOT_FOUND, &format!("restore --topic orders --as again --at {before} --yes"), "has no backup");
    run(&old, "restore --topic orders --as newest --yes", "");
    assert_eq!(records(&old, "newest"), "2:c,");
}

/// Of 1,000 backed-up records, 100 were left.
#[test]
fn a_take_over_keeps_a_newer_backup_until_it_is_deleted_by_name() {
    let bucket = Bucket::new();
    let mut old = bucket.cluster(SHORT_DELAY);
    let new = bucket.cluster(SHORT_DELAY);
    let id = id_of(&old);
    run(&old, "produce orders --create", "a\n");
    run(&old, "produce idle --create", "i\n");
    wait_for_backup(&old);
    run(&new, &format!("restore {id} --yes"), "");
    run(&old, "produce orders", "b\n");
    run(&old, "produce later --create", "l\n");
    wait_for_backup(&old);
    let [orders, idle, later] = ["orders", "idle", "later"].map(|topic| folder_of(&old, topic));
    old.process.kill();

    assert_eq!(subjects(&take_over(&new, &id), "newer_backup"), json!(["later", "orders"]));
    wait_for_manifests(&bucket, &idle, 0);
    wait_for_manifests(&bucket, &orders, 1);
    wait_for_warning(&new, "records of 2 topics");
    let erasure = object(&new, "backup delete orders --before 0s --dry-run");
    assert_eq!(subjects(&erasure, "histories"), json!([format!("history 0 of cluster {id}")]));
    let third = bucket.cluster(&[]);
    run(&third, &format!("restore {id} --history 0 --yes"), "");
    assert_eq!(["orders", "idle", "later"].map(|topic| records(&third, topic)), ["0:a,1:b,", "0:i,", "0:l,"]);

    run(&new, &format!("backup unpin {} --yes", id_of(&third)), "");
    run(&new, &format!("backup delete --cluster {id} --history 0 --yes"), "");
    assert_eq!(warnings(&new), "[]");
    wait::until("its objects go", DEADLINE, || bucket.files(&orders).is_empty() && bucket.files(&later).is_empty());
}

#[test]
fn a_take_over_keeps_what_a_rehearsal_has_trimmed() {
    let bucket = Bucket::new();
    let mut old = bucket.cluster(&[]);
    let new = bucket.cluster(SHORT_DELAY);
    let id = id_of(&old);
    run(&old, "produce orders --create", "a\nb\n");
    run(&old, "produce idle --create", "i\n");
    wait_for_backup(&old);
    let idle = folder_of(&old, "idle");
    old.process.kill();
    run(&new, &format!("restore {id} --yes"), "");
    run(&new, "topic trim orders --offset 1 --yes", "");
    run(&new, "produce orders", "c\n");
    wait_for_backup(&new);

    assert_eq!(subjects(&take_over(&new, &id), "newer_backup"), json!(["orders"]));
    wait_for_manifests(&bucket, &idle, 0);
    run(&new, &format!("restore {id} --topic orders --as whole --history 0 --yes"), "");
    assert_eq!(records(&new, "whole"), "0:a,1:b,");
}

#[test]
fn a_second_take_over_deletes_nothing_that_the_first_successor_needs() {
    let bucket = Bucket::new();
    let mut old = bucket.cluster(&[]);
    let id = id_of(&old);
    run(&old, &format!("topic create orders {TIERED}"), "");
    run(&old, "produce orders", "a\n");
    wait_for_backup(&old);
    old.process.kill();
    let [first, second] = [&[], SHORT_DELAY].map(|settings| bucket.cluster(settings));
    for successor in [&first, &second] {
        run(successor, &format!("restore {id} --yes"), "");
    }
    let first_id = id_of(&first);
    run(&first, "backup take-over --yes", "");
    wait_for_backup(&first);
    run(&first, "cluster config --set remote.backup.ms=-1", "");

    take_over(&second, &first_id);
    let own_folder = folder_of(&second, "orders");
    run(&second, "topic delete orders --yes", "");
    wait::until("the topic's folder goes", DEADLINE, || bucket.files(&own_folder).is_empty());
    assert_eq!(records(&first, "orders"), "0:a,");
    wait_for_warning(&second, &format!("backup unpin {first_id}"));
}

#[test]
fn a_take_over_that_is_undone_waits_for_the_successor_and_pins_its_records() {
    let bucket = Bucket::new();
    let mut old = bucket.cluster(&[]);
    let id = id_of(&old);
    run(&old, &format!("topic create orders {TIERED}"), "");
    run(&old, "produce orders", "a\n");
    wait_for_backup(&old);
    old.process.kill();
    let mut new = bucket.cluster(&[]);
    let new_id = id_of(&new);
    run(&new, &format!("restore {id} --yes"), "");
    run(&new, "backup take-over --yes", "");

    let old = bucket.cluster_in(old.dir, &[]);
    wait_for_backup(&new);
    fails(&old, ERROR, "backup take-over --yes", "may be running");
    new.process.kill();
    take_over(&old, &new_id);
    wait_for_warning(&old, &format!("backup unpin {new_id}"));
}

/// A restore gave no record, and spoke of the last second.
#[test]
fn a_cluster_that_is_lost_before_its_first_backup_comes_back_as_it_was_restored() {
    let bucket = Bucket::new();
    let mut first = bucket.cluster(&[]);
    let id = id_of(&first);
    run(&first, "produce orders --create", "a\nb\n");
    run(&first, "produce other --create", "o\n");
    wait_for_backup(&first);
    run(&first, "topic alter orders --set remote.log.copy.disable=true", "");
    wait_for_backup(&first);
    let other = folder_of(&first, "other");
    first.process.kill();

    let second = bucket.cluster(SHORT_DELAY);
    run(&second, &format!("restore {id} --yes"), "");
    run(&second, "backup take-over --yes", "");
    wait::until("the replaced backup goes", DEADLINE, || bucket.files(&other).is_empty());

    let third = bucket.cluster(&[]);
    let report = object(&third, &format!("restore {} --yes", id_of(&second)));
    assert_eq!(subjects(&report, "unfinished_backup"), json!(["orders"]), "{report}");
    assert_eq!(records(&third, "orders"), "0:a,1:b,");
}

#[test]
fn a_rehearsal_pins_its_backup_until_it_is_over() {
    let bucket = Bucket::new();
    let live = bucket.cluster(SHORT_DELAY);
    run(&live, &format!("topic create orders {TIERED}"), "");
    run(&live, "produce orders", "a\n");
    wait_for_backup(&live);
    let rehearsal = bucket.cluster(&[]);
    run(&rehearsal, &format!("restore {} --yes", id_of(&live)), "");

    run(&live, "topic trim orders --offset 1 --yes", "");
    wait_for_backup(&live);
    run(&live, "produce orders", "b\n");
    wait_for_backup(&live);
    let folder = folder_of(&live, "orders");
    wait_for_manifests(&bucket, &folder, 2);
    assert_eq!(records(&rehearsal, "orders"), "0:a,");

    let unpin = format!("backup unpin {}", id_of(&rehearsal));
    wait_for_warning(&live, &unpin);
    run(&live, &format!("{unpin} --yes"), "");
    wait_for_warning(&rehearsal, "keeps no backup pinned for this cluster");
    wait_for_manifests(&bucket, &folder, 1);
}

#[test]
fn a_copy_of_the_directory_keeps_the_topics_and_schemas_that_it_lacks() {
    let bucket = Bucket::new();
    let mut original = bucket.cluster(&[]);
    wait_for_backup(&original);
    original.process.pause();
    let dir = original.copy_dir();
    original.process.resume();
    let (used_id, _) = Caller::new(original.process.http()).register("refunds-value", &order("cents"));
    run(&original, "produce refunds --create", "r\n");
    wait_for_backup(&original);
    original.process.kill();

    let copy = bucket.cluster_in(dir, &[]);
    let registry = Caller::new(copy.process.http());
    run(&copy, "backup take-over --yes", "");
    wait_for_warning(&copy, "records of 1 topic (refunds)");
    assert!(registry.register("people-value", &order("age")).0 > 1_000_000);
    run(&copy, "restore --topic refunds --as refunds --history 0 --yes", "");
    assert_eq!(records(&copy, "refunds"), "0:r,");
    assert_eq!(registry.register("refunds-value", &order("cents")), (used_id, 1));
}

#[test]
fn a_copied_directory_skips_schema_ids_without_any_backup() {
    let bucket = Bucket::new();
    let no_backups = [("remote.backup.ms", "-1")];
    let mut original = bucket.cluster(&no_backups);
    original.process.kill();
    let copy = original.copy_dir();
    let tells_age = copy.path().metadata().expect("it exists").created().is_ok();
    let [of_original, of_copy] = [original.dir, copy].map(|dir| {
        let broker = bucket.cluster_in(dir, &no_backups);
        Caller::new(broker.process.http()).register("people-value", &order("age")).0
    });
    assert_eq!((of_original, of_copy > 1_000_000), (1, tells_age));
}

#[test]
fn no_restore_gives_a_schema_id_a_second_meaning() {
    let bucket = Bucket::new();
    let register =
        |broker: &TestNode, field| Caller::new(broker.process.http()).register("payments-value", &order(field)).0;
    let old = bucket.cluster(&[]);
    let id = id_of(&old);
    register(&old, "cents");
    run(&old, "produce payments --create", "p\n");
    wait_for_backup(&old);

    let other = bucket.cluster(&[]);
    register(&other, "age");
    let restore = format!("restore {id} --topic payments --as theirs --yes");
    fails(&other, ERROR, &restore, "schema id 1 means another schema here");
    assert_eq!(subjects(&object(&other, &format!("{restore} --no-schemas")), "schemas"), json!([]));

    let empty = bucket.cluster(&[]);
    run(&empty, &restore, "");
    assert_eq!(register(&empty, "cents"), 1);
    assert!(register(&empty, "cents more?") > 1_000_000);

    let [first, second] = [(); 2].map(|()| {
        let restored = bucket.cluster(&[]);
        run(&restored, &format!("restore {id} --yes"), "");
        wait_for_backup(&restored);
        register(&restored, "cents more?")
    });
    assert!(first > 1_000_000 && second > first + 900_000, "{first} and {second}");
}

#[test]
fn an_idle_cluster_adds_no_object() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[]);
    run(&broker, "produce orders --create", "a\n");
    run(&broker, "consume orders --group readers -n 1", "");
    let id = id_of(&broker);
    wait::until("a backup leaves all as it was", DEADLINE, || {
        let before = bucket.files(&id).len();
        wait_for_backup(&broker);
        wait_for_backup(&broker);
        bucket.files(&id).len() == before
    });
}

#[test]
fn older_disks_keep_what_their_older_settings_would_lose_until_that_history_is_deleted() {
    let bucket = Bucket::new();
    let mut original = bucket.cluster(&[]);
    run(&original, "topic create orders -p 1 -c retention.ms=1d", "");
    run(&original, "produce orders", "a\n");
    run(&original, "backup now", "");
    original.process.pause();
    let dir = original.copy_dir();
    original.process.resume();
    run(&original, "topic alter orders --set retention.ms=-1", "");
    run(&original, "topic add-partitions orders --to 2", "");
    run(&original, "backup now", "");
    let folder = folder_of(&original, "orders");
    original.process.kill();

    let copy = bucket.cluster_in(dir, &[]);
    run(&copy, "backup take-over --yes", "");
    run(&copy, "backup now", "");
    let first = bucket.files(&format!("{folder}/0"));
    assert!(first.iter().any(|file| file.extension().is_some_and(|holder| holder == "history-0")), "{first:?}");

    assert!(!bucket.files(&format!("{folder}/1")).is_empty());
    run(&copy, "backup delete --history 0 --yes", "");
    assert!(bucket.files(&format!("{folder}/1")).is_empty());
}

#[test]
fn the_restore_of_a_forgotten_rehearsal_points_to_the_newer_backup() {
    let bucket = Bucket::new();
    let [mut production, mut rehearsal, new] = [(); 3].map(|()| bucket.cluster(&[]));
    let (production_id, rehearsal_id) = (id_of(&production), id_of(&rehearsal));
    run(&production, "produce orders --create", "a\n");
    run(&production, "backup now", "");
    run(&rehearsal, &format!("restore {production_id} --yes"), "");
    run(&production, "produce orders", "b\n");
    run(&production, "backup now", "");
    production.process.kill();
    run(&rehearsal, "backup now", "");
    rehearsal.process.kill();

    assert_eq!(subjects(&object(&new, "backup list"), "rehearsal"), json!([rehearsal_id]));
    let report = object(&new, &format!("restore {rehearsal_id} --yes"));
    assert_eq!(subjects(&report, "rehearsal"), json!([]));
    assert_eq!(subjects(&report, "newer_backup"), json!([format!("cluster {production_id}: orders")]));

    assert_eq!(subjects(&object(&new, "backup take-over --yes"), "newer_backup"), json!(["orders"]));
    run(&new, &format!("restore {production_id} --topic orders --as all --history 0 --yes"), "");
    assert_eq!(records(&new, "all"), "0:a,1:b,");
}
