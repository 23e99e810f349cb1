{{/* The configuration as text. Directives that need a restart go into a pod annotation, which the pod
     reads as nats.conf: a failed upgrade cannot change them for running servers, and they roll back
     with the pod. Reloadable directives and all credentials go into the Secret NAME-live. */}}

{{/* Sets .rubus.configAnnotations and .rubus.secretFiles. */}}
{{- define "rubus.splitConfig" -}}
{{- $known := .rubus.directives -}}
{{- $hasIncludes := contains "$include" (keys .rubus.config | join " ") -}}
{{- $lines := list -}}
{{- $live := dict -}}
{{- $files := dict -}}
{{- $readAtStart := dict -}}
{{- range $key, $value := .rubus.config -}}
  {{- $entry := dict $key $value -}}
  {{- $redacted := include "rubus.redact" (toJson $entry) -}}
  {{- $isLive := has (lower $key) (concat $known.reloaded $known.storedWithUsers) -}}
  {{- $isSecret := or $isLive (and (ne $redacted (toJson $entry)) (not (hasSuffix "$include" $key))) -}}
  {{- if and $isLive (not $hasIncludes) -}}
    {{- $_ := set $live $key $value -}}
  {{- else if $isSecret -}}
    {{- /* The last definition wins, so a file per directive keeps its order among includes. */ -}}
    {{- $file := printf "live-%s.conf" (regexReplaceAll `[^\w-]` $key "_") -}}
    {{- $_ := set $files $file (include "rubus.configText" $entry) -}}
    {{- $lines = append $lines (printf "include %s\n" $file) -}}
  {{- else -}}
    {{- $lines = append $lines (include "rubus.configText" $entry) -}}
  {{- end -}}
  {{- if and $isSecret (not (has (lower $key) $known.reloaded)) -}}
    {{- $_ := merge $readAtStart (fromJson $redacted) -}}
  {{- end -}}
{{- end -}}
{{- $_ := set .rubus "secretFiles" (set $files "live.conf" (include "rubus.configText" $live)) -}}
{{- $annotations := dict "rubus/config" (append $lines "include live.conf\n" | join "")
      "rubus/read-at-start" (toJson $readAtStart) -}}
{{- if .Values.podTemplate.configChecksumAnnotation -}}
  {{- $_ := set $annotations "checksum/config" (list $files (omit .rubus.configMap "metadata") | toJson | sha256sum) -}}
{{- end -}}
{{- $_ := set .rubus "configAnnotations" $annotations -}}
{{- end }}

{{/* JSON without passwords, tokens, nkey seeds and the credentials in URLs. */}}
{{- define "rubus.redact" -}}
{{- $text := regexReplaceAll `(?i)("[\w-]*(pass|pwd|token|secret|sentinel)[\w-]*":)"(\\.|[^"\\])*"` . `${1}"redacted"` -}}
{{- $text = regexReplaceAll `\bS[A-Z2-7]{57}\b` $text "redacted" -}}
{{- regexReplaceAll `://(\\.|[^"\\])*@` $text "://redacted@" -}}
{{- end }}

{{- define "rubus.configText" -}}
{{ include "rubus.block" (dict "map" . "indent" "") | trim }}
{{ end }}

{{/* A map in the server's grammar. A key that ends in $include is an include directive. */}}
{{- define "rubus.block" -}}
{{- $indent := .indent -}}
{{- range $key, $value := .map }}
{{- if kindIs "invalid" $value }}
{{- else if hasSuffix "$include" $key }}
{{- if not (kindIs "string" $value) }}{{ fail (print $key " must be the name of one file") }}{{ end }}
{{ $indent }}include {{ trimAll `'"` $value | quote }}
{{- else }}
{{ $indent }}{{ regexMatch "^([A-Za-z][A-Za-z0-9_]*|<<.*>>)$" $key | ternary ($key | trimPrefix "<<" | trimSuffix ">>" | trim) (quote $key) }}
{{- if not (kindIs "map" $value) }}:{{ end }} {{ include "rubus.value" (dict "value" $value "indent" $indent) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rubus.value" -}}
{{- $indent := print .indent "  " -}}
{{- if kindIs "slice" .value -}}
[
{{- range .value }}
{{ $indent }}{{ include "rubus.value" (dict "value" . "indent" $indent) }}
{{- end }}
{{ .indent }}]
{{- else if kindIs "map" .value -}}
{
{{- include "rubus.block" (dict "map" .value "indent" $indent) }}
{{ .indent }}}
{{- else if and (kindIs "string" .value) (regexMatch "^<<.*>>$" .value) -}}
{{ .value | trimPrefix "<<" | trimSuffix ">>" | trim }}
{{- else -}}
{{ toRawJson .value }}
{{- end -}}
{{- end }}
