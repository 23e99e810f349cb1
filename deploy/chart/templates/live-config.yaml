{{- /* Running servers reload these files a minute or two after an upgrade. */}}
{{- include "rubus.prepare" . }}
{{- /* With stringData, a server-side apply would leave removed files in the Secret. */}}
{{- $data := dict }}
{{- range $name, $text := omit .rubus.secretFiles "live.conf" }}{{ $_ := set $data $name (b64enc $text) }}{{ end }}
{{- $body := dict "type" "Opaque" "stringData" (pick .rubus.secretFiles "live.conf") }}
{{- with $data }}{{ $_ := set $body "data" . }}{{ end }}
{{- include "rubus.object" (dict "ctx" . "kind" "v1/Secret" "name" (print (include "rubus.fullname" .) "-live") "body" $body) }}
{{- with .rubus.configMap }}
---
{{ toYaml . }}
{{- end }}
