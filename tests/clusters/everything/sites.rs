//! The clusters of the test: the active one, its standby, and the one that a backup is restored into. All have `--tls`.

use std::process::Command;
use std::time::Duration;

use highwater_client::{Client, Sasl, Tls};
use highwater_tests::certificates::Certificates;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::programs::binary;
use highwater_tests::s3::S3;
use highwater_tests::size::scaled;
use serde_json::Value;

/// How long anything may take. Only a test that fails waits so long.
pub(super) const DEADLINE: Duration = Duration::from_secs(120);
pub(super) const NODES: usize = 3;
pub(super) const USER: &str = "shop";
pub(super) const PASSWORD: &str = "only-for-this-test";
/// After this time, clients give up on a paused node, and ask another one.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);

/// What usually happens once in minutes happens here every second.
const SETTINGS: &[(&str, &str)] = &[
    ("log.cleaner.backoff.ms", "500"),
    ("log.retention.check.interval.ms", "1000"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.consumer.heartbeat.interval.ms", "1000"),
    ("group.consumer.min.heartbeat.interval.ms", "1000"),
    ("group.share.heartbeat.interval.ms", "1000"),
    ("group.share.min.heartbeat.interval.ms", "1000"),
    // Otherwise the writer of a deleted topic may create it again, with one partition.
    ("auto.create.topics.enable", "false"),
    ("push.allow", "127.0.0.1:*"),
    ("mirror.allow", "127.0.0.0/8:*"),
];
const BACKUPS: &[(&str, &str)] = &[("remote.backup.ms", "2000"), ("remote.delete.delay.ms", "20000")];

pub(super) struct Sites {
    pub(super) active: Site,
    pub(super) standby: Site,
    /// Has the bucket of the active cluster, and is started last.
    pub(super) restored: Site,
    /// Mirrors the promoted standby, for the way back.
    pub(super) rebuilt: Site,
    pub(super) bucket: S3,
    _certificates: Certificates,
}

pub(super) struct Site {
    pub(super) cluster: Cluster,
    /// The directory of a node's certificate, which is also that of an administrator.
    pub(super) tls: String,
    ca_file: String,
}

impl Sites {
    /// Starts no node yet.
    pub(super) fn prepare() -> Self {
        // MinIO takes as much processor time as a node.
        let is_real = scaled(false, true);
        let bucket = if is_real { S3::start_before_minio() } else { S3::start() };
        let prepare = |nodes, settings| {
            Cluster::prepare(Setup { nodes, has_network: false, disk_bytes: None, settings }).with_distinct_hosts()
        };
        let active = prepare(NODES, bucket.settings(&[SETTINGS, BACKUPS].concat()));
        let standby = prepare(1, SETTINGS);
        let restored = prepare(1, bucket.settings(SETTINGS));
        let rebuilt = prepare(1, SETTINGS);

        let certificates =
            Certificates::new(&[active.hosts(), standby.hosts(), restored.hosts(), rebuilt.hosts()].concat());
        Self {
            active: Site::secure(active, &certificates),
            standby: Site::secure(standby, &certificates),
            restored: Site::secure(restored, &certificates),
            rebuilt: Site::secure(rebuilt, &certificates),
            bucket,
            _certificates: certificates,
        }
    }
}

impl Site {
    fn secure(mut cluster: Cluster, certificates: &Certificates) -> Self {
        let hosts = cluster.hosts();
        for (node, host) in hosts.iter().enumerate() {
            cluster.set_arguments(node, &["--tls", &certificates.text(host)]);
        }
        let tls = certificates.text(&hosts[0]);
        cluster.set_operator(&tls);
        Self { cluster, tls, ca_file: certificates.text("ca.crt") }
    }

    /// Starts the nodes that do not run, and waits until all replicas have caught up.
    pub(super) fn start(&mut self) {
        self.cluster.start_missing();
        self.cluster.wait_until_healthy(DEADLINE);
    }

    /// Runs a command of the administrator until it succeeds. Spaces separate its words.
    pub(super) fn operate(&self, words: &str) -> String {
        self.cluster.operate(&words.split_whitespace().collect::<Vec<_>>())
    }

    /// Passwords are neither mirrored nor backed up, so each site creates the user of the clients.
    pub(super) fn create_user(&self) {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, PASSWORD).expect("writes");
        self.operate(&format!("user create {USER} --new-password-file {}", file.path().display()));
    }

    /// Returns a command of that user. Spaces separate its words.
    pub(super) fn user_command(&self, words: &str) -> Command {
        let mut command = Command::new(binary());
        command.args(words.split_whitespace());
        command.env("HIGHWATER_BOOTSTRAP", self.cluster.bootstrap()).env("HIGHWATER_TLS", &self.tls);
        command.env("HIGHWATER_USER", USER).env("HIGHWATER_PASSWORD", PASSWORD);
        command
    }

    pub(super) async fn connect(&self) -> Client {
        let builder = Client::builder(self.cluster.bootstrap()).request_timeout(REQUEST_TIMEOUT);
        let builder = builder.tls(Tls::ca(&self.ca_file)).sasl(Sasl::password(USER, PASSWORD));
        builder.connect().await.expect("the user logs in")
    }
}

/// Runs a command, and returns the JSON objects that it prints, or its error message.
pub(super) fn objects(command: &mut Command) -> Result<Vec<Value>, String> {
    let output = command.output().expect("the binary runs");
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    let text = String::from_utf8(output.stdout).expect("text");
    Ok(text.lines().map(|line| serde_json::from_str(line).expect("an object on each line")).collect())
}
