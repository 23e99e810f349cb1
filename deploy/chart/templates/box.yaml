{{- include "rubus.prepare" . }}
{{- if .Values.natsBox.enabled }}
{{- $files := include "rubus.boxFiles" . | fromJson }}
{{- range $name := list "contexts" "contents" }}
  {{- if or (eq $name "contexts") $files.contents }}
    {{- include "rubus.object" (dict "ctx" $ "kind" "v1/Secret" "path" (printf "natsBox.%sSecret" $name)
          "component" "nats-box" "body" (dict "type" "Opaque" "stringData" (get $files $name))) }}
  {{- end }}
{{- end }}
{{- $pod := include "rubus.customize" (list (include "rubus.boxPod" (dict "ctx" . "files" $files))
      .Values.natsBox.podTemplate "natsBox.podTemplate") | fromJson }}
{{- $selector := dict "matchLabels" (include "rubus.selector" (list . "nats-box") | fromYaml) }}
{{- $deployment := include "rubus.object" (dict "ctx" . "kind" "apps/v1/Deployment" "path" "natsBox.deployment"
      "component" "nats-box" "body" (dict "spec" (dict "replicas" 1 "selector" $selector "template" $pod))) | fromYaml }}
{{- $pod = $deployment.spec.template }}
{{- $container := first $pod.spec.containers }}
{{- range $pod.spec.containers }}{{ if eq .name "nats-box" }}{{ $container = . }}{{ end }}{{ end }}
{{- include "rubus.finishBox" (dict "ctx" . "pod" $pod "container" $container) }}
---
{{ toYaml $deployment }}
{{- end }}
