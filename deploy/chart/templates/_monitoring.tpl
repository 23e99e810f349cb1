{{/* The labels by which Prometheus selects an object: {ctx, kind, name, selector}. Other namespaces
     are read only on request, because a forbidden lookup fails the installation. */}}
{{- define "rubus.selectedBy" -}}
{{- $values := .ctx.Values.promExporter.podMonitor -}}
{{- $labels := merge dict (($values.merge.metadata).labels | default dict) $values.labels -}}
{{- if or $labels (not (.ctx.Capabilities.APIVersions.Has (print "monitoring.coreos.com/v1/" .kind))) -}}
{{- else if $values.prometheusNamespace -}}
  {{- range (lookup "monitoring.coreos.com/v1" "Prometheus" (trimAll "*" $values.prometheusNamespace) "").items -}}
    {{- $_ := merge $labels (dig "spec" $.selector "matchLabels" dict .) -}}
  {{- end -}}
{{- else -}}
  {{- /* Keep the labels that an earlier revision found: those that the release's Service lacks. */ -}}
  {{- $namespace := include "rubus.namespace" .ctx -}}
  {{- $labels = lookup "monitoring.coreos.com/v1" .kind $namespace .name | dig "metadata" "labels" dict -}}
  {{- range lookup "v1" "Service" $namespace .ctx.Values.headlessService.name | dig "metadata" "labels" dict | keys -}}
    {{- $_ := unset $labels . -}}
  {{- end -}}
{{- end -}}
{{- dict "labels" $labels | toJson -}}
{{- end }}
