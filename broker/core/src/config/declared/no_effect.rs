//! Kafka's settings that have no effect in Highwater. They are checked, stored and listed as in Kafka, so that its tools
//! and configuration files work.

use crate::config::{ConfigDef, ConfigType, Value};

/// Lists settings that no code reads, in groups that share a description.
macro_rules! without_effect {
    ($($description:literal { $($type:ty = $name:literal $(.$clause:ident($($argument:expr),*))*;)+ })+) => {
        &[$($(&const { ConfigDef::new::<$type>($name, $description)$(.$clause($($argument),*))* }),+),+]
    };
}

/// A list of replicas as partition:broker, or `*`.
struct ThrottledReplicas;

impl Value for ThrottledReplicas {
    const KIND: ConfigType = ConfigType::List;

    fn parse(text: &str) -> Result<Self, String> {
        if matches!(text, "" | "*") || text.split(',').all(is_replica) {
            return Ok(Self);
        }
        Err("Value must be *, or a comma-separated list of partition:broker".to_owned())
    }
}

fn is_replica(item: &str) -> bool {
    let Some((partition, broker)) = item.trim().split_once(':') else { return false };
    partition.parse::<u32>().is_ok() && broker.parse::<u32>().is_ok()
}

/// Topic settings.
pub(crate) const TOPIC: &[&ConfigDef] = without_effect! {
    "Has no effect: the LZ4 encoder has only one level." {
        i32 = "compression.lz4.level".default("9").between(1, 17).synonyms(&["compression.lz4.level"]);
    }
    "Has no effect: files are deleted as soon as the deletion is committed and no reader uses them." {
        i64 = "file.delete.delay.ms".default("60000").at_least(0).synonyms(&["log.segment.delete.delay.ms"]);
    }
    "Has no effect: flush.mode decides when records are flushed, for all partitions together." {
        i64 = "flush.messages".default("9223372036854775807").at_least(1).synonyms(&["log.flush.interval.messages"]);
        i64 = "flush.ms"
            .default("9223372036854775807").at_least(0).synonyms(&["log.flush.interval.ms", "log.flush.scheduler.interval.ms"]);
    }
    "Has no effect: the throttled rates of the brokers apply to every move." {
        ThrottledReplicas = "follower.replication.throttled.replicas".default("");
        ThrottledReplicas = "leader.replication.throttled.replicas".default("");
    }
    "Has no effect: index entries have a fixed spacing, and index files grow as needed." {
        i32 = "index.interval.bytes".default("4096").at_least(0).synonyms(&["log.index.interval.bytes"]);
        i32 = "segment.index.bytes".default("10485760").at_least(4).synonyms(&["log.index.size.max.bytes"]);
    }
    "Has no effect: segment files grow as they are written." {
        bool = "preallocate".default("false").synonyms(&["log.preallocate"]);
    }
    "Has no effect: segments roll by size and age only." {
        i64 = "segment.jitter.ms".default("0").at_least(0).synonyms(&["log.roll.jitter.ms", "log.roll.jitter.hours"]);
    }
    "Has no effect: only a replica with all committed records can become leader." {
        bool = "unclean.leader.election.enable".default("false").synonyms(&["unclean.leader.election.enable"]);
    }
};

