{{- include "rubus.prepare" . }}
{{- if .Values.serviceAccount.enabled }}
{{- include "rubus.object" (dict "ctx" . "kind" "v1/ServiceAccount" "path" "serviceAccount") }}
{{- end }}
{{- if and .Values.natsBox.enabled .Values.natsBox.serviceAccount.enabled }}
{{- include "rubus.object" (dict "ctx" . "kind" "v1/ServiceAccount" "path" "natsBox.serviceAccount" "component" "nats-box") }}
{{- end }}
