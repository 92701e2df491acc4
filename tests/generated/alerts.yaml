# For `promtool test rules`: a silent node is one alert, and replicas that are behind without one are another.
rule_files: [rules.yaml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x60 }
      - { series: 'up{job="highwater",instance="b"}', values: 0x29 1x30 }
      - { series: 'kafka_topic_partition_under_replicated_partition{job="highwater",instance="a",topic="t",partition="0"}', values: 1x60 }
      - { series: 'kafka_topic_partition_under_replicated_partition{job="highwater",instance="a",topic="t",partition="1"}', values: 1x60 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{ labels: '{alertname="HighwaterNodeSilent"}', value: 1 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{ labels: '{alertname="HighwaterReplicasBehind"}', value: 1 }]
  # A pod that is gone is no target any more, so only its peers miss it.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x30 }
      - { series: 'highwater_peer_silent{job="highwater",instance="a",peer="2"}', values: 1x30 }
      - { series: 'highwater_peer_silent{job="highwater",instance="a",peer="3"}', values: 0x30 }
      - { series: 'kafka_topic_partition_under_replicated_partition{job="highwater",instance="a",topic="t",partition="0"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (alertname, peer) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{ labels: '{alertname="HighwaterPeerSilent",peer="2"}', value: 1 }]
  # A clock that is behind, and memory that groups have nearly used up, each name their node.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x10 }
      - { series: 'highwater_clock_skew_seconds{job="highwater",instance="a"}', values: 0x10 }
      - { series: 'highwater_clock_skew_seconds{job="highwater",instance="b"}', values: -600x10 }
      - { series: 'highwater_state_bytes{job="highwater",instance="a",kind="groups"}', values: 85x10 }
      - { series: 'highwater_state_max_bytes{job="highwater",instance="a",kind="groups"}', values: 100x10 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="HighwaterClockWrong",instance="b"}', value: 1 }
          - { labels: '{alertname="HighwaterStateMemoryShort",instance="a"}', value: 1 }
  # The first dead letter of a group is an alert, which ends if no further one follows.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x60 }
      - { series: 'highwater_queue_dead_letters_total{job="highwater",instance="a",group="g",topic="t"}', values: _x20 1x40 }
      - { series: 'highwater_consumergroup_lag_seconds{job="highwater",consumergroup="g.resent-letters",topic="d"}', values: 999x60 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{ labels: '{alertname="HighwaterDeadLetters"}', value: 1 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: []
  # The journal of node a is on a disk of its own. A full disk that holds both is one alert.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x10 }
      - { series: 'highwater_disk_free_bytes{job="highwater",instance="a"}', values: 90000000000x10 }
      - { series: 'highwater_journal_disk_free_bytes{job="highwater",instance="a"}', values: 100000000x10 }
      - { series: 'highwater_disk_free_bytes{job="highwater",instance="b"}', values: 100000000x10 }
      - { series: 'highwater_journal_disk_free_bytes{job="highwater",instance="b"}', values: 100000000x10 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="HighwaterJournalDiskNearlyFull",instance="a"}', value: 1 }
          - { labels: '{alertname="HighwaterDiskNearlyFull",instance="b"}', value: 1 }
  # Tiered topics keep the disk of node a nearly full. That of node b is low on space, and that of node c is filling.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x10 }
      - { series: 'highwater_disk_used_ratio{job="highwater",instance="a",kind="data"}', values: 0.97x10 }
      - { series: 'highwater_disk_space_low{job="highwater",instance="a",kind="data"}', values: 0x10 }
      - { series: 'highwater_disk_used_ratio{job="highwater",instance="b",kind="data"}', values: 0.92x10 }
      - { series: 'highwater_disk_space_low{job="highwater",instance="b",kind="data"}', values: 1x10 }
      - { series: 'highwater_disk_time_to_full_seconds{job="highwater",instance="b",kind="data"}', values: 90000x10 }
      - { series: 'highwater_disk_time_to_full_seconds{job="highwater",instance="c",kind="data"}', values: 7200x10 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="HighwaterDiskSpaceLow",instance="b"}', value: 1 }
          - { labels: '{alertname="HighwaterDiskFilling",instance="c"}', value: 1 }
  # A bucket fails after 20 minutes. The disk of a follower fills, and a bucket that cannot be asked is not also called foreign.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x60 }
      - { series: 'highwater_bucket_usable{job="highwater",instance="a"}', values: 1x19 0x40 }
      - { series: 'highwater_bucket_owned{job="highwater",instance="a"}', values: 1x19 0x40 }
      - { series: 'highwater_remote_waiting_seconds{job="highwater",instance="a",topic="t",partition="0"}', values: 0x19 0+60x40 }
      - { series: 'highwater_backup_age_seconds{job="highwater",instance="a"}', values: 30x19 30+60x40 }
      - { series: 'highwater_backup_interval_seconds{job="highwater",instance="a"}', values: 60x60 }
      - { series: 'highwater_remote_read_failures_total{job="highwater",instance="a"}', values: 0x19 0+2x40 }
      - { series: 'highwater_disk_free_bytes{job="highwater",instance="b"}', values: 90000000000x19 90000000000-1000000000x40 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 22m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="HighwaterBucketUnusable",instance="a"}', value: 1 }
          - { labels: '{alertname="HighwaterUploadsBehind",instance="a"}', value: 1 }
          - { labels: '{alertname="HighwaterBackupOld",instance="a"}', value: 1 }
          - { labels: '{alertname="HighwaterRemoteReadsFailing",instance="a"}', value: 1 }
          - { labels: '{alertname="HighwaterDiskFillingWithoutUploads",instance="b"}', value: 1 }
  # A lifecycle rule has deleted objects that nobody reads.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x10 }
      - { series: 'highwater_remote_objects_missing{job="highwater",instance="a"}', values: 0x4 1x5 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: [{ labels: '{alertname="HighwaterObjectsMissing"}', value: 1 }]
  # Another cluster has taken the bucket over. One failed read is no alert.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x30 }
      - { series: 'highwater_bucket_usable{job="highwater",instance="a"}', values: 1x30 }
      - { series: 'highwater_bucket_owned{job="highwater",instance="a"}', values: 0x30 }
      - { series: 'highwater_remote_read_failures_total{job="highwater",instance="a"}', values: 0x9 1x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 21m
        exp_samples: [{ labels: '{alertname="HighwaterBucketNotOwned"}', value: 1 }]
  # A consumer that hangs before its first commit is an alert. One that is idle, or commits soon, is none.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x10 }
      - { series: 'highwater_consumergroup_lag_without_commit{job="highwater",consumergroup="stuck",topic="t"}', values: 6000x10 }
      - { series: 'highwater_consumergroup_lag_without_commit{job="highwater",consumergroup="idle",topic="t"}', values: 0x10 }
      - { series: 'highwater_consumergroup_lag_without_commit{job="highwater",consumergroup="new",topic="t"}', values: 6000 stale }
    promql_expr_test:
      - expr: count by (alertname, consumergroup) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{alertname="HighwaterGroupNeverCommitted",consumergroup="stuck"}', value: 1 }]
  # An archive that commits every 15 minutes is no alert. One that has stopped is, and only once.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x60 }
      - { series: 'highwater_consumergroup_lag_seconds{job="highwater",consumergroup="highwater-archive.a.1",topic="a"}', values: 900x60 }
      - { series: 'highwater_consumergroup_lag_seconds{job="highwater",consumergroup="highwater-archive.b.2",topic="b"}', values: 0+60x60 }
    promql_expr_test:
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: [{ labels: '{alertname="HighwaterArchiveBehind",topic="b"}', value: 1 }]
  # Retention has passed the archive of b, and a group that is no archive.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x20 }
      - { series: 'highwater_consumergroup_deleted_offsets{job="highwater",instance="a",consumergroup="billing",topic="a"}', values: 1x20 }
      - { series: 'highwater_consumergroup_deleted_offsets{job="highwater",instance="a",consumergroup="highwater-archive.b.2",topic="b"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: '{alertname="HighwaterArchiveLostRecords",topic="b"}', value: 1 }]
  # One partition of a mirror has stopped, and its lag is no second alert. Later the source is unreachable, and deletes records.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x60 }
      - { series: 'highwater_mirror_partition_state{job="highwater",mirror="m",topic="t",partition="0",state="diverged"}', values: 1x60 }
      - { series: 'highwater_mirror_lag_seconds{job="highwater",mirror="m",topic="t",partition="0"}', values: 0+60x60 }
      - { series: 'highwater_mirror_lag_seconds{job="highwater",mirror="m",topic="t",partition="1"}', values: 0x29 0+60x30 }
      - { series: 'highwater_mirror_missed_offsets_total{job="highwater",mirror="m",topic="t",partition="1"}', values: 0x44 7x15 }
      - { series: 'highwater_mirror_findings{job="highwater",mirror="m",severity="warning"}', values: 3x60 }
      - { series: 'highwater_mirror_findings{job="highwater",mirror="m",severity="blocking"}', values: 0x29 1x30 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{ labels: '{alertname="HighwaterMirrorStopped"}', value: 1 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - { labels: '{alertname="HighwaterMirrorStopped"}', value: 1 }
          - { labels: '{alertname="HighwaterMirrorBehind"}', value: 1 }
          - { labels: '{alertname="HighwaterMirrorBlocked"}', value: 1 }
          - { labels: '{alertname="HighwaterMirrorMissedRecords"}', value: 1 }
  # What a secured node shows without a login. Every alert that reads a metric with names still fires.
  - interval: 1m
    input_series:
      - { series: 'up{job="highwater",instance="a"}', values: 1x30 }
      - { series: 'highwater_partition_serving{job="highwater",instance="a"}', values: 0x30 }
      - { series: 'kafka_topic_partition_under_replicated_partition{job="highwater",instance="a"}', values: 1x30 }
      - { series: 'highwater_prefix_disk_bytes{job="highwater",instance="a"}', values: 85x21 99x8 }
      - { series: 'highwater_prefix_disk_max_bytes{job="highwater",instance="a"}', values: 100x30 }
      - { series: 'highwater_prefix_schema_bytes{job="highwater",instance="a"}', values: 90x30 }
      - { series: 'highwater_prefix_schema_max_bytes{job="highwater",instance="a"}', values: 100x30 }
      - { series: 'highwater_remote_waiting_seconds{job="highwater",instance="a"}', values: 1000x30 }
      - { series: 'highwater_disk_free_bytes{job="highwater",instance="a"}', values: 9000000000-100000000x30 }
      - { series: 'highwater_partition_lost_page_cache{job="highwater",instance="a"}', values: 2x30 }
      - { series: 'highwater_consumergroup_lag_seconds{job="highwater",instance="a"}', values: 700x30 }
      - { series: 'highwater_consumergroup_lag_seconds{job="highwater",instance="a",consumergroup="highwater-archive.*"}', values: 2000x30 }
      - { series: 'highwater_consumergroup_lag_without_commit{job="highwater",instance="a"}', values: 3x30 }
      - { series: 'highwater_consumergroup_deleted_offsets{job="highwater",instance="a",consumergroup="highwater-archive.*"}', values: 3x30 }
      - { series: 'highwater_subscription_stopped{job="highwater",instance="a"}', values: 2x30 }
      - { series: 'highwater_mirror_partition_state{job="highwater",instance="a",state="failed"}', values: 1x30 }
      - { series: 'highwater_mirror_lag_seconds{job="highwater",instance="a"}', values: 400x30 }
      - { series: 'highwater_mirror_findings{job="highwater",instance="a",severity="blocking"}', values: 2x30 }
      - { series: 'highwater_mirror_missed_offsets_total{job="highwater",instance="a"}', values: 0+1x30 }
      - { series: 'highwater_queue_dead_letters_total{job="highwater",instance="a"}', values: 0+1x30 }
      - { series: 'highwater_queue_unwritten_letters{job="highwater",instance="a"}', values: 1x30 }
      - { series: 'highwater_consumergroup_recent_rebalances{job="highwater",instance="a"}', values: 4x30 }
      - { series: 'highwater_queue_dropped_total{job="highwater",instance="a",reason="age"}', values: 0+1x30 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="HighwaterPartitionsOffline"}', value: 1 }
          - { labels: '{alertname="HighwaterReplicasBehind"}', value: 1 }
          - { labels: '{alertname="HighwaterPrefixNearLimit"}', value: 1 }
          - { labels: '{alertname="HighwaterPrefixSchemasNearLimit"}', value: 1 }
          - { labels: '{alertname="HighwaterUploadsBehind"}', value: 1 }
          - { labels: '{alertname="HighwaterDiskFillingWithoutUploads"}', value: 1 }
          - { labels: '{alertname="HighwaterRecordsLost"}', value: 1 }
          - { labels: '{alertname="HighwaterGroupBehind"}', value: 1 }
          - { labels: '{alertname="HighwaterGroupRebalancing"}', value: 1 }
          - { labels: '{alertname="HighwaterGroupNeverCommitted"}', value: 1 }
          - { labels: '{alertname="HighwaterArchiveBehind"}', value: 1 }
          - { labels: '{alertname="HighwaterArchiveLostRecords"}', value: 1 }
          - { labels: '{alertname="HighwaterSubscriptionStopped"}', value: 1 }
          - { labels: '{alertname="HighwaterMirrorStopped"}', value: 1 }
          - { labels: '{alertname="HighwaterMirrorBehind"}', value: 1 }
          - { labels: '{alertname="HighwaterMirrorBlocked"}', value: 1 }
          - { labels: '{alertname="HighwaterMirrorMissedRecords"}', value: 1 }
          - { labels: '{alertname="HighwaterDeadLetters"}', value: 1 }
          - { labels: '{alertname="HighwaterDeadLettersUnwritten"}', value: 1 }
          - { labels: '{alertname="HighwaterQueueRecordsDropped"}', value: 1 }
    alert_rule_test:
      - alertname: HighwaterPrefixAtLimit
        eval_time: 25m
        exp_alerts:
          - exp_labels: { job: highwater, severity: critical }
            exp_annotations:
              summary: "The prefix (hidden) is at its limit for the disk, and its records are rejected"
              description: "Trim or delete its topics, lower their retention, or raise the limit with `highwater limit set`."
