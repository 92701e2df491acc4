//! A restore points to the better choice, and says what is left to do.

use highwater_tests::command::{DEADLINE, ERROR, KillOnDrop};
use highwater_tests::wait;
use serde_json::{Value, json};

use crate::restore::{Bucket, RARE_BACKUPS, fails, id_of, object, records, run, subjects};

/// Of 1,010 records, 10 came back, and the command said that it had all.
#[test]
fn a_restore_after_a_trim_names_the_time_that_has_the_records() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "topic create orders -p 2", "");
    for partition in [0, 1, 0] {
        run(&broker, &format!("produce orders -p {partition}"), "old\n");
        run(&broker, "backup now", "");
    }
    run(&broker, "topic trim orders --offset end --yes", "");
    run(&broker, "produce orders", "new\n");
    run(&broker, "backup now", "");

    let advice = subjects(&object(&broker, "restore --topic orders --as copy --dry-run"), "earlier_backup");
    let rest = advice[0].as_str().and_then(|line| line.strip_prefix("copy [0-1]: 3 records with --at "));
    let (time, _) = rest.and_then(|rest| rest.split_once(' ')).unwrap_or_else(|| panic!("{advice}"));
    let report = object(&broker, &format!("restore --topic orders --as copy --at {time} --yes"));
    assert_eq!(subjects(&report, "earlier_backup"), Value::Null);
    assert_eq!(records(&broker, "copy").matches("old").count(), 3);
}

#[test]
fn a_restore_names_a_descendant_with_newer_records() {
    let bucket = Bucket::new();
    let [first, second, third] = [(); 3].map(|()| bucket.cluster(&[]));
    run(&first, "produce orders --create", "a\n");
    run(&first, "produce idle --create", "i\n");
    run(&first, "backup now", "");
    let restore = format!("restore {}", id_of(&first));
    run(&second, &format!("{restore} --yes"), "");
    run(&second, "produce orders", "b\n");
    run(&second, "backup now", "");

    let newer = |flags| subjects(&object(&third, &format!("{restore} {flags}")), "newer_backup");
    let expected = json!([format!("cluster {}: orders", id_of(&second))]);
    assert_eq!(newer("--dry-run"), expected);
    assert_eq!(newer("--topic orders --dry-run"), expected);
    assert_eq!(newer("--topic idle --dry-run"), Value::Null);
}

/// The consumer kept its own position, and read the restored topic a second time.
#[test]
fn a_restore_says_what_to_do_with_running_members() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[]);
    run(&broker, "topic create orders other -p 1", "");
    run(&broker, "produce orders", "a\nb\n");
    for group in ["billing", "stopped"] {
        run(&broker, &format!("consume orders --group {group} -n 2"), "");
    }
    let _member = KillOnDrop(broker.spawn(&["consume", "other", "--group", "billing"]));
    wait::until("the member joins", DEADLINE, || run(&broker, "group list", "").text().contains("Stable"));
    run(&broker, "backup now", "");
    run(&broker, "topic delete orders --yes", "");

    let report = object(&broker, "restore --topic orders --yes");
    assert_eq!(subjects(&report, "running_members"), json!(["billing --topic orders --partitions 0 --to 2"]));
}

#[test]
fn a_verification_of_an_emptied_bucket_names_the_cure() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "produce orders --create", "a\n");
    run(&broker, "backup now", "");
    let folder = bucket.path().join(id_of(&broker));
    wait::until("the bucket is empty", DEADLINE, || std::fs::remove_dir_all(&folder).is_ok());

    fails(&broker, ERROR, "backup verify", "`highwater backup take-over` and then `highwater backup now`");
    run(&broker, "backup take-over --yes", "");
    run(&broker, "backup now", "");
    run(&broker, "restore --topic orders --as again --yes", "");
    assert_eq!(records(&broker, "again"), "0:a,");
}

/// A trim advised `--at TIME`, and a restore even for a topic that is not backed up.
#[test]
fn a_deletion_advises_only_a_restore_that_works() {
    let bucket = Bucket::new();
    let broker = bucket.cluster(&[RARE_BACKUPS]);
    run(&broker, "topic create unsaved -c remote.log.copy.disable=true", "");
    for topic in ["unsaved", "orders"] {
        run(&broker, &format!("produce {topic} --create"), "old\n");
    }
    run(&broker, "backup now", "");

    for command in ["topic trim unsaved --offset end --yes", "topic delete unsaved --yes"] {
        let advice = run(&broker, command, "").stderr;
        assert!(!advice.contains("restore"), "{command}: {advice}");
    }

    let advice = run(&broker, "topic trim orders --offset end --no-backup --yes", "").stderr;
    run(&broker, "backup now", "");
    let command = advice.split('`').nth(1).and_then(|command| command.strip_prefix("highwater "));
    run(&broker, &format!("{} --yes", command.unwrap_or_else(|| panic!("{advice}"))), "");
    assert!(records(&broker, "NEW_NAME").contains("old"));
}
