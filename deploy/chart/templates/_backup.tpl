{{/* The pods of the backup and restore CronJobs. Their containers run one after another. */}}

{{- define "rubus.checkBackup" -}}
{{- $values := .Values.backup -}}
{{- if not .rubus.config.jetstream }}{{ fail "backup.enabled: needs config.jetstream.enabled" }}{{ end -}}
{{- range list "alertAfterHours" "deadlineHours" -}}
  {{- if not (regexMatch `^[1-9]\d*$` (get $values .)) }}{{ fail (printf "backup.%s must be a whole number of hours" .) }}{{ end -}}
{{- end -}}
{{- if not $values.schedule }}{{ fail "backup.schedule must be a cron schedule" }}{{ end -}}
{{- if and (or $values.rclone.remote $values.rclone.env) (not (contains ":" $values.rclone.remote)) -}}
  {{- fail "backup.rclone.remote must have the form NAME:PATH" -}}
{{- end -}}
{{- end }}

{{- define "rubus.backupClaim" -}}
{{- .Values.backup.pvc.existingClaim | default (print (include "rubus.fullname" .) "-backup") -}}
{{- end }}

{{/* {ctx, action} */}}
{{- define "rubus.rcloneContainer" -}}
{{- $values := .ctx.Values.backup.rclone -}}
name: {{ .action }}
{{ include "rubus.image" (dict "image" $values.image "global" .ctx.Values.global) }}
workingDir: /
command: [sh, -ec, {{ .ctx.Files.Get "files/rclone.sh" | toJson }}, {{ .action }}]
args: {{ list .action "/backup" $values.remote | toJson }}
{{- $pod := dict "env" (include "rubus.environment" $values.env | fromYamlArray) }}
{{- include "rubus.addNamed" (list $pod "env" (list (dict "name" "RCLONE_CONFIG" "value" "/dev/null")
      (dict "name" "RCLONE_TRANSFERS" "value" "1") (dict "name" "RCLONE_LOG_LEVEL" "value" "INFO"))) }}
env: {{ toJson $pod.env }}
{{ include "rubus.containerSecurity" . }}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 256Mi}
{{- end }}

{{/* One container for each account, as {items}: {ctx, name, command, moreArgs, logins, secrets, volumes}. */}}
{{- define "rubus.backupContainers" -}}
{{- $values := .ctx.Values.backup -}}
{{- $resources := $values.resources | default dict -}}
{{- if not (compact (values $resources)) -}}
  {{- $resources = dict "requests" (dict "cpu" "50m" "memory" "32Mi") "limits" (dict "memory" "128Mi") -}}
{{- end -}}
{{- $items := list -}}
{{- range $index, $account := keys .logins | sortAlpha -}}
  {{- $folder := print "/backup/" (regexReplaceAll "[^A-Za-z0-9_-]" $account "_") -}}
  {{- $container := include "rubus.clientContainer" (dict "ctx" $.ctx "task" "backup" "name" (print $.name "-" $index)
        "url" $values.url "args" (list $.command $folder) "moreArgs" $.moreArgs "index" $index
        "login" (get $.logins $account) "secrets" $.secrets "volumes" (keys $.volumes)) | fromJson -}}
  {{- $items = append $items (set $container "resources" $resources) -}}
{{- end -}}
{{- dict "items" $items | toJson -}}
{{- end }}

{{/* A pod spec whose containers run in order, with the backup volume: {ctx, steps, volumes}. */}}
{{- define "rubus.backupPod" -}}
{{- $pod := include "rubus.jobPod" .ctx | fromJson -}}
{{- range .steps }}{{ include "rubus.addNamed" (list . "volumeMounts" (list (dict "name" "backup" "mountPath" "/backup"))) }}{{ end -}}
{{- $volumes := list (dict "name" "backup" "persistentVolumeClaim" (dict "claimName" (include "rubus.backupClaim" .ctx))) -}}
{{- range .volumes }}{{ $volumes = append $volumes . }}{{ end -}}
{{- with initial .steps }}{{ $_ := set $pod "initContainers" . }}{{ end -}}
{{- $_ := set $pod "automountServiceAccountToken" false -}}
{{- merge $pod (dict "containers" (list (last .steps)) "volumes" $volumes) | toJson -}}
{{- end }}

{{/* {ctx, name, spec, job, steps, volumes} */}}
{{- define "rubus.backupCronJob" -}}
{{- /* An account that fails must not stop the others or the upload. It fails the last step. */ -}}
{{- range $index, $step := .steps -}}
  {{- $variable := eq (add1 $index) (len $.steps | int64) | ternary "RUBUS_COLLECT_FAILURES" "RUBUS_DEFER_FAILURES" -}}
  {{- include "rubus.addNamed" (list $step "env" (list (dict "name" $variable "value" "/failures/list"))) -}}
  {{- include "rubus.addNamed" (list $step "volumeMounts" (list (dict "name" "failures" "mountPath" "/failures"))) -}}
{{- end -}}
{{- $pod := set (include "rubus.backupPod" . | fromJson) "restartPolicy" "Never" -}}
{{- include "rubus.addNamed" (list $pod "volumes" (list (dict "name" "failures" "emptyDir" dict))) -}}
{{- $template := dict "metadata" (include "rubus.jobMetadata" (list .ctx "backup") | fromJson) "spec" $pod -}}
{{- $spec := set .spec "jobTemplate" (dict "spec" (set .job "template" $template)) -}}
{{- include "rubus.object" (dict "ctx" .ctx "kind" "batch/v1/CronJob" "path" "backup" "component" "backup"
      "name" (print (include "rubus.fullname" .ctx | trunc 44 | trimSuffix "-") "-" .name)
      "body" (dict "spec" (set $spec "concurrencyPolicy" "Forbid"))) -}}
{{- end }}
