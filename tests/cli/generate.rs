//! `highwater generate`. `tests/generated/run` gives its output to the programs that read it.

use highwater_tests::certificates::Certificates;
use highwater_tests::command::{OK, USAGE, finish, spawn_with};
use highwater_tests::http;
use highwater_tests::node::TestNode;
use serde_json::Value;

fn generate(arguments: &[&str]) -> String {
    let done = finish(spawn_with(&[&["generate"], arguments].concat(), &[]), b"");
    assert_eq!(done.code, OK, "{arguments:?}: {}", done.stderr);
    done.text().to_owned()
}

#[test]
fn the_compose_file_of_the_repository_is_the_generated_one() {
    let file = include_str!("../../broker/container/compose.yaml");
    assert!(generate(&["compose"]) == file, "run `highwater generate compose > broker/container/compose.yaml`");

    let (_, after_image) = file.split_once("  restart:").expect("a setting");
    assert!(include_str!("../../compose.yaml").ends_with(after_image), "change compose.yaml in the same way");
}

/// The host got 403 from the console and the registry, while every other host could use the Kafka ports.
#[test]
fn a_compose_cluster_without_logins_is_open_to_its_host_only() {
    let open = generate(&["compose"]);
    assert!(open.contains("\n  HIGHWATER_HTTP__OPEN: all\n"), "{open}");
    let lists = open.lines().filter_map(|line| line.split_once("ports: [")?.1.split(']').next());
    let ports: Vec<&str> = lists.flat_map(|list| list.split(", ")).collect();
    assert!(ports.len() == 4 && ports.iter().all(|port| port.starts_with("\"127.0.0.1:")), "{ports:?}");

    assert!(!generate(&["compose", "--tls"]).contains("HTTP__OPEN"));
}

/// kcat failed about every second time: `localhost` was also ::1, where the ports were not published.
#[test]
fn a_compose_cluster_advertises_the_address_that_it_publishes() {
    for arguments in [&["compose"][..], &["compose", "--tls"]] {
        let file = generate(arguments);
        assert!(file.contains("HIGHWATER_EXTERNAL: \"127.0.0.1:19092\""), "{file}");
        assert!(!file.contains("localhost"), "{file}");
    }
    assert!(!include_str!("../../compose.yaml").contains("localhost"));
}

#[test]
fn options_reach_the_files() {
    let pods = ["kubernetes", "--nodes", "2", "--name", "no", "--namespace", "shop", "--storage", "1536MiB", "--tls"];
    for (arguments, parts) in [
        (
            &pods[..],
            &["\"no-0.no-nodes.shop.svc,no-1.no-nodes.shop.svc\"", "name: \"no\"", "storage: 1536Mi", "\"no-tls\""][..],
        ),
        (&["compose", "--nodes", "6", "--tls"], &["\"59092:59092\"", "\"19098:19098\"", "/hw-6:/run/tls:ro"]),
        (&["systemd", "--nodes", "a, b,c", "--tls"], &["--nodes a,b,c --tls /etc/highwater/tls\n"]),
        (
            &["kubernetes", "--bucket", " S3://logs/a/", "--backup-every", "5m"],
            &["REMOTE_BUCKET, value: \"s3://logs/a\"", "BACKUP_MS, value: \"300000\"", "name: \"highwater-bucket\""],
        ),
        (&["compose", "--bucket", "file:///mnt/b"], &["\"/mnt/b:/mnt/b\"", "REMOTE_BUCKET: \"file:///mnt/b\""]),
        (&["systemd", "--bucket", "s3://b", "--region", "EU-west-1"], &["REGION=EU-west-1\n", "\nEnvironmentFile="]),
        (&["systemd"], &["serve --config /etc/highwater/highwater.toml\n"]),
        (&["prometheus-scrape", "--nodes", "a,[::1],b:1"], &["targets: [\"a:8080\", \"[::1]:8080\", \"b:1\"]"]),
        (&["prometheus-scrape", "--nodes", "a", "--tls"], &["scheme: https", "username: \"prometheus\""]),
        (&["prometheus-alerts", "--job", "shop/kafka"], &["up{job=\"shop/kafka\"} == 0"]),
    ] {
        let text = generate(arguments);
        assert!(parts.iter().all(|part| text.contains(part)) && !text.contains("#if"), "{arguments:?}: {text}");
    }
    assert!(!generate(&["kubernetes"]).to_lowercase().contains("tls"));
}