/// Broker settings.
pub(crate) const BROKER: &[&ConfigDef] = without_effect! {
    "Has no effect." {
        i32 = "add.partitions.to.txn.retry.backoff.max.ms".default("100").read_only();
        i32 = "add.partitions.to.txn.retry.backoff.ms".default("20").read_only();
        i32 = "connection.failed.authentication.delay.ms".default("100").read_only();
        Vec<String> = "cordoned.log.dirs".default("");
        i64 = "log.dir.failure.timeout.ms".default("30000").read_only();
        i32 = "max.request.partition.size.limit".default("2000").read_only();
    }
    "Has no effect: a broker has one data directory." {
        i32 = "alter.log.dirs.replication.quota.window.num".default("11").read_only();
        i32 = "alter.log.dirs.replication.quota.window.size.seconds".default("1").read_only();
        i32 = "num.replica.alter.log.dirs.threads".read_only();
    }
    "Has no effect: leadership always returns to a healthy preferred leader within seconds." {
        bool = "auto.leader.rebalance.enable".default("true").read_only();
        i64 = "leader.imbalance.check.interval.seconds".default("300").read_only();
    }
    "Has no effect: the broker sizes threads and socket buffers itself." {
        i32 = "background.threads".default("10");
        i32 = "num.io.threads".default("8");
        i32 = "num.network.threads".default("3");
        i32 = "queued.max.requests".default("500").read_only();
        i32 = "request.timeout.ms".default("30000").read_only();
        i64 = "socket.connection.setup.timeout.max.ms".default("30000").read_only();
        i64 = "socket.connection.setup.timeout.ms".default("10000").read_only();
        i32 = "socket.listen.backlog.size".default("50").read_only();
        i32 = "socket.receive.buffer.bytes".default("102400").read_only();
        i32 = "socket.send.buffer.bytes".default("102400").read_only();
    }
    "Has no effect: the controller is replicated like any partition, without settings of its own." {
        i32 = "broker.heartbeat.interval.ms".default("2000").read_only();
        i32 = "broker.session.timeout.ms".default("9000").read_only();
        i32 = "controller.quorum.append.linger.ms".default("25").read_only();
        bool = "controller.quorum.auto.join.enable".default("false").read_only();
        i32 = "controller.quorum.election.backoff.max.ms".default("1000").read_only();
        i32 = "controller.quorum.election.timeout.ms".default("1000").read_only();
        i32 = "controller.quorum.fetch.max.bytes".default("1048576").read_only();
        i32 = "controller.quorum.fetch.snapshot.max.bytes".default("1048576").read_only();
        i32 = "controller.quorum.fetch.timeout.ms".default("2000").read_only();
        i32 = "controller.quorum.request.timeout.ms".default("2000").read_only();
        i32 = "controller.quorum.retry.backoff.ms".default("20").read_only();
        i32 = "controller.quota.window.num".default("11").read_only();
        i32 = "controller.quota.window.size.seconds".default("1").read_only();
        i32 = "controller.socket.timeout.ms".default("30000").read_only();
        Vec<String> = "early.start.listeners".read_only();
        i32 = "initial.broker.registration.timeout.ms".default("60000").read_only();
        String = "metadata.log.dir".read_only();
        i64 = "metadata.log.max.record.bytes.between.snapshots".default("20971520").read_only();
        i64 = "metadata.log.max.snapshot.interval.ms".default("3600000").read_only();
        i32 = "metadata.log.segment.bytes".default("1073741824").read_only();
        i64 = "metadata.log.segment.ms".default("604800000").read_only();
        i32 = "metadata.max.idle.interval.ms".default("500").read_only();
        i64 = "metadata.max.retention.bytes".default("104857600").read_only();
        i64 = "metadata.max.retention.ms".default("604800000").read_only();
        i32 = "num.recovery.threads.per.data.dir".default("2");
    }
    "Has no effect: the LZ4 encoder has only one level." {
        i32 = "compression.lz4.level".default("9").between(1, 17);
    }
    "Has no effect: a stopping broker always transfers its leaderships first." {
        bool = "controlled.shutdown.enable".default("true").read_only();
    }
    "Has no effect: delegation tokens are not supported." {
        i64 = "delegation.token.expiry.check.interval.ms".default("3600000").read_only();
        i64 = "delegation.token.expiry.time.ms".default("86400000").read_only();
        i64 = "delegation.token.max.lifetime.ms".default("604800000").read_only();
        String = "delegation.token.secret.key".password().read_only();
    }
    "Has no effect: waiting requests are removed as soon as they are answered." {
        i32 = "delete.records.purgatory.purge.interval.requests".default("1").read_only();
        i32 = "fetch.purgatory.purge.interval.requests".default("1000").read_only();
        i32 = "producer.purgatory.purge.interval.requests".default("1000").read_only();
        i32 = "share.fetch.purgatory.purge.interval.requests".default("1000").read_only();
    }
    "Has no effect: tiered storage needs no plug-ins, metadata topic or thread pools." {
        bool = "follower.fetch.last.tiered.offset.enable".default("false");
        i64 = "remote.log.index.file.cache.total.size.bytes".default("1073741824");
        i32 = "remote.log.manager.copier.thread.pool.size".default("10");
        i32 = "remote.log.manager.copy.quota.window.num".default("11").read_only();
        i32 = "remote.log.manager.copy.quota.window.size.seconds".default("1").read_only();
        i32 = "remote.log.manager.expiration.thread.pool.size".default("10");
        i32 = "remote.log.manager.fetch.quota.window.num".default("11").read_only();
        i32 = "remote.log.manager.fetch.quota.window.size.seconds".default("1").read_only();
        i32 = "remote.log.manager.follower.thread.pool.size".default("2");
        i64 = "remote.log.manager.task.interval.ms".default("30000").read_only();
        i32 = "remote.log.manager.thread.pool.size".default("2").read_only();
        i32 = "remote.log.metadata.custom.metadata.max.bytes".default("128").read_only();
        String = "remote.log.metadata.manager.class.name"
            .default("org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager")
            .read_only();
        String = "remote.log.metadata.manager.class.path".read_only();
        String = "remote.log.metadata.manager.impl.prefix".default("rlmm.config.").read_only();
        String = "remote.log.metadata.manager.listener.name".read_only();
        i32 = "remote.log.reader.max.pending.tasks".default("100").read_only();
        String = "remote.log.storage.manager.class.name".read_only();
        String = "remote.log.storage.manager.class.path".read_only();
        String = "remote.log.storage.manager.impl.prefix".default("rsm.config.").read_only();
    }
    "Has no effect: coordinators have no threads of their own." {
        i32 = "group.coordinator.background.threads".default("2").read_only();
        i32 = "group.coordinator.threads".default("4").read_only();
    }
    "Has no effect: coordinators keep no buffers." {
        i32 = "group.coordinator.cached.buffer.max.bytes".default("1048588");
    }
    "Has no effect: the classic and consumer protocols are always enabled; streams groups are not supported yet." {
        Vec<String> = "group.coordinator.rebalance.protocols".default("classic,consumer,streams").read_only();
    }
    "Has no effect: share groups have one assignor, simple." {
        Vec<String> = "group.share.assignors".default("simple").read_only();
    }
    "Has no effect: metrics are scraped from the HTTP port." {
        i32 = "kafka.metrics.polling.interval.secs".default("10").read_only();
        Vec<String> = "kafka.metrics.reporters".default("").read_only();
        Vec<String> = "metric.reporters".default("org.apache.kafka.common.metrics.JmxReporter");
        i32 = "metrics.num.samples".default("2").read_only();
        String = "metrics.recording.level".default("INFO").read_only();
        i64 = "metrics.sample.window.ms".default("30000").read_only();
        i32 = "telemetry.max.bytes".default("1048576").read_only();
    }
    "Has no effect: compaction chooses its buffer sizes itself." {
        i32 = "log.cleaner.io.buffer.size".default("524288");
    }
    "Has no effect: the threads of compaction follow the cores." {
        i32 = "log.cleaner.threads".default("1");
    }
    "Has no effect: flush.mode decides when records are flushed, for all partitions together." {
        i64 = "log.flush.interval.messages".default("9223372036854775807");
        i64 = "log.flush.interval.ms";
        i32 = "log.flush.offset.checkpoint.interval.ms".default("60000").read_only();
        i64 = "log.flush.scheduler.interval.ms".default("9223372036854775807").read_only();
        i32 = "log.flush.start.offset.checkpoint.interval.ms".default("60000").read_only();
    }
    "Has no effect: index entries have a fixed spacing, and index files grow as needed." {
        i32 = "log.index.interval.bytes".default("4096");
        i32 = "log.index.size.max.bytes".default("10485760");
    }
    "Has no effect: segment files grow as they are written." {
        bool = "log.preallocate".default("false");
    }
    "Has no effect: segments roll by size and age only." {
        i32 = "log.roll.jitter.hours".default("0").read_only();
        i64 = "log.roll.jitter.ms";
    }
    "Has no effect: files are deleted as soon as the deletion is committed and no reader uses them." {
        i64 = "log.segment.delete.delay.ms".default("60000");
    }
    "Has no effect: the quota connection_creation_rate limits each address." {
        i32 = "max.connection.creation.rate".default("2147483647");
    }
    "Has no effect: Raft replicates partitions, and its followers do not fetch." {
        i32 = "num.replica.fetchers".default("1");
        i32 = "replica.fetch.backoff.ms".default("1000").read_only();
        i32 = "replica.fetch.max.bytes".default("1048576").read_only();
        i32 = "replica.fetch.min.bytes".default("1").read_only();
        i32 = "replica.fetch.response.max.bytes".default("10485760").read_only();
        i32 = "replica.fetch.wait.max.ms".default("500").read_only();
        i64 = "replica.high.watermark.checkpoint.interval.ms".default("5000").read_only();
        i32 = "replica.socket.receive.buffer.bytes".default("65536").read_only();
        i32 = "replica.socket.timeout.ms".default("30000").read_only();
    }
    "Has no effect: an offset commit is answered once it is durable." {
        i32 = "offsets.commit.timeout.ms".default("5000").read_only();
    }
    "Has no effect: coordinators read their log without a buffer of their own." {
        i32 = "offsets.load.buffer.size".default("5242880").read_only();
    }
    "Has no effect: group records are not compressed." {
        i32 = "offsets.topic.compression.codec".default("0").read_only();
    }
    "Has no effect: rates are limited continuously, without windows." {
        i32 = "quota.window.num".default("11").read_only();
        i32 = "quota.window.size.seconds".default("1").read_only();
        i32 = "replication.quota.window.num".default("11").read_only();
        i32 = "replication.quota.window.size.seconds".default("1").read_only();
    }
    "Has no effect: Kerberos is not supported." {
        String = "sasl.kerberos.kinit.cmd".default("/usr/bin/kinit");
        i64 = "sasl.kerberos.min.time.before.relogin".default("60000");
        Vec<String> = "sasl.kerberos.principal.to.local.rules".default("DEFAULT");
        String = "sasl.kerberos.service.name";
        f64 = "sasl.kerberos.ticket.renew.jitter".default("0.05");
        f64 = "sasl.kerberos.ticket.renew.window.factor".default("0.8");
    }
    "Has no effect: brokers do not log in to each other." {
        i32 = "sasl.login.connect.timeout.ms".read_only();
        i32 = "sasl.login.read.timeout.ms".read_only();
        i16 = "sasl.login.refresh.buffer.seconds".default("300");
        i16 = "sasl.login.refresh.min.period.seconds".default("60");
        f64 = "sasl.login.refresh.window.factor".default("0.8");
        f64 = "sasl.login.refresh.window.jitter".default("0.05");
        i64 = "sasl.login.retry.backoff.max.ms".default("10000").read_only();
        i64 = "sasl.login.retry.backoff.ms".default("100").read_only();
        String = "sasl.mechanism.controller.protocol".default("GSSAPI").read_only();
        String = "sasl.mechanism.inter.broker.protocol".default("GSSAPI");
    }
    "Has no effect: only clients use it." {
        String = "sasl.oauthbearer.assertion.algorithm".default("RS256").read_only();
        String = "sasl.oauthbearer.assertion.claim.aud".read_only();
        i32 = "sasl.oauthbearer.assertion.claim.exp.seconds".default("300").read_only();
        String = "sasl.oauthbearer.assertion.claim.iss".read_only();
        bool = "sasl.oauthbearer.assertion.claim.jti.include".default("false").read_only();
        i32 = "sasl.oauthbearer.assertion.claim.nbf.seconds".default("60").read_only();
        String = "sasl.oauthbearer.assertion.claim.sub".read_only();
        String = "sasl.oauthbearer.assertion.file".read_only();
        String = "sasl.oauthbearer.assertion.private.key.file".read_only();
        String = "sasl.oauthbearer.assertion.private.key.passphrase".password().read_only();
        String = "sasl.oauthbearer.assertion.template.file".read_only();
        String = "sasl.oauthbearer.client.credentials.client.id".read_only();
        String = "sasl.oauthbearer.client.credentials.client.secret".password().read_only();
        String = "sasl.oauthbearer.jwt.retriever.class"
            .default("org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever").class().read_only();
        String = "sasl.oauthbearer.scope".read_only();
        String = "sasl.oauthbearer.token.endpoint.url".read_only();
    }
    "Has no effect: ACLs do not use scopes." {
        String = "sasl.oauthbearer.scope.claim.name".default("scope").read_only();
    }
    "Has no effect: the limit for clients that have not logged in is fixed." {
        i32 = "sasl.server.max.receive.size".default("524288").read_only();
    }
    "Has no effect: there is no JVM." {
        String = "security.providers".read_only();
        String = "ssl.keymanager.algorithm".default("SunX509");
        String = "ssl.provider";
        String = "ssl.secure.random.implementation";
        String = "ssl.trustmanager.algorithm".default("PKIX");
    }
    "Has no effect: a group's coordinator stores its queues, in __consumer_offsets." {
        i32 = "share.coordinator.append.linger.ms".default("-1").read_only();
        i32 = "share.coordinator.cached.buffer.max.bytes".default("1048588");
        i32 = "share.coordinator.load.buffer.size".default("5242880").read_only();
        i32 = "share.coordinator.snapshot.update.records.per.snapshot".default("500").read_only();
        i32 = "share.coordinator.state.topic.compression.codec".default("0").read_only();
        i16 = "share.coordinator.state.topic.min.isr".default("2").read_only();
        i32 = "share.coordinator.state.topic.num.partitions".default("50").read_only();
        i16 = "share.coordinator.state.topic.replication.factor".default("3").read_only();
        i32 = "share.coordinator.state.topic.segment.bytes".default("104857600").read_only();
        i32 = "share.coordinator.threads".default("1").read_only();
        i32 = "share.coordinator.write.timeout.ms".default("5000").read_only();
    }
    "Has no effect: a new certificate may have other names." {
        bool = "ssl.allow.dn.changes".default("false").read_only();
        bool = "ssl.allow.san.changes".default("false").read_only();
    }
    "Has no effect: it is a setting of clients." {
        String = "ssl.endpoint.identification.algorithm".default("https");
    }
    "Has no effect: the content of a file tells its type. PEM and PKCS#12 are supported." {
        String = "ssl.keystore.type".default("JKS");
        String = "ssl.truststore.type".default("JKS");
    }
    "Has no effect: ssl.enabled.protocols decides." {
        String = "ssl.protocol".default("TLSv1.3");
    }
    "Has no effect: a transaction is aborted when its timeout is over." {
        i32 = "transaction.abort.timed.out.transaction.cleanup.interval.ms".default("10000").read_only();
    }
    "Has no effect: a batch is written only if its transaction is open." {
        bool = "transaction.partition.verification.enable".default("true");
    }
    "Has no effect: unused transactional ids are looked for every hour." {
        i32 = "transaction.remove.expired.transaction.cleanup.interval.ms".default("3600000").read_only();
    }
    "Has no effect: coordinators load snapshots." {
        i32 = "transaction.state.log.load.buffer.size".default("5242880").read_only();
    }
    "Has no effect: a majority of the replicas decides." {
        i32 = "transaction.state.log.min.isr".default("2").read_only();
    }
    "Has no effect: two-phase commit is not supported yet." {
        bool = "transaction.two.phase.commit.enable".default("false").read_only();
    }
    "Has no effect: only a replica with all committed records can become leader." {
        bool = "unclean.leader.election.enable".default("false");
    }
};

/// Settings of client metrics subscriptions.
pub(crate) const CLIENT_METRICS: &[&ConfigDef] = without_effect! {
    "Has no effect: metrics are scraped from the HTTP port." {
        i32 = "interval.ms".default("300000");
        Vec<String> = "match".default("");
        Vec<String> = "metrics".default("");
    }
};
