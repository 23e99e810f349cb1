{{/* The servers' StatefulSet. It is built in the upstream layout, customized, and then completed, so
     that patches find their paths and a replaced list cannot drop what Rubus needs. */}}

{{/* Sets .rubus.statefulSet, and .rubus.server to its server container. */}}
{{- define "rubus.prepareStatefulSet" -}}
{{- $set := include "rubus.object" (dict "ctx" . "kind" "apps/v1/StatefulSet" "path" "statefulSet"
      "name" (include "rubus.set" .) "body" (include "rubus.statefulSet" . | fromYaml)) | fromYaml -}}
{{- $pod := $set.spec.template -}}
{{- $containers := list -}}
{{- range $pod.spec.containers -}}
  {{- if not (hasKey . "rubus/placeholder") -}}
    {{- if not .image -}}
      {{- fail (printf "podTemplate: container %v has no image. A merge replaces the whole list of containers; use container.merge instead" .name) -}}
    {{- end -}}
    {{- if or (not $containers) (eq .name "nats") }}{{ $_ := set $.rubus "server" . }}{{ end -}}
    {{- $containers = append $containers . -}}
  {{- end -}}
{{- end -}}
{{- $_ := set $pod.spec "containers" $containers -}}
{{- if not (or (rest $containers) (contains "shareProcessNamespace" (include "rubus.podValues" .))) -}}
  {{- $_ := unset $pod.spec "shareProcessNamespace" -}}
{{- end -}}
{{- $_ := set .rubus "statefulSet" $set -}}
{{- $_ := mergeOverwrite $pod.metadata (dict "annotations" .rubus.configAnnotations "labels" $set.spec.selector.matchLabels) -}}
{{- $parts := dict "ctx" . "pod" $pod "container" .rubus.server -}}
{{- include "rubus.finishServer" $parts -}}
{{- include "rubus.finishPod" $parts -}}
{{- include "rubus.projectConfig" $parts -}}
{{- include "rubus.admitJobs" $pod.spec -}}
{{- if not (hasKey $pod.spec "topologySpreadConstraints") -}}
  {{- $_ := set $pod.spec "topologySpreadConstraints" (include "rubus.defaultSpread" . | fromYamlArray) -}}
{{- end -}}
{{- include "rubus.prepareClaims" . -}}
{{- end }}

{{- define "rubus.statefulSet" -}}
spec:
  selector:
    matchLabels:
      {{- include "rubus.setSelector" . | nindent 6 }}
  replicas: {{ include "rubus.replicas" . }}
  serviceName: {{ .Values.headlessService.name | quote }}
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  template: {{ include "rubus.customize" (list (include "rubus.serverPod" .) .Values.podTemplate "podTemplate") }}
  {{- $streams := and (include "rubus.hasVolumes" .) (include "rubus.claimTemplate" .) }}
  volumeClaimTemplates: [{{ list $streams (include "rubus.resolverClaim" .) | compact | join ", " }}]
{{- end }}

{{- define "rubus.serverPod" -}}
metadata:
  annotations: {}
  labels:
    {{- include "rubus.labels" (list . "nats") | nindent 4 }}
spec:
  # Longer than the lame duck duration.
  terminationGracePeriodSeconds: 60
  {{- include "rubus.podBasics" . | nindent 2 }}
  {{- if .Values.serviceAccount.enabled }}
  serviceAccountName: {{ .Values.serviceAccount.name | quote }}
  {{- end }}
  {{- with .Values.podTemplate.topologySpreadConstraints }}
  topologySpreadConstraints:
  {{- $selector := dict "matchLabels" (include "rubus.setSelector" $ | fromYaml) }}
  {{- range $key, $constraint := . }}
  - {{ merge (dict "topologyKey" $key "labelSelector" (deepCopy $selector)) $constraint
        (dict "maxSkew" 1 "whenUnsatisfiable" "DoNotSchedule") | toJson }}
  {{- end }}
  {{- end }}
  {{- $hasReloader := ne (toJson .Values.reloader.enabled) "false" }}
  shareProcessNamespace: {{ $hasReloader }}
  # Placeholders for the upstream sidecars keep the indexes in patches valid.
  containers:
  - {{ include "rubus.customize" (list (include "rubus.server" .) .Values.container "container") }}
  {{- range compact (list $hasReloader .Values.promExporter.enabled) }}
  - rubus/placeholder: true
  {{- end }}
  volumes:
  - {name: config, configMap: {name: {{ .Values.configMap.name | quote }}}}
  - {name: pid, emptyDir: {}}
  {{- include "rubus.volumesOf" (include "rubus.certificates" .) | indent 2 }}
{{- end }}

{{- define "rubus.defaultSpread" -}}
- topologyKey: kubernetes.io/hostname
  maxSkew: 1
  whenUnsatisfiable: {{ include "rubus.hasVolumes" . | empty | ternary "ScheduleAnyway" "DoNotSchedule" }}
  {{- if semverCompare ">=1.26-0" .Capabilities.KubeVersion.Version }}
  # A tainted node would count as empty, and the third pod would never start on two workers.
  nodeTaintsPolicy: Honor
  {{- end }}
  labelSelector:
    matchLabels:
      {{- include "rubus.setSelector" . | nindent 6 }}
{{- end }}

{{/* Replaces the ConfigMap volume with the annotation, the Secret and the user's files: {ctx, pod}.
     If the values mount the configuration in another way, the ConfigMap holds all of it. */}}
{{- define "rubus.projectConfig" -}}
{{- $ctx := .ctx -}}
{{- $values := $ctx.Values.configMap -}}
{{- $fullname := include "rubus.fullname" $ctx -}}
{{- $isCustom := or $values.merge $values.patch (ne $values.name (print $fullname "-config")) -}}
{{- $item := dict "path" "nats.conf" "fieldRef" (dict "fieldPath" "metadata.annotations['rubus/config']") -}}
{{- $sources := list (dict "downwardAPI" (dict "items" (list $item))) (dict "secret" (dict "name" (print $fullname "-live"))) -}}
{{- if $isCustom }}{{ $sources = append $sources (dict "configMap" (pick $values "name")) }}{{ end -}}
{{- $isSingleFile := contains `"subPath":"nats.conf"` (toJson .pod) -}}
{{- $isProjected := false -}}
{{- range .pod.spec.volumes -}}
  {{- if and .configMap (eq .configMap.name $values.name) (not .configMap.items) (not $isSingleFile) -}}
    {{- $_ := set . "projected" (set (pick .configMap "defaultMode") "sources" $sources) -}}
    {{- $_ := unset . "configMap" -}}
    {{- $isProjected = true -}}
  {{- end -}}
{{- end -}}
{{- range $files := pick $ctx.rubus.configMap "data" "stringData" | values | compact -}}
  {{- range $name, $text := $files -}}
    {{- if ne (toString $text) "rubus/placeholder" -}}
    {{- else if and $isProjected (eq $name "nats.conf") -}}
      {{- $_ := unset $files $name -}}
    {{- else -}}
      {{- $_ := set $files $name (include "rubus.configText" $ctx.rubus.config) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if and $isProjected (not $isCustom) }}{{ $_ := unset $ctx.rubus "configMap" }}{{ end -}}
{{- end }}
