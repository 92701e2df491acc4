//! The dumps are what Kafka's tools printed after these steps: create `orders` with the password `old`, `gone`, and `jürgen, o'neil`
//! with `juergen`; change the password of `orders` to `new`; delete `gone`. Kafka took snapshots in between. That of 3.9 was made with
//! `--skip-record-metadata`. In ZooKeeper, only `orders` is left.

use super::*;

const KAFKA_4_4: &str = include_str!("../../../testdata/kafka-4.4.dump");
const KAFKA_3_9: &str = include_str!("../../../testdata/kafka-3.9.dump");
const ZOOKEEPER: &str = include_str!("../../../testdata/zookeeper-3.9.dump");

fn users(files: &[&str]) -> Result<Users, String> {
    let mut dump = Dump::default();
    files.iter().try_for_each(|file| dump.add(file.as_bytes()))?;
    dump.users()
}

/// Returns the users, each with the first letters of its salts, and then the deleted ones.
fn summary(files: &[&str]) -> String {
    let Users { existing, deleted } = users(files).expect("a whole dump");
    let user = |user: &StoredUser| {
        let salts = user.passwords.iter().map(|(mechanism, password)| {
            format!(" {mechanism:?}:{}:{}", String::from_utf8_lossy(&password.salt[..4]), password.iterations)
        });
        format!("{}{}", user.name, salts.collect::<String>())
    };
    format!("{} | {}", existing.iter().map(user).collect::<Vec<_>>().join("; "), deleted.join("; "))
}

/// Returns the parts of the dump of 4.4 for the files whose names end like this.
fn parts(ends: &[&str]) -> Vec<&'static str> {
    let part = |end: &&str| {
        let has_name = |part: &&str| part.lines().next().is_some_and(|name| name.ends_with(end));
        KAFKA_4_4.split("Dumping ").find(has_name).expect(end)
    };
    ends.iter().map(part).collect()
}

#[test]
fn the_last_change_counts_in_whatever_order_the_files_come() {
    let expected = "jürgen, o'neil Sha512:9zaa:8192; orders Sha256:4e2d:4096 | gone";
    assert_eq!(summary(&[KAFKA_4_4]), expected);
    assert_eq!(summary(&[&KAFKA_4_4.replace('\n', "\r\n"), KAFKA_4_4]), expected);
    for files in [
        &["16.log", "14.log", "00.log"][..],
        &["16.log", "17-0000000001.checkpoint"],
        &["17-0000000001.checkpoint", "16.log", "15-0000000001.checkpoint", "00.log"],
    ] {
        assert_eq!(summary(&parts(files)), expected, "{files:?}");
    }
    assert_eq!(summary(&[KAFKA_3_9]), "jürgen, o'neil Sha512:6wis:8192; orders Sha256:1n0z:4096 | gone");
}

#[test]
fn zookeeper_has_passwords_among_quotas() {
    assert_eq!(summary(&[ZOOKEEPER]), "orders Sha256:rcqc:4096 | ");
    let keys = "salt=c2FsdA==,stored_key=AA==,server_key=AA==,iterations=8192";
    let lines = format!(
        "Configs for user-principal 'a' are b' are SCRAM-SHA-512={keys},producer_byte_rate=1,SCRAM-SHA-256={keys}\n\
         Configs for user-principal 'c', client-id 'd' are producer_byte_rate=1\nConfigs for user-principal 'e' are \n"
    );
    assert_eq!(summary(&[&lines]), "a' are b Sha256:salt:8192 Sha512:salt:8192 | ");
}

#[test]
fn a_dump_that_may_lack_a_change_is_rejected() {
    let without = |dump: &str, word: &str| -> String {
        dump.lines().filter(|line| !line.contains(word)).flat_map(|line| [line, "\n"]).collect()
    };
    let [snapshot, log] = parts(&["17-0000000001.checkpoint", "16.log"])[..] else { panic!("two parts") };
    let before_footer = &snapshot[..snapshot.rfind("baseOffset").expect("a footer")];
    for (files, why) in [
        (parts(&["16.log"]), "lacks the offsets 0 to 15"),
        (parts(&["15-0000000001.checkpoint", "16.log"]), "lacks the offsets 15 to 15"),
        (parts(&["00.log", "16.log"]), "lacks the offsets 14 to 15"),
        (vec![snapshot], "lacks the log from offset 17 on"),
        (vec![before_footer, log], "the end of the snapshot of offset 17 is missing"),
        (vec![&without(KAFKA_4_4, "REMOVE_USER")], "records of the batch at offset 18 are missing"),
        (vec![&without(KAFKA_4_4, "ffset: 17 ")], "a batch has offset 18, and not 17"),
        (vec![&without(KAFKA_3_9, "payload")], "--cluster-metadata-decoder"),
        (vec![&log.replace("isvalid: true", "isvalid: false")], "is corrupt"),
        (vec![&log.replace("storedKey", "other")], "line 4: the record of a password is damaged"),
        (vec![&ZOOKEEPER.replace("server_key=", "server_key=!")], "line 3: the keys for SCRAM-SHA-256 are missing"),
        (vec![ZOOKEEPER, KAFKA_3_9], "import one at a time"),
        (vec![&without(&without(KAFKA_3_9, "ffset"), "KRaft")], "not the whole output"),
        (vec!["SCRAM credential configs for user-principal 'a' are SCRAM-SHA-512=iterations=4096"], "prints no keys"),
        (vec![KAFKA_3_9, ""], "not the whole output"),
        (vec!["\0\0\0\0"], "line 1: it is not text"),
    ] {
        let error = users(&files).expect_err(why);
        assert!(error.contains(why) && !error.contains("=="), "{error}");
    }
}

#[test]
fn a_dump_that_is_cut_inside_a_line_is_rejected() {
    for end in [r#"{"type":"FEATURE_LEVEL_RECORD","version":0"#, "isControl: false"] {
        let error = users(&[&KAFKA_4_4[..KAFKA_4_4.rfind(end).expect(end) + end.len()]]).expect_err(end);
        assert!(error.starts_with("line ") && error.contains("make the dump again"), "{error}");
    }
}
