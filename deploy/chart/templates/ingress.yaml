{{- include "rubus.prepare" . }}
{{- if .rubus.hasIngress }}
  {{- $ingress := .Values.config.websocket.ingress }}
  {{- $service := dict "name" .Values.service.name "port" (dict "name" "websocket") }}
  {{- $path := set (pick $ingress "path" "pathType") "backend" (dict "service" $service) }}
  {{- $spec := dict "rules" list }}
  {{- range $ingress.hosts }}
    {{- $_ := set $spec "rules" (append $spec.rules (dict "host" . "http" (dict "paths" (list $path)))) }}
  {{- end }}
  {{- with $ingress.className }}{{ $_ := set $spec "ingressClassName" . }}{{ end }}
  {{- with $ingress.tlsSecretName }}{{ $_ := set $spec "tls" (list (dict "secretName" . "hosts" $ingress.hosts)) }}{{ end }}
  {{- include "rubus.object" (dict "ctx" . "kind" "networking.k8s.io/v1/Ingress"
        "path" "config.websocket.ingress" "body" (dict "spec" $spec)) }}
{{- end }}

{{/* Sets .rubus.hasIngress. */}}
{{- define "rubus.checkIngress" -}}
{{- with .Values.config.websocket -}}
  {{- if not .ingress.enabled -}}
  {{- else if and .enabled .ingress.hosts $.Values.service.enabled $.Values.service.ports.websocket.enabled -}}
    {{- range .ingress.hosts -}}
      {{- if not (kindIs "string" .) }}{{ fail "config.websocket.ingress.hosts must be a list of host names" }}{{ end -}}
    {{- end -}}
    {{- $_ := set $.rubus "hasIngress" true -}}
  {{- else -}}
    {{- include "rubus.notice" (list $ "config.websocket.ingress: has no effect without hosts, config.websocket.enabled and the websocket port of the Service.") -}}
  {{- end -}}
{{- end -}}
{{- end }}
