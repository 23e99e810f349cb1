{{- /* `helm test`: every server is healthy and reachable by its own name. */}}
{{- include "rubus.prepare" . }}
{{- $monitor := .Values.config.monitor }}
{{- if and .Values.natsBox.enabled $monitor.enabled }}
{{- $urls := list }}
{{- range until (int .rubus.statefulSet.spec.replicas) }}
  {{- $urls = append $urls (printf "%s://%s-%d.%s:%d/healthz" ($monitor.tls.enabled | ternary "https" "http")
        (include "rubus.set" $) . $.Values.headlessService.name $monitor.port) }}
{{- end }}
{{- $container := include "rubus.scriptContainer" (dict "ctx" . "name" "test" "args" $urls
      "script" `for url; do curl -fsS --insecure "$url"; done`) | fromYaml }}
{{- $spec := mergeOverwrite (include "rubus.jobPod" . | fromJson)
      (dict "restartPolicy" "Never" "automountServiceAccountToken" false "containers" (list $container)) }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "annotations" $hook "labels" (dict "rubus/job" "test") }}
{{- include "rubus.object" (dict "ctx" . "kind" "v1/Pod" "name" (print (include "rubus.fullname" .) "-test")
      "component" "test" "body" (dict "metadata" $metadata "spec" $spec)) }}
{{- end }}
