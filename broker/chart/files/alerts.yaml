# Printed by `highwater generate prometheus-alerts`. Name this file in `rule_files` of Prometheus.
# A secured node shows names only to a Prometheus that logs in. The alerts fire without them, too.
groups:
  - name: "<job>"
    rules:
      - alert: HighwaterNodeSilent
        expr: up{job="<job>"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} is down, or has not finished starting"
          description: "Run `highwater cluster health` to see the impact."
      # Also for a node that Prometheus still reaches, or that has left its targets, as a pod does.
      - alert: HighwaterPeerSilent
        expr: count by (job, peer) (highwater_peer_silent{job="<job>"} == 1)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} nodes get no heartbeats from node {{ $labels.peer }}"
          description: "Run `highwater cluster health`. If that node is running, check the network and DNS between the nodes."
      - alert: HighwaterNotScraped
        expr: absent(up{job="<job>"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus knows no node of this job, so no other alert can fire"
          description: "Scrape /metrics on the HTTP port of each node under this job name."
      - alert: HighwaterPartitionsOffline
        expr: count by (job) (min by (job, topic, partition) (highwater_partition_serving{job="<job>"}) == 0)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "At least {{ $value }} partitions have no leader, or an offline replica"
          description: "Run `highwater cluster health`."
      # A node that is down is the cause, and has its own alert.
      - alert: HighwaterReplicasBehind
        expr: >-
          count by (job) (max by (job, topic, partition) (kafka_topic_partition_under_replicated_partition{job="<job>"}) == 1)
          unless on (job) (up{job="<job>"} == 0 or highwater_peer_silent{job="<job>"} == 1)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "At least {{ $value }} partitions have replicas that are not in sync"
          description: "Run `highwater cluster health`. Do not stop a node now."
      - alert: HighwaterClockWrong
        expr: abs(highwater_clock_skew_seconds{job="<job>"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The clock of node {{ $labels.instance }} differs by {{ $value | humanizeDuration }} from those of most nodes"
          description: "The node uses their time meanwhile. Check the time service of its host."
      - alert: HighwaterStateMemoryShort
        expr: highwater_state_bytes{job="<job>"} / highwater_state_max_bytes{job="<job>"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory budget for {{ $labels.kind }}"
          description: "When the budget is used up, new ones wait. Let clients reuse them, or give the node more memory."
      - alert: HighwaterDiskNearlyFull
        expr: highwater_disk_free_bytes{job="<job>"} < 512 * 1024 * 1024
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.instance }} has {{ $value | humanize1024 }}B free"
          description: "Below log.free.space.floor.bytes, it rejects records. Add space, or see `highwater topic list --size`."
      # Both metrics have the same value while the journal is in the data directory.
      - alert: HighwaterJournalDiskNearlyFull
        expr: >-
          highwater_journal_disk_free_bytes{job="<job>"} < 256 * 1024 * 1024
          unless highwater_disk_free_bytes{job="<job>"} < 512 * 1024 * 1024
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of the journal of node {{ $labels.instance }} has {{ $value | humanize1024 }}B free"
          description: "When it is full, the node rejects records. Make room in log.journal.dir, but leave the journal's folder alone."
      # The ratio alone would fire for tiered topics, which fill the disk and free space by themselves.
      - alert: HighwaterDiskSpaceLow
        expr: highwater_disk_used_ratio{job="<job>"} and highwater_disk_space_low{job="<job>"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.kind }} disk of node {{ $labels.instance }} is {{ $value | humanizePercentage }} used"
          description: "Add space, or lower the retention of a topic: `highwater cluster health` names the largest."
      - alert: HighwaterDiskFilling
        expr: highwater_disk_time_to_full_seconds{job="<job>"} < 6 * 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.kind }} disk of node {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}"
          description: "Add space, or lower the retention of a topic: `highwater cluster health` names the largest."
      - alert: HighwaterPrefixNearLimit
        expr: max by (job, prefix) (highwater_prefix_disk_bytes{job="<job>"} / highwater_prefix_disk_max_bytes{job="<job>"}) >= 0.8 < 0.98
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The prefix {{ or $labels.prefix `(hidden)` }} uses {{ $value | humanizePercentage }} of its limit for the disk"
          description: "At the limit, its records are rejected. `highwater topic list --size` shows its largest topics."
      - alert: HighwaterPrefixAtLimit
        expr: max by (job, prefix) (highwater_prefix_disk_bytes{job="<job>"} / highwater_prefix_disk_max_bytes{job="<job>"}) >= 0.98
        labels: { severity: critical }
        annotations:
          summary: "The prefix {{ or $labels.prefix `(hidden)` }} is at its limit for the disk, and its records are rejected"
          description: "Trim or delete its topics, lower their retention, or raise the limit with `highwater limit set`."
      - alert: HighwaterPrefixSchemasNearLimit
        expr: max by (job, prefix) (highwater_prefix_schema_bytes{job="<job>"} / highwater_prefix_schema_max_bytes{job="<job>"}) >= 0.8
        labels: { severity: warning }
        annotations:
          summary: "The prefix {{ or $labels.prefix `(hidden)` }} uses {{ $value | humanizePercentage }} of its limit for schemas"
          description: "At the limit, new schemas are rejected. Delete versions permanently, or see `highwater limit set`."
      - alert: HighwaterUploadsBehind
        expr: max by (job, instance) (highwater_remote_waiting_seconds{job="<job>"}) > 900
        labels: { severity: warning }
        annotations:
          summary: "Segments on node {{ $labels.instance }} have waited {{ $value | humanizeDuration }} for their upload"
          description: "They stay on the disks. Run `highwater cluster health` to see why."
      # Only leaders report what waits, but the disks of their followers fill, too.
      - alert: HighwaterDiskFillingWithoutUploads
        expr: >-
          predict_linear(highwater_disk_free_bytes{job="<job>"}[30m], 6 * 3600) < 0
          and on (job) (max by (job) (highwater_remote_waiting_seconds{job="<job>"}) > 300
          or sum by (job) (delta(highwater_remote_waiting_bytes{job="<job>"}[30m])) > 10 * 1024 * 1024 * 1024)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The disk of node {{ $labels.instance }} will be full within 6 hours, because uploads fail or are too slow"
          description: "Run `highwater cluster health` to see why. Lowering local.retention.ms frees nothing until they work."
      - alert: HighwaterBucketUnusable
        expr: highwater_bucket_usable{job="<job>"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} cannot use its bucket"
          description: "It makes no uploads or backups, and reads no old records. Run `highwater cluster health` to see why."
      - alert: HighwaterBucketNotOwned
        expr: highwater_bucket_owned{job="<job>"} == 0 and highwater_bucket_usable{job="<job>"} == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "For node {{ $labels.instance }}, the bucket has no owner, or belongs to another cluster"
          description: "It makes no uploads or backups. Run `highwater cluster health` before you take the bucket over."
      - alert: HighwaterBackupOld
        expr: highwater_backup_age_seconds{job="<job>"} > 2 * highwater_backup_interval_seconds{job="<job>"} + 300
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} has made no complete backup for {{ $value | humanizeDuration }}"
          description: "A restore would lose everything since then. Run `highwater cluster health` to see why."
      - alert: HighwaterRemoteReadsFailing
        expr: increase(highwater_remote_read_failures_total{job="<job>"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} cannot read old records from the bucket"
          description: "Their consumers wait. Run `highwater cluster health` to see which object fails, and why."
      - alert: HighwaterObjectsMissing
        expr: highwater_remote_objects_missing{job="<job>"} == 1
        labels: { severity: critical }
        annotations:
          summary: "The bucket lacks tiered records of a partition on node {{ $labels.instance }}"
          description: "Check the bucket's lifecycle rules. Run `highwater cluster health` to see which objects are gone."
      - alert: HighwaterFlushStuck
        expr: highwater_flush_stuck{job="<job>"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A disk of node {{ $labels.instance }} does not respond"
          description: "Producers wait for it. Check the disks of its data directory and its journal."
      - alert: HighwaterFlushesSlow
        expr: histogram_quantile(0.99, rate(highwater_flush_seconds_bucket{job="<job>"}[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Flushes of node {{ $labels.instance }} take up to {{ $value | humanizeDuration }}"
          description: "Producers with acks=all wait for them. The disk is overloaded or failing."
      - alert: HighwaterRecordsLost
        expr: sum by (job, instance) (highwater_partition_lost_page_cache{job="<job>"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} replicas of node {{ $labels.instance }} lost records in a power loss"
          description: "They were acknowledged with flush.mode=os. The node's log has the offsets."
      # `highwater dead-letter resend` keeps its progress in groups that no consumer reads. Archives have their own alert.
      - alert: HighwaterGroupBehind
        expr: >-
          max by (job, consumergroup, topic)
          (highwater_consumergroup_lag_seconds{job="<job>",consumergroup!~".+[.]resent-letters|.+[.]highwater-copy|highwater-archive[.].+"}) > 600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ or $labels.consumergroup `(hidden)` }} is {{ $value | humanizeDuration }} behind in {{ or $labels.topic `(hidden)` }}"
          description: "Run `highwater group lag`, and `highwater doctor` with --topic and --group."
      # The rebalances of a short deployment stop counting after 15 minutes, before the alert fires.
      - alert: HighwaterGroupRebalancing
        expr: max by (job, consumergroup) (highwater_consumergroup_recent_rebalances{job="<job>"}) > 2
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ or $labels.consumergroup `(hidden)` }} keeps rebalancing: {{ $value }} times in 15 minutes"
          description: "Run `highwater group describe` with the group. It names the member that causes the rebalances."
      # By default, a consumer that hangs leaves its group after five minutes, and the metric ends with it.
      - alert: HighwaterGroupNeverCommitted
        expr: >-
          max by (job, consumergroup, topic)
          (highwater_consumergroup_lag_without_commit{job="<job>",consumergroup!~".+[.]resent-letters|.+[.]highwater-copy|highwater-archive[.].+"}) > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ or $labels.consumergroup `(hidden)` }} has {{ $value }} records in partitions of {{ or $labels.topic `(hidden)` }} without a commit"
          description: "A consumer may hang. Run `highwater group lag` and `highwater group describe` with the group."
      # An archive is behind by up to its interval between commits.
      - alert: HighwaterArchiveBehind
        expr: >-
          max by (job, consumergroup, topic)
          (highwater_consumergroup_lag_seconds{job="<job>",consumergroup=~"highwater-archive[.].+"}) > 1800
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The archive of {{ or $labels.topic `(hidden)` }} is {{ $value | humanizeDuration }} behind"
          description: "Read the log of `highwater archive`, and look for an open transaction with `highwater txn list`."
      # The lag counts only records that still exist, so it falls when retention passes an archive.
      - alert: HighwaterArchiveLostRecords
        expr: >-
          max by (job, consumergroup, topic)
          (highwater_consumergroup_deleted_offsets{job="<job>",consumergroup=~"highwater-archive[.].+"}) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Records of {{ or $labels.topic `(hidden)` }} were deleted before they were archived"
          description: "Run `highwater archive` with --exit. It says what is missing, and how to continue."
      - alert: HighwaterSubscriptionStopped
        expr: max by (job, subscription) (highwater_subscription_stopped{job="<job>"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Subscription {{ or $labels.subscription `(hidden)` }} has stopped delivering records"
          description: "Run `highwater subscription describe` to see why. It may be paused."
      - alert: HighwaterMirrorStopped
        expr: >-
          count by (job, mirror, state)
          (highwater_mirror_partition_state{job="<job>",state=~"diverged|source-deleted|stale|failed"} == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Mirror {{ or $labels.mirror `(hidden)` }} has stopped in at least {{ $value }} partitions: {{ $labels.state }}"
          description: "Run `highwater mirror status` to see why, and how to fix it."
      # A stopped partition has its own alert. A paused one falls behind like any other.
      - alert: HighwaterMirrorBehind
        expr: >-
          max by (job, mirror) (highwater_mirror_lag_seconds{job="<job>"} unless on (job, mirror, topic, partition)
          highwater_mirror_partition_state{job="<job>",mirror!="",state=~"diverged|source-deleted|stale|failed"} == 1) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Mirror {{ or $labels.mirror `(hidden)` }} is {{ $value | humanizeDuration }} behind its source"
          description: "A forced promotion would lose everything since then. Run `highwater mirror status` to see why."
      - alert: HighwaterMirrorBlocked
        expr: max by (job, mirror) (highwater_mirror_findings{job="<job>",severity="blocking"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Mirror {{ or $labels.mirror `(hidden)` }} cannot copy topics, offsets, ACLs or schemas"
          description: "Run `highwater mirror status` to see which, and why."
      - alert: HighwaterMirrorMissedRecords
        expr: sum by (job, mirror, topic) (increase(highwater_mirror_missed_offsets_total{job="<job>"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: "The source of mirror {{ or $labels.mirror `(hidden)` }} deleted records of {{ or $labels.topic `(hidden)` }} before they were copied"
          description: "Raise the retention at the source, or the mirror's --rate."
      # A counter appears with its first event, which `increase` does not see.
      - alert: HighwaterDeadLetters
        expr: >-
          sum by (job, group, topic) (increase(highwater_queue_dead_letters_total{job="<job>"}[15m])) > 0
          or sum by (job, group, topic)
          (highwater_queue_dead_letters_total{job="<job>"} unless highwater_queue_dead_letters_total{job="<job>"} offset 15m) > 0
        labels: { severity: warning }
        annotations:
          summary: "Records of {{ or $labels.topic `(hidden)` }} have become dead letters of {{ or $labels.group `(hidden)` }}"
          description: "Run `highwater dead-letter list`, remove the cause, and run `highwater dead-letter resend`."
      - alert: HighwaterDeadLettersUnwritten
        expr: sum by (job, group, topic) (highwater_queue_unwritten_letters{job="<job>"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} dead letters of {{ or $labels.group `(hidden)` }} cannot be written"
          description: "The queue stops once its window is full. Run `highwater cluster health` to see why."
      - alert: HighwaterQueueRecordsDropped
        expr: >-
          sum by (job, group, topic, reason) (increase(highwater_queue_dropped_total{job="<job>"}[15m])) > 0
          or sum by (job, group, topic, reason)
          (highwater_queue_dropped_total{job="<job>"} unless highwater_queue_dropped_total{job="<job>"} offset 15m) > 0
        labels: { severity: warning }
        annotations:
          summary: "Group {{ or $labels.group `(hidden)` }} has given up records of {{ or $labels.topic `(hidden)` }}: {{ $labels.reason }}"
          description: "Run `highwater dead-letter list`, and resend them before retention deletes them. If the reason is retention, raise it."
      - alert: HighwaterRegistryAlmostFull
        expr: max by (job) (highwater_registry_bytes{job="<job>"} / highwater_registry_max_bytes{job="<job>"}) > 0.8
        labels: { severity: warning }
        annotations:
          summary: "The schema registry has used more than 80 % of registry.max.bytes"
          description: "At the limit, producers cannot register new schemas. Raise it with `highwater cluster config`."
      - alert: HighwaterTransactionOpen
        expr: highwater_transaction_oldest_seconds{job="<job>"} > 90
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A transaction has been open for {{ $value | humanizeDuration }}"
          description: "Consumers of committed records wait for it. Run `highwater txn list --state open`."
      - alert: HighwaterCertificateExpiring
        expr: highwater_tls_certificate_expiry_seconds{job="<job>"} - time() < 30 * 24 * 3600
        # By default, cert-manager renews at this very threshold.
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.file `A certificate` }} of node {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Renew it: see `highwater certificates --help`."
      - alert: HighwaterSecurityNotEnforced
        expr: highwater_security_enforced{job="<job>"} == 0
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} has accepted every client for a day, because of security.enforce=false"
          description: "Restart it without that setting once all clients log in."
