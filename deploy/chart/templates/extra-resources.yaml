{{- include "rubus.prepare" . }}
{{- range $index, $object := .Values.extraResources }}
{{- if kindIs "map" $object }}
---
{{ toYaml $object }}
{{- else if $object }}
{{- fail (printf "extraResources[%d] must be a map; for a template, use $tplYaml" $index) }}
{{- end }}
{{- end }}
