{{/* The claims that hold account JWTs. The StatefulSet controller creates them. */}}

{{- define "rubus.resolverClaim" -}}
{{- with .Values.config.resolver -}}
{{- if and .enabled .pvc.enabled }}{{ include "rubus.claimOf" (list .pvc "config.resolver.pvc") }}{{ end -}}
{{- end -}}
{{- end }}

{{/* Claim templates are immutable, and a set with another name gets new, empty claims. */}}
{{- define "rubus.checkResolver" -}}
{{- $wanted := .rubus.statefulSet -}}
{{- range $name, $set := .rubus.live.sets -}}
  {{- $before := include "rubus.resolverStorage" (list $ $set) -}}
  {{- if ne $name $wanted.metadata.name -}}
    {{- if and $before $.Values.config.resolver.enabled -}}
      {{- include "rubus.notice" (list $ (printf "%s replaces %s and starts with empty resolver volumes; the old ones are kept. Push every account that is not in resolver_preload again, with `nats auth account push`." $wanted.metadata.name $name)) -}}
    {{- end -}}
  {{- else if ne $before (include "rubus.resolverStorage" (list $ $wanted)) -}}
    {{- fail (printf "config.resolver.pvc: Kubernetes cannot change the volumes of a StatefulSet in place. Run this and upgrade again; the pods keep running, and existing claims stay as they are:\n  kubectl -n %s delete statefulset %s --cascade=orphan"
          (include "rubus.namespace" $) $name) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* The size and class of a set's resolver claims, or nothing: (list $ set). */}}
{{- define "rubus.resolverStorage" -}}
{{- range (last .).spec.volumeClaimTemplates -}}
  {{- if eq .metadata.name (first $).Values.config.resolver.pvc.name -}}
    {{- include "rubus.bytes" .spec.resources.requests.storage }} {{ .spec.storageClassName -}}
  {{- end -}}
{{- end -}}
{{- end }}
