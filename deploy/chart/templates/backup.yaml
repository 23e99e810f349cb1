{{- include "rubus.prepare" . }}
{{- if .Values.backup.enabled }}
{{- include "rubus.checkBackup" . }}
{{- $values := .Values.backup }}
{{- $volumes := dict }}
{{- range .rubus.statefulSet.spec.template.spec.volumes }}
  {{- if or .secret .configMap }}{{ $_ := set $volumes .name . }}{{ end }}
{{- end }}
{{- $secrets := dict }}
{{- $logins := include "rubus.accountLogins" (dict "ctx" . "task" "backup" "path" "backup" "values" $values
      "advice" "See docs/scheduled-backups.md") | fromJson }}
{{- $steps := dict }}
{{- range $name, $call := dict
      "backup" (list "backup" (empty $values.rclone.remote | ternary (append $values.args "--report") $values.args))
      "report" (list "backup" (append $values.args "--report-only"))
      "restore" (list "restore" $values.restoreArgs) }}
  {{- $_ := set $steps $name (include "rubus.backupContainers" (dict "ctx" $ "name" $name "command" (first $call)
        "moreArgs" (last $call) "logins" $logins "secrets" $secrets "volumes" $volumes) | fromJson).items }}
{{- end }}
{{- if $values.rclone.remote }}
  {{- $fetch := include "rubus.rcloneContainer" (dict "ctx" . "action" "fetch") | fromYaml }}
  {{- $download := set (include "rubus.rcloneContainer" (dict "ctx" . "action" "fetch-or-fail") | fromYaml) "name" "fetch" }}
  {{- $upload := include "rubus.rcloneContainer" (dict "ctx" . "action" "upload") | fromYaml }}
  {{- $_ := set $steps "backup" (concat (list $fetch) $steps.backup (list $upload) $steps.report) }}
  {{- $_ := set $steps "restore" (prepend $steps.restore $download) }}
{{- end }}

{{- include "rubus.backupCronJob" (dict "ctx" . "name" "backup" "steps" $steps.backup "volumes" $volumes
      "job" (dict "backoffLimit" 2 "activeDeadlineSeconds" (mul $values.deadlineHours 3600))
      "spec" (pick $values "schedule" "suspend")) }}
{{- /* A template for `kubectl create job --from`. February has no 31st day. */}}
{{- include "rubus.backupCronJob" (dict "ctx" . "name" "restore" "steps" $steps.restore "volumes" $volumes
      "job" (dict "backoffLimit" 0) "spec" (dict "schedule" "0 0 31 2 *" "suspend" true)) }}
{{- with $secrets }}
  {{- include "rubus.object" (dict "ctx" $ "kind" "v1/Secret" "name" (print (include "rubus.fullname" $) "-backup")
        "component" "backup" "body" (dict "type" "Opaque" "data" .)) }}
{{- end }}

{{- if not $values.pvc.existingClaim }}
  {{- $spec := dict "accessModes" (list "ReadWriteOnce") "resources" (dict "requests" (dict "storage" $values.pvc.size)) }}
  {{- with $values.pvc.storageClassName }}{{ $_ := set $spec "storageClassName" . }}{{ end }}
  {{- include "rubus.object" (dict "ctx" . "kind" "v1/PersistentVolumeClaim" "name" (include "rubus.backupClaim" .) "component" "backup"
        "body" (dict "metadata" (dict "annotations" (include "rubus.keepAnnotations" . | fromYaml)) "spec" $spec)) }}
  {{- /* Helm and Flux wait until a claim is bound, and many storage classes bind it only for a pod. */}}
  {{- $bind := merge (pick .rubus.server "image" "imagePullPolicy") (include "rubus.containerSecurity" . | fromYaml)
        (dict "name" "bind" "args" (list "--version") "resources" (first $steps.report).resources) }}
  {{- $pod := include "rubus.backupPod" (dict "ctx" . "steps" (list $bind) "volumes" dict) | fromJson }}
  {{- include "rubus.job" (dict "ctx" . "component" "backup" "suffix" "bind" "pod" (set $pod "serviceAccountName" "default")) }}
{{- end }}
{{- end }}
