{{- include "rubus.prepare" . }}
{{- if .Values.podDisruptionBudget.enabled }}
{{- $selector := dict "matchLabels" (include "rubus.selector" (list . "nats") | fromYaml) }}
{{- include "rubus.object" (dict "ctx" . "kind" "policy/v1/PodDisruptionBudget" "path" "podDisruptionBudget"
      "body" (dict "spec" (dict "maxUnavailable" 1 "selector" $selector))) }}
{{- end }}
