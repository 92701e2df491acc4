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
