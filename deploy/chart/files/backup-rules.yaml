# templates/monitoring.yaml appends this group to rules.yaml if backups are enabled.
- name: rubus-backup
  rules:
  - alert: NatsBackupOld
    # A backup that is dated in the future must not hide the failure of later ones.
    expr: min by (account) (abs(rubus_backup_age_seconds{job="$JOB"})) > $HOURS * 3600
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "The last complete backup of account {{ $labels.account }} is {{ $value | humanizeDuration }} old."
  - alert: NatsBackupMissing
    # An account that has lost its streams has also lost its report, while others can have theirs.
    expr: >-
      absent(rubus_backup_age_seconds{job="$JOB"})
      or (count by (account) (count_over_time(rubus_backup_age_seconds{job="$JOB"}[7d]))
      unless on (account) rubus_backup_age_seconds{job="$JOB"}
      and on () rubus_backup_age_seconds{job="$JOB"})
    for: $HOURSh
    labels:
      severity: warning
    annotations:
      summary: "No server has reported a complete backup{{ with $labels.account }} of account {{ . }}{{ end }} for $HOURS hours."
  - alert: NatsBackupStreamVanished
    expr: max by (account) (rubus_backup_vanished_streams{job="$JOB"}) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $value }} streams of account {{ $labels.account }} have vanished. The log of the backup Job says how long their archives are kept."
