{{- include "rubus.prepare" . }}
{{- $values := .Values.promExporter }}
{{- if and $values.enabled $values.podMonitor.enabled }}
{{- $name := include "rubus.fullname" . }}
{{- $metadata := include "rubus.selectedBy" (dict "ctx" . "kind" "PodMonitor" "name" $values.podMonitor.name
      "selector" "podMonitorSelector") | fromJson }}
{{- $endpoint := dict "port" "prom-metrics" }}
{{- with $values.podMonitor.interval }}{{ $_ := set $endpoint "interval" . }}{{ end }}
{{- $spec := dict "podMetricsEndpoints" (list $endpoint)
      "selector" (dict "matchLabels" (include "rubus.selector" (list . "nats") | fromYaml)) }}
{{- $monitor := include "rubus.object" (dict "ctx" . "kind" "monitoring.coreos.com/v1/PodMonitor"
      "path" "promExporter.podMonitor" "body" (dict "metadata" $metadata "spec" $spec))
      | fromYaml }}

{{- /* Some collectors install the PodMonitor definition alone. */}}
{{- $rule := "monitoring.coreos.com/v1/PrometheusRule" }}
{{- $apis := .Capabilities.APIVersions }}
{{- if and $values.rules.enabled (or ($apis.Has $rule) (not ($apis.Has "monitoring.coreos.com/v1/PodMonitor"))) }}
  {{- $metadata := include "rubus.selectedBy" (dict "ctx" . "kind" "PrometheusRule" "name" $name "selector" "ruleSelector") | fromJson }}
  {{- include "rubus.addPatchedLabels"
        (dict "ctx" . "monitor" $monitor "labels" $metadata.labels) }}
  {{- $series := include "rubus.markSeries" (dict "ctx" . "monitor" $monitor) }}
  {{- $rules := .Files.Get "files/rules.yaml" }}
  {{- if .Values.backup.enabled }}
    {{- $rules = print $rules (.Files.Get "files/backup-rules.yaml" | replace "$HOURS" .Values.backup.alertAfterHours) }}
  {{- end }}
  {{- $spec := $rules | replace `job="$JOB"` $series
        | replace "$REPLICAS" (include "rubus.replicas" .) | fromYaml }}
  {{- include "rubus.object" (dict "ctx" . "kind" $rule "name" $name "body" (dict "metadata" $metadata "spec" $spec)) }}
{{- end }}

---
{{ toYaml $monitor }}

{{- if $values.dashboard.enabled }}
  {{- /* Grafana's sidecar looks for this label in all namespaces. */}}
  {{- $metadata := dict "labels" (dict "grafana_dashboard" "1") }}
  {{- $data := dict (printf "rubus-%s-%s.json" (include "rubus.namespace" .) $name) (.Files.Get "files/dashboard.json") }}
  {{- include "rubus.object" (dict "ctx" . "kind" "v1/ConfigMap" "name" (print $name "-dashboard")
        "body" (dict "metadata" $metadata "data" $data)) }}
{{- end }}
{{- end }}
