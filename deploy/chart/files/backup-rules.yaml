# templates/monitoring.yaml appends this group to rules.yaml if backups are enabled.
- name: rubus-backup
  rules:
  - alert: NatsBackupOld
    expr: min by (account) (rubus_backup_age_seconds{job="$JOB"}) > $HOURS * 3600
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "The last complete backup of account {{ $labels.account }} is {{ $value | humanizeDuration }} old."
  - alert: NatsBackupMissing
    expr: absent(rubus_backup_age_seconds{job="$JOB"})
    for: $HOURSh
    labels:
      severity: warning
    annotations:
      summary: No server has reported a complete backup for $HOURS hours.
