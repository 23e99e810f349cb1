{{/* Template expansion, validation and defaults for the values. */}}

{{- define "rubus.prepareValues" -}}
{{- $source := toJson .Values -}}
{{- $_ := set . "Values" (fromJson $source) -}}
{{- include "rubus.addDefaults" (list .Values (.Files.Get "files/added-defaults.yaml" | fromYaml)) -}}
{{- /* Templates can refer to the default names, which depend on the overrides. */ -}}
{{- $overrides := dict "ctx" . "path" list
      "value" (pick .Values "nameOverride" "fullnameOverride" "namespaceOverride") -}}
{{- include "rubus.expand" $overrides -}}
{{- range $key, $value := $overrides.value }}{{ $_ := set $.Values $key $value }}{{ end -}}
{{- include "rubus.keepNameWithoutAlias" . -}}
{{- include "rubus.defaultNames" . -}}
{{- $all := dict "ctx" . "path" list "value" .Values -}}
{{- include "rubus.expand" $all -}}
{{- $_ := set . "Values" $all.value -}}

{{- /* Top-level keys of the user's own hold YAML anchors or the inputs of templates. */ -}}
{{- $rules := .Files.Get "files/keys.yaml" | fromYaml -}}
{{- range $key := keys .Values -}}
  {{- $isInput := regexMatch (printf `\.Values\.%s\b` (regexQuoteMeta $key)) $source -}}
  {{- if and (not (hasKey $rules $key)) (or $isInput (regexMatch `^(x-|[_.])` $key)) -}}
    {{- $_ := set $rules $key "any" -}}
  {{- end -}}
{{- end -}}
{{- include "rubus.validate" (dict "ctx" . "map" .Values "rules" $rules "prefix" "") -}}
{{- include "rubus.judgeMisplaced" . -}}
{{- /* The WebSocket port serves the console. */ -}}
{{- if and (not .rubus.errors) .Values.console.enabled }}{{ $_ := set .Values.config.websocket "enabled" true }}{{ end -}}
{{- $errors := list -}}
{{- range .rubus.errors -}}
  {{- /* Earlier charts accepted any key in these sections while they were disabled. */ -}}
  {{- $section := regexFind `^config\.(websocket|mqtt|resolver)\.` . | trimPrefix "config." | trimSuffix "." -}}
  {{- if and $section (contains " is not a value " .) (not (get $.Values.config $section).enabled) -}}
    {{- include "rubus.notice" (list $ .) -}}
  {{- else -}}
    {{- $errors = append $errors . -}}
  {{- end -}}
{{- end -}}
{{- with $errors }}{{ fail (join "\n" .) }}{{ end -}}
{{- include "rubus.defaultNames" . -}}
{{- end }}

{{/* A misplaced key is an error, unless its right place has that value anyway. */}}
{{- define "rubus.judgeMisplaced" -}}
{{- $effective := deepCopy .Values -}}
{{- $_ := set $effective "namespaceOverride" (include "rubus.namespace" .) -}}
{{- if not .rubus.errors -}}
  {{- if not $effective.config.cluster.enabled }}{{ $_ := set $effective.config.cluster "replicas" 1 }}{{ end -}}
  {{- if not (regexMatch `/spec(/type)?"` (toJson $effective.service.patch)) -}}
    {{- include "rubus.addDefaults" (list $effective.service.merge (dict "spec" (dict "type" "ClusterIP"))) -}}
  {{- end -}}
{{- end -}}
{{- range .rubus.misplaced -}}
  {{- $actual := $effective -}}
  {{- range trimPrefix "use " .type | splitList "." -}}
    {{- $actual = index (kindIs "map" $actual | ternary $actual dict) . -}}
  {{- end -}}
  {{- if include "rubus.differs" (list .value $actual) -}}
    {{- $_ := set $.rubus "errors" (append $.rubus.errors (printf "%s is not a value of this chart; %s instead" .path .type)) -}}
  {{- else -}}
    {{- include "rubus.notice" (list $ (printf "%s: has no effect, but the result is what it asks for. To change it, %s." .path .type)) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Not empty if the first value asks for anything that the second lacks: (list wanted actual). */}}
{{- define "rubus.differs" -}}
{{- $actual := index . 1 -}}
{{- if and (kindIs "map" (index . 0)) (kindIs "map" $actual) -}}
  {{- range $key, $value := index . 0 }}{{ include "rubus.differs" (list $value (index $actual $key)) }}{{ end -}}
{{- else if ne (include "rubus.text" (index . 0)) (include "rubus.text" $actual) -}}
  true
{{- end -}}
{{- end }}

