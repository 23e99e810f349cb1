{{/* Names and labels. They are the upstream chart's, so that its releases can be taken over: the
     Service keeps its name and briefly selects the pods of both charts. */}}

{{/* In a parent chart, .Chart.Name is the alias of the dependency. */}}
{{- define "rubus.name" -}}
{{ .Values.nameOverride | default .Chart.Name | toString | trunc 63 | trimSuffix "-" }}
{{- end }}

{{/* The chart of 7ccc37e ignored the alias. A release that it installed keeps its names and volumes. */}}
{{- define "rubus.keepNameWithoutAlias" -}}
{{- if and (ne .Chart.Name "nats") (not .Values.nameOverride) -}}
  {{- range (lookup "apps/v1" "StatefulSet" (include "rubus.namespace" .) "").items -}}
    {{- $labels := dig "spec" "selector" "matchLabels" dict . -}}
    {{- $chart := dig "metadata" "labels" "helm.sh/chart" "" . -}}
    {{- if and (hasKey $labels "rubus/store") (eq (get $labels "app.kubernetes.io/name") "nats")
          (eq (get $labels "app.kubernetes.io/instance") $.Release.Name)
          (regexMatch (printf `^%s-v?\d+\.` (regexQuoteMeta $.Chart.Name)) $chart) -}}
      {{- $_ := set $.Values "nameOverride" "nats" -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{- define "rubus.fullname" -}}
{{- $name := .Values.nameOverride | default .Chart.Name | toString -}}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) -}}
{{ .Values.fullnameOverride | default $full | toString | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "rubus.namespace" -}}
{{ .Values.namespaceOverride | default .Release.Namespace }}
{{- end }}

{{/* (list $ component) */}}
{{- define "rubus.selector" -}}
app.kubernetes.io/name: {{ include "rubus.name" (first .) | quote }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "rubus.versionLabels" -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
{{- end }}

{{/* (list $ component). The chart's labels take precedence over global.labels. */}}
{{- define "rubus.labels" -}}
{{- $ctx := first . -}}
{{- merge (include "rubus.selector" . | fromYaml) (include "rubus.versionLabels" $ctx | fromYaml)
      (dict "app.kubernetes.io/managed-by" $ctx.Release.Service) ($ctx.Values.global.labels | default dict) | toYaml -}}
{{- end }}

{{/* Distinguishes the two StatefulSets from each other and from the upstream chart's. */}}
{{- define "rubus.setSelector" -}}
{{ include "rubus.selector" (list . "nats") }}
app.kubernetes.io/part-of: rubus
rubus/store: {{ include "rubus.hasVolumes" . | empty | ternary "memory" "disk" }}
{{- end }}

{{- define "rubus.hasVolumes" -}}
{{- with .Values.config.jetstream -}}
{{- if and .enabled .fileStore.enabled .fileStore.pvc.enabled }}true{{ end -}}
{{- end -}}
{{- end }}

{{/* A StatefulSet cannot gain volumes, so there is one with volumes and one without, and neither has
     the upstream name. A set whose name exceeds 52 characters cannot create pods. */}}
{{- define "rubus.set" -}}
{{ .Values.statefulSet.name | trunc 47 | trimSuffix "-" }}-{{ include "rubus.hasVolumes" . | empty | ternary "mem" "disk" }}
{{- end }}

{{/* A single server with JetStream is a cluster of one, so that new pods can join it while it runs. */}}
{{- define "rubus.isCluster" -}}
{{- with .Values.config }}{{ if or .cluster.enabled .jetstream.enabled }}true{{ end }}{{ end -}}
{{- end }}

{{/* The size of the cluster. JetStream waits for this many servers before its first start. */}}
{{- define "rubus.replicas" -}}
{{- $cluster := .Values.config.cluster -}}
{{- $given := (.Values.statefulSet.merge.spec).replicas -}}
{{- range .Values.statefulSet.patch -}}
  {{- if and (kindIs "map" .) (has .op (list "add" "replace")) (eq (toString .path) "/spec/replicas") -}}
    {{- $given = .value -}}
  {{- end -}}
{{- end -}}
{{- $given | default ($cluster.enabled | ternary $cluster.replicas 1) | int -}}
{{- end }}

{{- define "rubus.clientAddress" -}}
{{- $service := .Values.service.enabled | ternary .Values.service .Values.headlessService -}}
{{ $service.name }}:{{ (($service.ports).nats).port | default .Values.config.nats.port }}
{{- end }}

{{/* The enabled listeners as a YAML list of name, port and protocol. */}}
{{- define "rubus.ports" -}}
{{- range $name := list "nats" "leafnodes" "websocket" "mqtt" "mqtts" "cluster" "monitor" }}
{{- $listener := get $.Values.config $name }}
{{- if or (eq $name "nats") $listener.enabled (and (eq $name "cluster") (include "rubus.isCluster" $)) }}
{{- $protocols := eq $name "monitor" "websocket" | ternary (list "http" "https") (list "tcp" "tls") }}
- name: {{ $name }}
  port: {{ $listener.port }}
  protocol: {{ index $protocols ($listener.tls.enabled | ternary 1 0) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The upstream names, which $tplYaml values and parent charts include. */}}
{{- define "nats.name" }}{{ include "rubus.name" . }}{{ end }}
{{- define "nats.fullname" }}{{ include "rubus.fullname" . }}{{ end }}
{{- define "nats.namespace" }}{{ include "rubus.namespace" . }}{{ end }}
{{- define "nats.chart" }}{{ get (include "rubus.versionLabels" . | fromYaml) "helm.sh/chart" }}{{ end }}
{{- define "nats.labels" }}{{ include "rubus.labels" (list . "nats") }}{{ end }}
{{- define "nats.selectorLabels" }}{{ include "rubus.selector" (list . "nats") }}{{ end }}
{{- define "natsBox.labels" }}{{ include "rubus.labels" (list . "nats-box") }}{{ end }}
{{- define "natsBox.selectorLabels" }}{{ include "rubus.selector" (list . "nats-box") }}{{ end }}
{{- define "nats.image" }}{{ include "rubus.image" (dict "image" . "global" .global) }}{{ end }}
{{- define "nats.env" }}{{ include "rubus.environment" . }}{{ end }}
{{- define "nats.metadataNamespace" }}
{{- if .Values.namespaceOverride }}{{ dict "namespace" .Values.namespaceOverride | toYaml }}{{ end }}
{{- end }}
