{{- /* The system user's random password. With a cluster, Helm creates it once and reads it back on
       upgrades. Without one, rendering must be repeatable, so a Job fills in an empty Secret. */}}
{{- include "rubus.prepare" . }}
{{- $name := print (include "rubus.fullname" .) "-system" }}
{{- if and .rubus.hasSystemUser (not .Values.systemUser.existingSecret) }}
{{- $namespace := include "rubus.namespace" . }}
{{- $secret := dict "type" "Opaque" }}
{{- if .rubus.live.connected }}
  {{- /* A leading letter keeps the server from reading a number. */}}
  {{- $password := lookup "v1" "Secret" $namespace $name | dig "data" "password" (print "s" (randAlphaNum 31) | b64enc) }}
  {{- $_ := set $secret "data" (dict "password" $password) }}
{{- else }}
  {{- $rule := dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" (list $name) "verbs" (list "get" "patch") }}
  {{- include "rubus.jobAccount" (dict "ctx" . "component" "password" "rules" (list $rule)) }}
  {{- $container := include "rubus.scriptContainer" (dict "ctx" . "name" "password" "args" (list "generate_password" (print "secrets/" $name))) | fromYaml }}
  {{- $hook := dict "argocd.argoproj.io/hook" "Sync" "argocd.argoproj.io/hook-delete-policy" "BeforeHookCreation,HookSucceeded" }}
  {{- include "rubus.job" (dict "ctx" . "component" "password" "path" "systemUser.job"
        "pod" (set (include "rubus.jobPod" . | fromJson) "containers" (list $container))
        "body" (dict "metadata" (dict "annotations" $hook) "spec" (dict "ttlSecondsAfterFinished" 600))) }}
{{- end }}
{{- include "rubus.object" (dict "ctx" . "kind" "v1/Secret" "name" $name "body" $secret) }}
{{- end }}