#[test]
fn a_value_that_would_change_the_structure_of_a_file_is_rejected() {
    for (arguments, why) in [
        (["kubernetes", "--name", "Shop"], "small letters"),
        (["kubernetes", "--namespace", "a\nb: c"], "small letters"),
        (["kubernetes", "--image", "a\" #"], "the name of an image"),
        (["kubernetes", "--storage", "100"], "at least 1GiB"),
        (["kubernetes", "--nodes", "501"], "from 1 to 500"),
        (["compose", "--image", "${HOME}"], "the name of an image"),
        (["compose", "--bucket", "file:///$HOME"], "the name of a folder"),
        (["systemd", "--bucket", "file:///home/a"], "cannot see /home"),
        (["compose", "--nodes", "0"], "from 1 to 9"),
        (["systemd", "--nodes", "a %h"], "the name of a host"),
        (["systemd", "--nodes", "3"], "write the hosts"),
        (["prometheus-alerts", "--job", "a\"}"], "the name of a job"),
    ] {
        let done = finish(spawn_with(&[&["generate"], &arguments[..]].concat(), &[]), b"");
        assert!(done.code == USAGE && done.stderr.contains(why), "{arguments:?}: {}", done.stderr);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn a_node_exports_every_metric_of_the_alerts_and_the_dashboard() {
    let certificates = Certificates::new(&["127.0.0.1".to_owned()]);
    let tls = certificates.text("127.0.0.1");
    let bucket = tempfile::tempdir().expect("a folder");
    let broker = TestNode::start(&[
        ("tls.dir", &tls),
        ("offsets.topic.num.partitions", "1"),
        ("remote.bucket", &format!("file://{}", bucket.path().display())),
        ("remote.backup.ms", "60000"),
    ]);
    broker.ok(&["topic", "create", "old", "-c", "remote.storage.enable=true", "--tls", &tls], "");
    broker.ok(&["limit", "set", "t", "disk=1GiB", "schemas=1MiB", "--tls", &tls], "");
    broker.ok(&["produce", "t", "--create", "--tls", &tls], "v\n");
    broker.ok(&["group", "reset", "g", "-t", "t", "--to", "start", "--yes", "--tls", &tls], "");
    let (_, page) = http::get(broker.process.http(), "/metrics").expect("answers");
    let dashboard = generate(&["grafana-dashboard"]);
    assert!(serde_json::from_str::<Value>(&dashboard).expect("JSON")["panels"].is_array());
    for text in [generate(&["prometheus-alerts"]), dashboard] {
        let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        let metrics: Vec<&str> = words
            .filter(|word| ["kafka_", "highwater_", "process_"].iter().any(|start| word.starts_with(start)))
            .collect();
        assert!(metrics.len() >= 10, "the metrics were found: {metrics:?}");
        for metric in metrics {
            // This node has no peer, mirror, subscription or group member, and no failed or deleted record.
            let has_none = [
                "highwater_peer_silent",
                "highwater_consumergroup_recent_rebalances",
                "highwater_disk_time_to_full_seconds",
                "highwater_mirror_",
                "highwater_queue_",
                "highwater_subscription_",
                "highwater_consumergroup_lag_without_commit",
                "highwater_consumergroup_deleted_offsets",
                // Only a chart reads it, and only a caller with a login gets it.
                "kafka_topic_partition_leader",
            ];
            let sample = if has_none.iter().any(|start| metric.starts_with(start)) {
                format!("# TYPE {metric}")
            } else {
                metric.to_owned()
            };
            let is_sample = |line: &str| line.strip_prefix(&sample).is_some_and(|rest| rest.starts_with(['{', ' ']));
            assert!(page.lines().any(is_sample), "no sample of {metric}");
        }
    }
}

#[test]
fn an_archiver_gets_its_arguments_as_they_were_typed() {
    let column = "a b:string=/$x%\"<name>";
    for (system, command) in [
        ("systemd", r#"highwater archive Shop.x --to s3://lake/a --column "a b:string=/$$x%%\"<name>""#),
        ("compose", r#"["archive", "Shop.x", "--to", "s3://lake/a", "--column", "a b:string=/$$x%\"<name>"]"#),
        ("kubernetes", r#""--column", "a b:string=/$$x%\"<name>"]"#),
    ] {
        let text = generate(&["archiver", system, "--", "Shop.x", "--to", "s3://lake/a", "--column", column]);
        let parts = [command, "highwater-archive-shop-x", "AWS_SECRET_ACCESS_KEY=..."];
        assert!(parts.iter().all(|part| text.contains(part)) && !text.contains("#if"), "{text}");
    }
}

#[test]
fn an_archiver_that_cannot_work_or_has_a_secret_is_rejected() {
    for (arguments, why) in [
        ("systemd -- a --to lake", "an absolute path"),
        ("systemd -- a --to /lake --accept-loss", "every later loss"),
        ("systemd -- a --to /lake --format JSON", "add --column or --yes"),
        ("systemd -- a --to /lake --format raw --column a:int", "--column needs --format json"),
        ("systemd -- a --to /lake --s3-region x", "need an s3:// URL"),
        ("systemd -- a --to /home/lake", "cannot see /home"),
        ("systemd -- a --to /lake -e", "remove --exit"),
        ("systemd -- a --to /lake --evry 1m", "--every"),
        ("systemd --image a -- a --to /lake", "only for compose"),
        ("compose -- a --to /lake --password-file /a", "HIGHWATER_PASSWORD"),
        ("compose -- a --to /lake -X sasl.password=hush", "has a secret"),
        ("kubernetes -- a --to /lake -b user:hush@host", "has a secret"),
    ] {
        let arguments: Vec<&str> = ["generate", "archiver"].into_iter().chain(arguments.split(' ')).collect();
        let done = finish(spawn_with(&arguments, &[]), b"");
        let is_rejected = done.code == USAGE && done.stderr.contains(why) && !done.stderr.contains("hush");
        assert!(is_rejected, "{arguments:?}: {}", done.stderr);
    }
}
