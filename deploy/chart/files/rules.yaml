# The job and the number of servers are put in by templates/monitoring.yaml. The tests of these rules say when each
# one must speak and when it must not: tests/deploy/rules_test.yaml.
groups:
- name: rubus-disk
  interval: 2s
  rules:
  - alert: NatsDiskHung
    expr: rubus_disk_hung_seconds{job="$JOB"} > 0
    labels:
      severity: critical
    annotations:
      summary: "The disk of {{ $labels.server_id }} has hung for {{ $value | humanizeDuration }}: check its storage."
- name: rubus
  rules:
  - alert: NatsServerMissing
    expr: (sum(up{job="$JOB"}) or vector(0)) < $REPLICAS
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: Only {{ $value }} of $REPLICAS NATS servers are up.
  - alert: NatsMajorityMissing
    expr: (sum(up{job="$JOB"}) or vector(0)) * 2 <= $REPLICAS
    for: 1m
    labels:
      severity: critical
    annotations:
      summary: At least half of $REPLICAS NATS servers are down; streams have no quorum.
  - alert: NatsMeshIncomplete
    expr: |
      (count by (server_id) (count by (server_id, remote_name) (rubus_route_round_trip_seconds{job="$JOB"}))
        or sum by (server_id) (nats_varz_routes{job="$JOB"} * 0))
      < scalar(sum(up{job="$JOB"})) - 1
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.server_id }} has routes to only {{ $value }} servers although more are up: check port 6222 between them."
  - alert: NatsSlowConsumers
    expr: increase(nats_varz_slow_consumers{job="$JOB"}[10m]) > 0
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.server_id }} disconnected slow consumers."
  - alert: NatsUnhealthy
    expr: nats_healthz_status{job="$JOB"} > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.server_id }} is unhealthy: /healthz?details=true on its monitoring port says why."
  - alert: NatsConfigurationRefused
    # A rollout takes as long as this: its servers refuse, until their turn, what needs a restart.
    expr: rubus_config_refused{job="$JOB"} > 0
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.server_id }} refused its new configuration and may not start with it; its log says why."
  - alert: NatsStorageNearlyFull
    expr: |
      label_replace(nats_varz_jetstream_stats_storage{job="$JOB"}
        / (nats_varz_jetstream_config_max_storage{job="$JOB"} > 0), "store", "file", "", "") > 0.85
      or label_replace(nats_varz_jetstream_stats_memory{job="$JOB"}
        / (nats_varz_jetstream_config_max_memory{job="$JOB"} > 0), "store", "memory", "", "") > 0.85
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.server_id }} has used more than 85 % of its {{ $labels.store }} store."
  - alert: NatsMemoryShort
    # One alert for each user that holds at least a quarter of what the largest does.
    expr: |
      rubus_memory_user_bytes{job="$JOB"}
      >= on (server_id) group_left max by (server_id) (rubus_memory_user_bytes{job="$JOB"}) / 4
      and on (server_id) rubus_memory_short{job="$JOB"} > 0
    for: 1m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.server_id }} is short of memory: {{ $value | humanize1024 }}B are held by {{ $labels.kind }}{{ with $labels.stream_name }} {{ $labels.account }} > {{ . }}{{ end }}."
  - alert: NatsDiskFull
    expr: rubus_jetstream_disk_full{job="$JOB"} > 0
    labels:
      severity: critical
    annotations:
      summary: "The disk of {{ $labels.server_id }} is full: free space, or purge or delete streams."
  - alert: NatsStreamsLost
    expr: rubus_jetstream_lost_streams{job="$JOB"} > 0
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.server_id }} cannot serve {{ $value }} streams; its log says why."
  - alert: NatsReplicasMissing
    expr: max by (job, namespace) (rubus_jetstream_under_replicated_streams{job="$JOB"}) > 0
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: "{{ $value }} streams have too few replicas."
  - alert: NatsDiskSlow
    expr: |
      rate(rubus_jetstream_flush_seconds_total{job="$JOB"}[10m])
      / (rate(rubus_jetstream_flushes_total{job="$JOB"}[10m]) > 0) > 0.1
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.server_id }} takes {{ $value | humanizeDuration }} per flush: check its disk."
  - alert: NatsMqttDegraded
    expr: rubus_mqtt_degraded{job="$JOB"} > 0
    for: 1m
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.server_id }} cannot store MQTT state: only clean sessions and QoS 0 work."
  - alert: NatsDeadLettersStuck
    expr: rubus_consumer_dead_letters_failing{job="$JOB"} > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.stream_name }} > {{ $labels.consumer_name }} cannot store its dead letters: see `rubus stream info`."
  - alert: NatsDeadLettersLost
    expr: increase(rubus_consumer_dead_letters_lost_total{job="$JOB"}[1h]) > 0
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.stream_name }} removed dead letters of {{ $labels.consumer_name }} before they were stored."
  - alert: NatsConsumerKeysBlocked
    expr: rubus_consumer_look_ahead_full{job="$JOB"} > 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: "Blocked keys hold up all others in {{ $labels.stream_name }} > {{ $labels.consumer_name }}: see `rubus stream info`."
  - alert: NatsMessagesPossiblyLost
    # The counter starts again with the process, and a loss always follows a start.
    expr: |
      rubus_raft_declared_losses_total{job="$JOB"} > 0
      unless rubus_raft_declared_losses_total{job="$JOB"} == rubus_raft_declared_losses_total{job="$JOB"} offset 1h
    labels:
      severity: warning
    annotations:
      summary: "A stream with replicated durability may have lost messages; the log of {{ $labels.server_id }} names it."
