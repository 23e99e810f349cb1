{{- include "rubus.prepare" . }}
{{- $selector := include "rubus.selector" (list . "nats") | fromYaml }}
{{- $all := list }}
{{- $exposed := list }}
{{- range include "rubus.ports" . | fromYamlArray }}
  {{- /* A cluster of one is reached by pod address, and no Service lists its route port. */}}
  {{- if or (ne .name "cluster") $.Values.config.cluster.enabled }}
    {{- $port := dict "name" .name "port" .port "targetPort" .name "protocol" "TCP" "appProtocol" .protocol }}
    {{- $all = append $all $port }}
    {{- $given := get $.Values.service.ports .name }}
    {{- if $given.enabled }}
      {{- $exposed = append $exposed (merge (omit $given "enabled" "name" "targetPort" "appProtocol") $port) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if .Values.service.enabled }}
  {{- include "rubus.object" (dict "ctx" . "kind" "v1/Service" "path" "service"
        "body" (dict "spec" (dict "selector" $selector "ports" $exposed))) }}
{{- end }}

{{- /* Servers find each other here, ready or not. With JetStream it excludes nats-server pods, whose
       streams would answer in place of ours. */}}
{{- if .Values.config.jetstream.enabled }}{{ $_ := set $selector "app.kubernetes.io/part-of" "rubus" }}{{ end }}
{{- include "rubus.object" (dict "ctx" . "kind" "v1/Service" "path" "headlessService"
      "body" (dict "spec" (dict "clusterIP" "None" "publishNotReadyAddresses" true "selector" $selector "ports" $all))) }}
