{{/* `merge` and `patch`, for objects, containers, configuration blocks and CLI contexts alike. */}}

{{/* The document as JSON after the section's merge and JSON Patch (RFC 6902):
     (list document section path-of-the-section). The document is a map or YAML text. */}}
{{- define "rubus.customize" -}}
{{- $document := first . -}}
{{- $section := index . 1 -}}
{{- if kindIs "string" $document -}}
  {{- $document = fromYaml $document -}}
  {{- with $document.Error }}{{ fail (printf "%s: %s" (last $) .) }}{{ end -}}
{{- end -}}
{{- $merged := mergeOverwrite (toJson $document | fromJson) (deepCopy ($section.merge | default dict)) -}}
{{- $root := dict "" $merged -}}
{{- range $index, $operation := $section.patch -}}
  {{- include "rubus.applyOperation" (dict "root" $root "operation" $operation
        "where" (printf "%s.patch[%d]" (last $) $index)) -}}
{{- end -}}
{{- if not (kindIs "map" (get $root "")) }}{{ fail (print (last .) ".patch: the result must be a map") }}{{ end -}}
{{- get $root "" | toJson -}}
{{- end }}

{{/* Each operation is a sequence of get, remove and add steps that carry one value. */}}
{{- define "rubus.applyOperation" -}}
{{- $operation := kindIs "map" .operation | ternary .operation dict | deepCopy -}}
{{- $op := toString $operation.op -}}
{{- $steps := get (dict "add" (list "add path") "remove" (list "remove path")
      "replace" (list "remove path" "add path") "copy" (list "get from" "add path")
      "move" (list "get from" "remove from" "add path") "test" (list "get path")) $op -}}
{{- if not $steps -}}
  {{- fail (print .where ": op must be add, remove, replace, copy, move or test") -}}
{{- else if and (eq $op "add" "replace" "test") (not (hasKey $operation "value")) -}}
  {{- fail (printf "%s: %s needs a value" .where $op) -}}
{{- end -}}
{{- $carried := pick $operation "value" -}}
{{- range $steps -}}
  {{- $field := splitList " " . | last -}}
  {{- $pointer := index $operation $field | toString -}}
  {{- if not (regexMatch "^(/|$)" $pointer) -}}
    {{- fail (printf "%s: %s must be a JSON pointer such as /spec/replicas" $.where $field) -}}
  {{- end -}}
  {{- include "rubus.applyStep" (dict "node" $.root "tokens" (splitList "/" $pointer)
        "action" (splitList " " . | first) "carried" $carried "where" (printf "%s: %s" $.where $pointer)) -}}
{{- end -}}
{{- if and (eq $op "test") (ne (toJson $carried.value) (toJson $operation.value)) -}}
  {{- fail (printf "%s: the test of %s failed" .where $operation.path) -}}
{{- end -}}
{{- end }}

{{/* Updates .node: {node, tokens, action, carried, where}. Steps into a sidecar do nothing. */}}
{{- define "rubus.applyStep" -}}
{{- $key := first .tokens | replace "~1" "/" | replace "~0" "~" -}}
{{- $isMap := kindIs "map" .node -}}
{{- $inserts := and (eq .action "add") (eq (len .tokens) 1) -}}
{{- $isValid := and $isMap (or $inserts (hasKey .node $key)) -}}
{{- if and (kindIs "slice" .node) (regexMatch `^(-|0|[1-9]\d*)$` $key) -}}
  {{- $key = eq $key "-" | ternary (len .node) (atoi $key) -}}
  {{- $isValid = lt $key (add (len .node) ($inserts | ternary 1 0)) -}}
{{- end -}}
{{- if and $isMap (hasKey .node "rubus/placeholder") -}}
{{- else if not $isValid -}}
  {{- fail (printf "%s: there is no %q" .where (first .tokens)) -}}
{{- else -}}
  {{- $replacement := list -}}
  {{- if $inserts -}}
    {{- $replacement = list .carried.value -}}
  {{- else if rest .tokens -}}
    {{- $child := dict "node" (index .node $key) "tokens" (rest .tokens) "action" .action
          "carried" .carried "where" .where -}}
    {{- include "rubus.applyStep" $child -}}
    {{- $replacement = list $child.node -}}
  {{- else if eq .action "get" -}}
    {{- $replacement = list (index .node $key) -}}
    {{- $_ := set .carried "value" (toJson $replacement | fromJsonArray | first) -}}
  {{- end -}}
  {{- if not $isMap -}}
    {{- $tail := slice .node (add $key ($inserts | ternary 0 1)) -}}
    {{- $_ := set . "node" (concat (slice .node 0 $key) $replacement $tail | default list) -}}
  {{- else if $replacement -}}
    {{- $_ := set .node $key (first $replacement) -}}
  {{- else -}}
    {{- $_ := unset .node $key -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* A Kubernetes object as a YAML document: {ctx, kind: "apps/v1/Deployment", body, component}, and
     either a name or the path of the values section with its name, merge and patch. */}}
{{- define "rubus.object" -}}
{{- $section := dict -}}
{{- with .path -}}
  {{- $section = $.ctx.Values -}}
  {{- range splitList "." . }}{{ $section = get $section . }}{{ end -}}
{{- end -}}
{{- $metadata := dict "name" (.name | default $section.name)
      "labels" (include "rubus.labels" (list .ctx (.component | default "nats")) | fromYaml) -}}
{{- with .ctx.Values.namespaceOverride }}{{ $_ := set $metadata "namespace" . }}{{ end -}}
{{- $object := mergeOverwrite (dict "apiVersion" (dir .kind) "kind" (base .kind) "metadata" $metadata)
      (.body | default dict) }}
---
{{ include "rubus.customize" (list $object $section .path) | fromJson | toYaml }}
{{ end }}

{{/* Appends the items whose names a list lacks: (list map key-of-the-list items). */}}
{{- define "rubus.addNamed" -}}
{{- $items := get (first .) (index . 1) | default list -}}
{{- $names := list -}}
{{- range $items }}{{ $names = append $names .name }}{{ end -}}
{{- range last . }}{{ if not (has .name $names) }}{{ $items = append $items . }}{{ end }}{{ end -}}
{{- $_ := set (first .) (index . 1) $items -}}
{{- end }}