{{/* Sets the keys that a map lacks, unless a template yields the map: (list map defaults). */}}
{{- define "rubus.addDefaults" -}}
{{- $map := first . -}}
{{- if and (kindIs "map" $map) (not (hasKey $map "$tplYaml")) -}}
  {{- range $key, $value := last . -}}
    {{- if not (hasKey $map $key) -}}
      {{- $_ := set $map $key $value -}}
    {{- else if kindIs "map" $value -}}
      {{- include "rubus.addDefaults" (list (get $map $key) $value) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{- define "rubus.defaultNames" -}}
{{- $fullname := include "rubus.fullname" . -}}
{{- range $path, $suffix := dict "statefulSet" "" "service" "" "serviceAccount" ""
      "podDisruptionBudget" "" "promExporter.podMonitor" "" "headlessService" "-headless"
      "configMap" "-config" "config.jetstream.fileStore.pvc" "-js" "natsBox.deployment" "-box"
      "natsBox.serviceAccount" "-box" "natsBox.contextsSecret" "-box-contexts"
      "natsBox.contentsSecret" "-box-contents" "config.websocket.ingress" "-ws"
      "config.resolver.pvc" "-resolver" -}}
  {{- $section := $.Values -}}
  {{- range splitList "." $path -}}
    {{- $section = kindIs "map" (get $section .) | ternary (get $section .) dict -}}
  {{- end -}}
  {{- $_ := set $section "name" ($section.name | default (print $fullname $suffix)) -}}
{{- end -}}
{{- end }}

{{/* Replaces .value with its expansion, and sets .spread if that belongs in the parent:
     {ctx, value, path}. */}}
{{- define "rubus.expand" -}}
{{- $isMap := kindIs "map" .value -}}
{{- if not (regexMatch `[{,]"\$tplYaml(Spread)?":` (toJson .value)) -}}
{{- else if and $isMap (pick .value "$tplYaml" "$tplYamlSpread") -}}
  {{- $source := values .value | first -}}
  {{- if or (gt (len .value) 1) (not (kindIs "string" $source)) -}}
    {{- fail (printf "%s: $tplYaml or $tplYamlSpread must be the only key and hold a string" (join "." .path)) -}}
  {{- end -}}
  {{- $parsed := print "value:" (tpl $source .ctx | nindent 2) | fromYaml -}}
  {{- with $parsed.Error }}{{ fail (printf "%s: $tplYaml: %s" (join "." $.path) .) }}{{ end -}}
  {{- $_ := set . "spread" (hasKey .value "$tplYamlSpread") -}}
  {{- $_ := set . "value" $parsed.value -}}
{{- else -}}
  {{- $entries := dict -}}
  {{- $spread := dict -}}
  {{- $items := list -}}
  {{- range $key, $value := .value -}}
    {{- $child := dict "ctx" $.ctx "value" $value "path" (append $.path $key) -}}
    {{- include "rubus.expand" $child -}}
    {{- if not $child.spread -}}
      {{- $_ := set $entries (toString $key) $child.value -}}
      {{- $items = append $items $child.value -}}
    {{- else if kindIs "invalid" $child.value -}}
    {{- else if ne (kindOf $child.value) (kindOf $.value) -}}
      {{- fail (printf "%s: $tplYamlSpread must yield a %s" (join "." $child.path) ($isMap | ternary "map" "list")) -}}
    {{- else if $isMap -}}
      {{- range $name, $entry := $child.value }}{{ $_ := set $spread $name $entry }}{{ end -}}
    {{- else -}}
      {{- $items = concat $items $child.value -}}
    {{- end -}}
  {{- end -}}
  {{- range $name, $entry := $spread }}{{ $_ := set $entries $name $entry }}{{ end -}}
  {{- $_ := set . "value" ($isMap | ternary $entries $items) -}}
{{- end -}}
{{- end }}

{{/* Checks .map against .rules and gives every known key a value of its type:
     {ctx, map, rules, prefix}. */}}
{{- define "rubus.validate" -}}
{{- range $key := without (keys .map .rules | uniq | sortAlpha) "*" -}}
  {{- $rule := get $.rules $key | default (get $.rules "*") -}}
  {{- $field := dict "ctx" $.ctx "value" (index $.map $key) "path" (print $.prefix $key)
        "type" (kindIs "map" $rule | ternary "map" $rule) -}}
  {{- if not $rule -}}
    {{- $known := list -}}
    {{- range $name, $type := $.rules -}}
      {{- if not (hasPrefix "use " (toString $type)) }}{{ $known = append $known $name }}{{ end -}}
    {{- end -}}
    {{- $_ := set $field "error" (print " is not a value of this chart; the keys here are " (join ", " $known)) -}}
  {{- else if hasPrefix "use " $field.type -}}
    {{- if not (has (toJson $field.value) (list "null" `""` "{}" "[]")) -}}
      {{- $_ := set $.ctx.rubus "misplaced" (append $.ctx.rubus.misplaced $field) -}}
    {{- end -}}
  {{- else -}}
    {{- include "rubus.convert" $field -}}
    {{- $_ := set $.map $key $field.value -}}
  {{- end -}}
  {{- if $field.error -}}
    {{- $_ := set $.ctx.rubus "errors" (append $.ctx.rubus.errors (print $field.path $field.error)) -}}
  {{- else if kindIs "map" $rule -}}
    {{- include "rubus.validate" (dict "ctx" $.ctx "map" $field.value "rules" $rule "prefix" (print $field.path ".")) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Converts .value to .type, or sets .error. Errors do not quote the value, which may be secret. */}}
{{- define "rubus.convert" -}}
{{- $value := .value -}}
{{- $text := include "rubus.text" $value -}}
{{- $expected := "" -}}
{{- if eq .type "sidecar" -}}
  {{- if $value -}}
    {{- include "rubus.notice" (list .ctx (print .path ": has no effect. Rubus needs no sidecars: it reloads its configuration and serves metrics itself.")) -}}
  {{- end -}}
{{- else if eq .type "unsupported" -}}
  {{- if $value }}{{ $_ := set . "error" ": Rubus does not support this feature; disable it" }}{{ end -}}
{{- else if eq .type "map" "list" -}}
  {{- $empty := eq .type "map" | ternary dict list -}}
  {{- if or (kindIs "bool" $value) (ne (kindOf ($value | default $empty)) (kindOf $empty)) -}}
    {{- $expected = print "a " .type -}}
  {{- end -}}
  {{- $value = $value | default $empty -}}
{{- else if eq .type "env" -}}
  {{- if not (regexMatch `^($|\{|\[[{\]])` $text) }}{{ $expected = "a map, or a list of name and value" }}{{ end -}}
  {{- $value = $value | default dict -}}
{{- else if eq .type "flag" "optOut" "choice" -}}
  {{- /* Upstream reads the string "false" as true, so its meaning is unclear. */ -}}
  {{- if not (has (toJson $value | lower) (list "true" `"true"` "1" "false" "0" "null" `""`)) -}}
    {{- $expected = "true or false, without quotes" -}}
  {{- end -}}
  {{- $value = empty $text | ternary (index (dict "flag" false "optOut" true) .type) (not (empty $value)) -}}
{{- else if eq .type "port" "count" -}}
  {{- $least := eq .type "port" | ternary 1 0 -}}
  {{- $most := eq .type "port" | ternary 65535 99 -}}
  {{- $value = atoi $text -}}
  {{- if or (ne (toString $value) $text) (lt $value $least) (gt $value $most) -}}
    {{- $expected = printf "an integer from %d to %d" $least $most -}}
  {{- end -}}
{{- else if ne .type "any" -}}
  {{- if eq .type "size" }}{{ $text = trimAll "<> " $text }}{{ end -}}
  {{- $format := get (dict "text" (list "" "a string")
        "pullPolicy" (list "^(Always|IfNotPresent|Never)$" "Always, IfNotPresent or Never")
        "quantity" (list `^\d+(\.\d+)?([kMGTP]|[KMGTP]i)?$` "a Kubernetes quantity such as 5Gi")
        "size" (list `(?i)^(-1|\$\w+|\d+(\.\d+)?([kmgtp]i?b?)?)$` "a size such as 5Gi or 2GB")) .type -}}
  {{- if or (kindIs "map" $value) (kindIs "slice" $value) (and $text (not (regexMatch (first $format) $text))) -}}
    {{- $expected = last $format -}}
  {{- end -}}
  {{- $value = $text -}}
{{- end -}}
{{- $_ := set . "value" $value -}}
{{- with $expected }}{{ $_ := set $ "error" (print " must be " .) }}{{ end -}}
{{- end }}

{{/* A scalar as a string. Unlike toString, this writes large numbers without an exponent. */}}
{{- define "rubus.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else if not (kindIs "invalid" .) }}{{ toJson . }}{{ end -}}
{{- end }}

{{/* Bytes in a Kubernetes quantity or a server size (G is 10^9; Gi and GB are 2^30), or nothing. */}}
{{- define "rubus.bytes" -}}
{{- $text := include "rubus.text" . | trimAll "<> " | lower -}}
{{- if regexMatch `^\d+(\.\d+)?([kmgtp]i?b?)?$` $text -}}
  {{- $unit := regexFind "[a-z]*$" $text -}}
  {{- $bytes := trimSuffix $unit $text | float64 -}}
  {{- range until (get (dict "" 0 "k" 1 "m" 2 "g" 3 "t" 4 "p" 5) (trunc 1 $unit)) -}}
    {{- $bytes = mulf $bytes (eq (len $unit) 1 | ternary 1000 1024) -}}
  {{- end -}}
  {{- int64 $bytes -}}
{{- end -}}
{{- end }}
