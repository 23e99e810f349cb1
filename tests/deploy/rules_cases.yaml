# When the alerts of the chart speak, and that they are silent over three servers that are well.
# Read by `promtool test rules`; monitoring_test.py puts the rendered rules beside it.
rule_files: [rules.yaml]
evaluation_interval: 1m

tests:
- name: three idle servers, just started, are no reason for an alert
  interval: 1m
  input_series:
  - {series: 'up{job="messaging/nats", pod="a"}', values: 1x30}
  - {series: 'up{job="messaging/nats", pod="b"}', values: 1x30}
  - {series: 'up{job="messaging/nats", pod="c"}', values: 1x30}
  - {series: 'rubus_route_round_trip_seconds{job="messaging/nats", server_id="a", remote_name="b", rid="1"}', values: 0x30}
  - {series: 'rubus_route_round_trip_seconds{job="messaging/nats", server_id="a", remote_name="c", rid="2"}', values: 0x30}
  - {series: 'nats_varz_routes{job="messaging/nats", server_id="a"}', values: 2x30}
  - {series: 'nats_varz_slow_consumers{job="messaging/nats", server_id="a"}', values: 0x30}
  - {series: 'nats_healthz_status{job="messaging/nats", server_id="a"}', values: 0x30}
  - {series: 'nats_varz_jetstream_stats_storage{job="messaging/nats", server_id="a"}', values: 0x30}
  - series: 'nats_varz_jetstream_config_max_storage{job="messaging/nats", server_id="a"}'
    values: 100x30
  - series: 'nats_varz_jetstream_config_max_memory{job="messaging/nats", server_id="a"}'
    values: 0x30
  - {series: 'rubus_config_refused{job="messaging/nats", server_id="a"}', values: 0x5 1x8 0x17}
  - {series: 'rubus_jetstream_disk_full{job="messaging/nats", server_id="a"}', values: 0x30}
  - {series: 'rubus_disk_hung_seconds{job="messaging/nats", server_id="a"}', values: 0x30}
  - {series: 'rubus_jetstream_lost_streams{job="messaging/nats", server_id="a"}', values: 0x30}
  - {series: 'rubus_jetstream_under_replicated_streams{job="messaging/nats", server_id="a"}', values: 0x5 1x8 0x17}
  - {series: 'rubus_jetstream_flushes_total{job="messaging/nats", server_id="a"}', values: 0x30}
  - {series: 'rubus_jetstream_flush_seconds_total{job="messaging/nats", server_id="a"}', values: 0x30}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 25m, exp_samples: []}

- name: one server of three is gone
  interval: 1m
  input_series:
  - {series: 'up{job="messaging/nats", pod="a"}', values: 1x30}
  - {series: 'up{job="messaging/nats", pod="b"}', values: 1x30}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 10m
    exp_samples: [{labels: '{alertname="NatsServerMissing"}', value: 1}]

- name: a server that is short of memory names its large users only
  interval: 1m
  input_series:
  - {series: 'rubus_memory_short{job="messaging/nats", server_id="a"}', values: 1x5}
  - {series: 'rubus_memory_user_bytes{job="messaging/nats", server_id="a", kind="stream", account="G", stream_name="ORDERS"}', values: 104857600x5}
  - {series: 'rubus_memory_user_bytes{job="messaging/nats", server_id="a", kind="connections"}', values: 1048576x5}
  - {series: 'rubus_memory_short{job="messaging/nats", server_id="b"}', values: 0x5}
  - {series: 'rubus_memory_user_bytes{job="messaging/nats", server_id="b", kind="connections"}', values: 1048576x5}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertname="NatsMemoryShort", alertstate="firing"})
    eval_time: 3m
    exp_samples: [{labels: '{alertname="NatsMemoryShort"}', value: 1}]
  alert_rule_test:
  - alertname: NatsMemoryShort
    eval_time: 3m
    exp_alerts:
    - exp_labels: {job: messaging/nats, server_id: a, kind: stream, account: G, stream_name: ORDERS, severity: warning}
      exp_annotations: {summary: "a is short of memory: 100MiB are held by stream G > ORDERS."}

- name: each store is compared with its own limit, if it has one
  interval: 1m
  input_series:
  - series: 'nats_varz_jetstream_stats_storage{job="messaging/nats", server_id="a"}'
    values: 99x10
  - series: 'nats_varz_jetstream_config_max_storage{job="messaging/nats", server_id="a"}'
    values: 100x10
  - series: 'nats_varz_jetstream_stats_memory{job="messaging/nats", server_id="a"}'
    values: 0x10
  - series: 'nats_varz_jetstream_config_max_memory{job="messaging/nats", server_id="a"}'
    values: 100x10
  - series: 'nats_varz_jetstream_stats_storage{job="messaging/nats", server_id="b"}'
    values: 0x10
  - series: 'nats_varz_jetstream_config_max_storage{job="messaging/nats", server_id="b"}'
    values: 1000x10
  - series: 'nats_varz_jetstream_stats_memory{job="messaging/nats", server_id="b"}'
    values: 9x10
  - series: 'nats_varz_jetstream_config_max_memory{job="messaging/nats", server_id="b"}'
    values: 10x10
  - series: 'nats_varz_jetstream_stats_storage{job="messaging/nats", server_id="c"}'
    values: 80x10
  - series: 'nats_varz_jetstream_config_max_storage{job="messaging/nats", server_id="c"}'
    values: 100x10
  - series: 'nats_varz_jetstream_stats_memory{job="messaging/nats", server_id="c"}'
    values: 5x10
  - series: 'nats_varz_jetstream_config_max_memory{job="messaging/nats", server_id="c"}'
    values: 0x10
  alert_rule_test:
  - alertname: NatsStorageNearlyFull
    eval_time: 8m
    exp_alerts:
    - exp_labels: {job: messaging/nats, server_id: a, store: file, severity: warning}
      exp_annotations: {summary: a has used more than 85 % of its file store.}
    - exp_labels: {job: messaging/nats, server_id: b, store: memory, severity: warning}
      exp_annotations: {summary: b has used more than 85 % of its memory store.}

