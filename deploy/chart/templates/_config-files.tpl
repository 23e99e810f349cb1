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
{{- $staysWhole := false -}}
{{- range $key, $value := .rubus.config -}}
  {{- $entry := dict $key $value -}}
  {{- $redacted := include "rubus.redact" (toJson $entry) -}}
  {{- $isLive := has (lower $key) (concat $known.reloaded $known.storedWithUsers) -}}
  {{- $isSecret := or $isLive (and (ne $redacted (toJson $entry)) (not (hasSuffix "$include" $key))) -}}
  {{- if include "rubus.needsOtherFile" (dict "ctx" $ "key" $key "isSecret" $isSecret
        "hasIncludes" $hasIncludes) -}}
    {{- $staysWhole = true -}}
  {{- end -}}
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
{{- /* Pods of other revisions read live.conf last. They must stay closed if the users move to
       another file or to an operator. An operator's system account already stops them. */ -}}
{{- if or $hasIncludes (and (include "rubus.hasOperator" .) (not $live.system_account)) -}}
  {{- $live = .rubus.config -}}
{{- end -}}
{{- $_ := set $files "live.conf" (include "rubus.configText" $live) -}}
{{- $text := append $lines "include live.conf\n" | join "" -}}
{{- if $staysWhole -}}
  {{- /* Pods of the other layout must read either the whole configuration or a missing file. */ -}}
  {{- $text = "include whole.conf\n" -}}
  {{- $_ := set $files "whole.conf" (include "rubus.configText" .rubus.config) -}}
  {{- $_ := set $files "live.conf" $text -}}
  {{- $readAtStart = include "rubus.readAtStart" . | fromJson -}}
{{- end -}}
{{- $_ := set .rubus "secretFiles" $files -}}
{{- $annotations := dict "rubus/config" $text "rubus/read-at-start" (toJson $readAtStart) -}}
{{- if .Values.podTemplate.configChecksumAnnotation -}}
  {{- $_ := set $annotations "checksum/config" (list $files (omit .rubus.configMap "metadata") | toJson | sha256sum) -}}
{{- end -}}
{{- $_ := set .rubus "configAnnotations" $annotations -}}
{{- end }}

{{/* The names of the variables that a value uses, separated by spaces. */}}
{{- define "rubus.variablesIn" -}}
{{- range regexFindAll `"<<(\\.|[^"\\])*>>"` (toRawJson .) -1 -}}
  {{- range regexFindAll `[<\s:=\[,]\$[A-Za-z_][\w-]*` . -1 }}{{ substr 2 -1 . }} {{ end -}}
{{- end -}}
{{- end }}

{{/* Not empty if the split would hide a variable from a directive, because an included file sees
     only its own and the environment's: {ctx, key, isSecret, hasIncludes}. */}}
{{- define "rubus.needsOtherFile" -}}
{{- $config := .ctx.rubus.config -}}
{{- $value := get $config .key -}}
{{- $pod := include "rubus.podValues" .ctx -}}
{{- $files := .ctx.rubus.configMap.data | default dict | values | join "\n" -}}
{{- range include "rubus.variablesIn" $value | splitList " " | compact -}}
  {{- if and (hasKey $config .) (ne . $.key) -}}
    {{- if or $.isSecret (has (lower .) $.ctx.rubus.directives.reloaded) }}true{{ end -}}
  {{- else if not (and $.isSecret $.hasIncludes) -}}
  {{- else if regexMatch (printf `(?m)(^|[,;])\s*%s[\s:={]` .) $files -}}
    true
  {{- else if not (or (contains (quote .) (print $pod (toJson $value))) (contains "envFrom" $pod)
        (eq . "POD_NAME" "SERVER_NAME" "SYS_PASSWORD")) -}}
    true
  {{- end -}}
{{- end -}}
{{- end }}

{{/* What needs a restart, as JSON without credentials. Any variable may hold one, so it is listed
     only if the remainder uses it. */}}
{{- define "rubus.readAtStart" -}}
{{- $all := include "rubus.redact" (toJson .rubus.config) | fromJson -}}
{{- $variables := include "rubus.variablesIn" .rubus.config | splitList " " -}}
{{- $kept := dict -}}
{{- range $key, $value := $all -}}
  {{- $isVariable := and (has $key $variables)
        (not (has $key (include "rubus.variablesIn" $value | splitList " "))) -}}
  {{- if not (or $isVariable (has (lower $key) $.rubus.directives.reloaded)) -}}
    {{- $_ := set $kept $key $value -}}
  {{- end -}}
{{- end -}}
{{- /* A variable can use another. */ -}}
{{- range uniq $variables -}}
  {{- range include "rubus.variablesIn" $kept | splitList " " -}}
    {{- $_ := merge $kept (pick $all .) -}}
  {{- end -}}
{{- end -}}
{{- toJson $kept -}}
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
