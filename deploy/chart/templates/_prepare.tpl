{{/* Every template starts with this. It runs once: it replaces .Values with the expanded and
     validated values, and stores what templates share in .rubus. */}}
{{- define "rubus.prepare" -}}
{{- if not (hasKey . "rubus") -}}
  {{- $directives := .Files.Get "files/directives.yaml" | fromYaml -}}
  {{- $_ := set . "rubus" (dict "notices" list "errors" list "misplaced" list "directives" $directives) -}}
  {{- include "rubus.prepareValues" . -}}
  {{- include "rubus.lookUpRelease" . -}}
  {{- include "rubus.prepareConfig" . -}}
  {{- include "rubus.prepareStatefulSet" . -}}
  {{- include "rubus.checkVolumes" . -}}
  {{- include "rubus.checkResolver" . -}}
  {{- include "rubus.checkIngress" . -}}
  {{- include "rubus.prepareImport" . -}}
{{- end -}}
{{- end }}

{{/* Without a cluster (Argo CD, `helm template`), lookup returns nothing, not even an empty list. */}}
{{- define "rubus.lookUpRelease" -}}
{{- $namespace := include "rubus.namespace" . -}}
{{- $sets := lookup "apps/v1" "StatefulSet" $namespace "" -}}
{{- $live := dict "connected" (not (empty $sets)) "diskSet" dict "upstreamSet" dict "claims" dict "sets" dict -}}
{{- range $sets.items -}}
  {{- $labels := dig "spec" "selector" "matchLabels" dict . -}}
  {{- /* A parent chart can include this one under several aliases, which share the release. */ -}}
  {{- $isOwn := or (eq (get $labels "app.kubernetes.io/name") (include "rubus.name" $))
        (regexMatch (printf `^(%s-v?\d+\.|$)` (regexQuoteMeta $.Chart.Name)) (dig "metadata" "labels" "helm.sh/chart" "" .)) -}}
  {{- if and $isOwn (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) -}}
    {{- $_ := set $live.sets .metadata.name . -}}
    {{- if eq (get $labels "rubus/store") "disk" -}}
      {{- $_ := set $live "diskSet" . -}}
    {{- else if eq .metadata.name $.Values.statefulSet.name -}}
      {{- $_ := set $live "upstreamSet" . -}}
    {{- end -}}
  {{- else if and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (eq (get $labels "rubus/store") "disk") -}}
    {{- $_ := set $live "otherDiskSet" .metadata.name -}}
  {{- end -}}
{{- end -}}
{{- range (lookup "v1" "PersistentVolumeClaim" $namespace "").items -}}
  {{- $_ := set $live.claims .metadata.name . -}}
{{- end -}}
{{- $_ := set .rubus "live" $live -}}
{{- end }}

{{/* Adds a line to the release notes: (list $ text). */}}
{{- define "rubus.notice" -}}
{{- $state := (first .).rubus -}}
{{- $_ := set $state "notices" (append $state.notices (last .) | uniq) -}}
{{- end }}
