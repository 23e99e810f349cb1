{{- include "rubus.prepare" . }}
{{- /* `helm template` prints no release notes. */}}
{{- range .rubus.notices }}
# Notice: {{ regexReplaceAll `[^ -~]+` . " " }}
{{- end }}
{{ toYaml .rubus.statefulSet }}
