{{/* A pod with the `nats` CLI and writable copies of its contexts. */}}

{{/* JSON with the context files, the inline credentials and the volumes to mount. */}}
{{- define "rubus.boxFiles" -}}
{{- $box := .Values.natsBox -}}
{{- $base := dict "url" (print "nats://" (include "rubus.clientAddress" .)) -}}
{{- with and .Values.config.nats.tls.enabled (include "rubus.caFile" .) }}{{ $_ := set $base "ca" . }}{{ end -}}
{{- $files := dict "contexts" dict "contents" dict "mounts" (include "rubus.caMount" . | fromYamlArray | default list) -}}
{{- $login := dict "user" "sys" "password" "$SYS_PASSWORD" -}}
{{- range $name, $context := $box.contexts -}}
  {{- $fields := merge dict $base (and $.rubus.hasSystemUser (eq $name "sys") | ternary $login dict) -}}
  {{- include "rubus.addCredentials" (dict "name" $name "context" $context "fields" $fields "files" $files) -}}
  {{- $_ := set $files.contexts (print $name ".json") (include "rubus.customize" (list $fields $context (print "natsBox.contexts." $name))) -}}
{{- end -}}
{{- if and .rubus.hasSystemUser (not $box.contexts.sys) -}}
  {{- $default := get $files.contexts (print $box.defaultContextName ".json") | default "{}" | fromJson -}}
  {{- $_ := set $files.contexts "sys.json" (merge $login $base (pick $default "cert" "key" "ca" "tls_first") | toJson) -}}
{{- end -}}
{{- range $name := list "contents" "contexts" -}}
  {{- if or (eq $name "contexts") $files.contents -}}
    {{- $secret := dict "secretName" (get $box (print $name "Secret")).name -}}
    {{- $_ := set $files "mounts" (prepend $files.mounts (dict "name" $name "mountPath" (print "/etc/nats-" $name) "secret" $secret)) -}}
  {{- end -}}
{{- end -}}
{{- toJson $files -}}
{{- end }}

{{/* Adds a context's credential files to .fields and .files: {name, context, fields, files}. */}}
{{- define "rubus.addCredentials" -}}
{{- range list (dict "kind" "creds" "dir" "creds" "extension" "creds") (dict "kind" "nkey" "dir" "nkeys" "extension" "nk")
      (dict "kind" "tls" "dir" "certs") -}}
  {{- $source := get $.context .kind -}}
  {{- if $source.secretName -}}
    {{- $dir := $source.dir | default (printf "/etc/nats-%s/%s" .dir $.name) -}}
    {{- $paths := eq .kind "tls" | ternary
          (dict "cert" ($source.cert | default "tls.crt") "key" ($source.key | default "tls.key"))
          (dict .kind ($source.key | default (print "nats." .extension))) -}}
    {{- range $field, $file := $paths }}{{ $_ := set $.fields $field (print $dir "/" $file | clean) }}{{ end -}}
    {{- $mount := dict "name" (printf "ctx-%s-%s" $.name .kind) "mountPath" $dir "secret" (pick $source "secretName") -}}
    {{- $_ := set $.files "mounts" (append $.files.mounts $mount) -}}
  {{- end -}}
  {{- if $source.contents -}}
    {{- $file := print $.name "." .extension -}}
    {{- $_ := set $.files.contents $file $source.contents -}}
    {{- $_ := set $.fields .kind (print "/etc/nats-contents/" $file) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* {ctx, files} */}}
{{- define "rubus.boxPod" -}}
{{- $box := .ctx.Values.natsBox -}}
metadata:
  annotations:
    checksum/contexts: {{ list .files.contexts $box.contextsSecret | toJson | sha256sum | quote }}
  labels:
    {{- include "rubus.labels" (list .ctx "nats-box") | nindent 4 }}
spec:
  terminationGracePeriodSeconds: 5
  {{- include "rubus.podBasics" .ctx | nindent 2 }}
  {{- if $box.serviceAccount.enabled }}
  serviceAccountName: {{ $box.serviceAccount.name | quote }}
  {{- end }}
  containers:
  - {{ include "rubus.customize" (list (include "rubus.boxContainer" .) $box.container "natsBox.container") }}
  volumes:
  {{- include "rubus.volumesOf" (toJson .files.mounts) | indent 2 }}
{{- end }}

{{- define "rubus.boxContainer" -}}
{{- $values := .ctx.Values.natsBox.container -}}
{{- /* The upstream values file shows resources under image. */ -}}
{{- $resources := without (list (include "rubus.resources" $values.resources) (include "rubus.resources" $values.image.resources)) "{}" -}}
{{- if rest $resources -}}
  {{- fail "natsBox.container.resources and natsBox.container.image.resources are both set: keep only the first" -}}
{{- end -}}
name: nats-box
{{ include "rubus.image" (dict "image" $values.image "global" .ctx.Values.global) }}
# The image's working directory is /root, in which the CLI fails for other users.
workingDir: /home/box
command: [sh, -ec, {{ .ctx.Files.Get "files/box.sh" | toJson }}, box]
args: [sh, -ec, {{ include "rubus.idleScript" . | quote }}]
env: {{ include "rubus.environment" $values.env | default "[]" }}
{{ include "rubus.containerSecurity" . }}
resources: {{ first $resources | default "{}" }}
volumeMounts:
{{- include "rubus.mountsOf" (toJson .files.mounts) }}
{{- end }}

{{- define "rubus.idleScript" }}trap 'exit 0' INT TERM; sleep infinity & wait{{ end }}

{{/* {ctx, pod, container} */}}
{{- define "rubus.finishBox" -}}
{{- $env := include "rubus.environment" (dict "HOME" "/home/box" "XDG_CONFIG_HOME" "/home/box/.config"
      "XDG_DATA_HOME" "/home/box/.local" "NKEYS_PATH" "/home/box/.nkeys"
      "DEFAULT_CONTEXT" .ctx.Values.natsBox.defaultContextName) | fromYamlArray -}}
{{- if .ctx.rubus.hasSystemUser -}}
  {{- $password := include "rubus.systemPassword" .ctx | fromYaml -}}
  {{- range include "rubus.environment" .ctx.Values.container.env | fromYamlArray -}}
    {{- if eq .name "SYS_PASSWORD" }}{{ $password = . }}{{ end -}}
  {{- end -}}
  {{- $env = append $env $password -}}
{{- end -}}
{{- include "rubus.addNamed" (list .container "env" $env) -}}
{{- $_ := set .container "resources" (.container.resources | default (dict "requests" (dict "cpu" "10m" "memory" "32Mi"))) -}}
{{- $paths := list "/home/box" "/tmp" -}}
{{- range .container.env }}{{ if eq .name "HOME" "XDG_CONFIG_HOME" }}{{ $paths = append $paths (toString .value) }}{{ end }}{{ end -}}
{{- range $index, $path := $paths -}}
  {{- include "rubus.makeWritable" (dict "pod" $.pod "container" $.container "name" (print "scratch-" $index) "path" $path) -}}
{{- end -}}
{{- include "rubus.finishPod" . -}}
{{- end }}