- name: nobody answers
  interval: 1m
  input_series: []
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 10m
    exp_samples:
    - {labels: '{alertname="NatsServerMissing"}', value: 1}
    - {labels: '{alertname="NatsMajorityMissing"}', value: 1}

- name: all servers answer, but two of them are not linked
  interval: 1m
  input_series:
  - {series: 'up{job="messaging/nats", pod="a"}', values: 1x30}
  - {series: 'up{job="messaging/nats", pod="b"}', values: 1x30}
  - {series: 'up{job="messaging/nats", pod="c"}', values: 1x30}
  - {series: 'nats_varz_routes{job="messaging/nats", server_id="a"}', values: 1x30}
  - {series: 'nats_varz_routes{job="messaging/nats", server_id="b"}', values: 0x30}
  - {series: 'rubus_route_round_trip_seconds{job="messaging/nats", server_id="a", remote_name="c", rid="1"}', values: 0x30}
  promql_expr_test:
  - expr: ALERTS{alertstate="firing"}
    eval_time: 10m
    exp_samples:
    - {labels: '{__name__="ALERTS", alertname="NatsMeshIncomplete", alertstate="firing", server_id="a", severity="warning"}', value: 1}
    - {labels: '{__name__="ALERTS", alertname="NatsMeshIncomplete", alertstate="firing", server_id="b", severity="warning"}', value: 1}

- name: everything else is wrong at once
  interval: 1m
  input_series:
  - {series: 'up{job="messaging/nats", pod="a"}', values: 1x30}
  - {series: 'up{job="messaging/nats", pod="b"}', values: 1x30}
  - {series: 'up{job="messaging/nats", pod="c"}', values: 1x30}
  - {series: 'nats_varz_slow_consumers{job="messaging/nats", server_id="a"}', values: 0x20 1x10}
  - {series: 'nats_healthz_status{job="messaging/nats", server_id="a"}', values: 1x30}
  - series: 'nats_varz_jetstream_stats_storage{job="messaging/nats", server_id="a"}'
    values: 90x30
  - series: 'nats_varz_jetstream_config_max_storage{job="messaging/nats", server_id="a"}'
    values: 100x30
  - series: 'nats_varz_jetstream_config_max_memory{job="messaging/nats", server_id="a"}'
    values: 0x30
  - {series: 'rubus_config_refused{job="messaging/nats", server_id="a"}', values: 1x30}
  - {series: 'rubus_jetstream_disk_full{job="messaging/nats", server_id="a"}', values: 1x30}
  - {series: 'rubus_disk_hung_seconds{job="messaging/nats", server_id="a"}', values: 0x24 3x6}
  - {series: 'rubus_jetstream_lost_streams{job="messaging/nats", server_id="a"}', values: 2x30}
  - {series: 'rubus_jetstream_under_replicated_streams{job="messaging/nats", server_id="a"}', values: 1x30}
  - {series: 'rubus_jetstream_flushes_total{job="messaging/nats", server_id="a"}', values: 0+60x30}
  - {series: 'rubus_jetstream_flush_seconds_total{job="messaging/nats", server_id="a"}', values: 0+30x30}
  - {series: 'rubus_consumer_dead_letters_failing{job="messaging/nats", server_id="a"}', values: 1x30}
  - {series: 'rubus_consumer_dead_letters_lost_total{job="messaging/nats", server_id="a"}', values: 0x10 2x20}
  - {series: 'rubus_consumer_look_ahead_full{job="messaging/nats", server_id="a"}', values: 1x30}
  - {series: 'rubus_mqtt_degraded{job="messaging/nats", server_id="a"}', values: 1x30}
  - {series: 'rubus_raft_declared_losses_total{job="messaging/nats", server_id="a"}', values: 1x30}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 25m
    exp_samples:
    - {labels: '{alertname="NatsSlowConsumers"}', value: 1}
    - {labels: '{alertname="NatsUnhealthy"}', value: 1}
    - {labels: '{alertname="NatsConfigurationRefused"}', value: 1}
    - {labels: '{alertname="NatsStorageNearlyFull"}', value: 1}
    - {labels: '{alertname="NatsDiskFull"}', value: 1}
    - {labels: '{alertname="NatsDiskHung"}', value: 1}
    - {labels: '{alertname="NatsStreamsLost"}', value: 1}
    - {labels: '{alertname="NatsReplicasMissing"}', value: 1}
    - {labels: '{alertname="NatsDiskSlow"}', value: 1}
    - {labels: '{alertname="NatsMqttDegraded"}', value: 1}
    - {labels: '{alertname="NatsDeadLettersStuck"}', value: 1}
    - {labels: '{alertname="NatsDeadLettersLost"}', value: 1}
    - {labels: '{alertname="NatsConsumerKeysBlocked"}', value: 1}
    - {labels: '{alertname="NatsMessagesPossiblyLost"}', value: 1}
