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

{{/* Gives the rules the labels that a patch gave the PodMonitor: {ctx, monitor, labels}. */}}
{{- define "rubus.addPatchedLabels" -}}
{{- $values := .ctx.Values.promExporter.podMonitor -}}
{{- $patch := toJson $values.patch -}}
{{- range $key, $value := .monitor.metadata.labels -}}
  {{- $isPatched := or (contains (printf `"/metadata/labels/%s"` (replace "/" "~1" $key)) $patch)
        (contains (printf `%q:` $key) $patch) -}}
  {{- if and $isPatched (not (and $values.prometheusNamespace (hasKey $.labels $key))) -}}
    {{- $_ := set $.labels $key $value -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* The matcher for the series of a PodMonitor: {ctx, monitor}. Their job is NAMESPACE/NAME. If the
     values may change it, a last relabeling puts that text into a label of the chart's own. */}}
{{- define "rubus.markSeries" -}}
{{- $source := .monitor.metadata -}}
{{- $job := printf "%s/%s" ($source.namespace | default .ctx.Release.Namespace) $source.name -}}
{{- $label := "job" -}}
{{- if or .monitor.spec.jobLabel (regexMatch `(?i)"(job|labelmap)"` (toJson .monitor.spec)) -}}
  {{- $label = "rubus_job" -}}
  {{- range .monitor.spec.podMetricsEndpoints -}}
    {{- $_ := set . "relabelings" (append (.relabelings | default list)
          (dict "action" "replace" "targetLabel" $label "replacement" $job)) -}}
  {{- end -}}
{{- end -}}
{{- printf "%s=%q" $label $job -}}
{{- end }}
