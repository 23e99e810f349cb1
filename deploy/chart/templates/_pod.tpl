{{/* Parts that all pods of the chart share. */}}

{{/* No privileges, as the Pod Security Standard "restricted" requires. */}}
{{- define "rubus.podBasics" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.global.image.pullSecretNames }}
imagePullSecrets:
{{- range . }}
- name: {{ . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rubus.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The image and its pull policy: {image, global, tag: the default}. */}}
{{- define "rubus.image" -}}
{{- $name := list (.image.registry | default .global.image.registry) .image.repository | compact | join "/" -}}
{{- $version := empty .image.digest | ternary (print ":" (.image.tag | default .tag | default "latest")) (print "@" .image.digest) -}}
image: {{ .image.fullImageName | default (print $name $version) | quote }}
{{- with .image.pullPolicy | default .global.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}

{{/* Items of a container's env, from a map or a list. */}}
{{- define "rubus.environment" -}}
{{- range $name, $value := . }}
{{- if not (kindIs "invalid" $value) }}
{{- $variable := kindIs "map" $value | ternary $value (dict "value" $value) | deepCopy }}
{{- if kindIs "string" $name }}{{ $_ := set $variable "name" $name }}{{ end }}
{{- if hasKey $variable "value" }}{{ $_ := set $variable "value" (include "rubus.text" $variable.value) }}{{ end }}
- {{ toJson $variable }}
{{- end }}
{{- end }}
{{- end }}

{{/* Container resources without the empty keys that validation adds. */}}
{{- define "rubus.resources" -}}
{{- $given := dict -}}
{{- range $key, $value := . }}{{ if $value }}{{ $_ := set $given $key $value }}{{ end }}{{ end -}}
{{- toJson $given -}}
{{- end }}

{{/* Lists of files to mount are YAML lists of volumes, each with a mountPath. */}}
{{- define "rubus.caMount" -}}
{{- if include "rubus.caFile" . }}
{{- with .Values.tlsCA }}
- name: tls-ca
  mountPath: {{ .dir | quote }}
  {{- if .configMapName }}
  configMap: {name: {{ .configMapName | quote }}}
  {{- else }}
  secret: {secretName: {{ .secretName | quote }}}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rubus.volumesOf" -}}
{{- range fromYamlArray . }}
- {{ omit . "mountPath" | toJson }}
{{- end }}
{{- end }}

{{- define "rubus.mountsOf" -}}
{{- range fromYamlArray . }}
- {{ pick . "name" "mountPath" | toJson }}
{{- end }}
{{- end }}

{{/* Mounts an emptyDir unless a volume covers the directory: {pod, container, name, path}. */}}
{{- define "rubus.makeWritable" -}}
{{- $isNeeded := and (regexMatch "^/." .path) (not (regexMatch "^/(dev|proc)(/|$)" .path)) -}}
{{- range .container.volumeMounts -}}
  {{- if hasPrefix (print (clean .mountPath) "/") (print $.path "/") }}{{ $isNeeded = false }}{{ end -}}
{{- end -}}
{{- if $isNeeded -}}
  {{- include "rubus.addNamed" (list .container "volumeMounts" (list (dict "name" .name "mountPath" .path))) -}}
  {{- include "rubus.addNamed" (list .pod.spec "volumes" (list (dict "name" .name "emptyDir" dict))) -}}
{{- end -}}
{{- end }}

{{/* Withdraws the defaults that would stop what the values added: {ctx, pod, container: the chart's}. */}}
{{- define "rubus.finishPod" -}}
{{- $spec := .pod.spec -}}
{{- $security := $spec.securityContext | default dict -}}
{{- $containers := concat $spec.containers ($spec.initContainers | default list) -}}
{{- range $containers -}}
  {{- if and (ne .name $.container.name) (not .securityContext) (eq (toJson $security.runAsUser) "65532") -}}
    {{- /* An added container keeps the user of its image. */ -}}
    {{- $identity := pick $security "runAsNonRoot" "runAsUser" "runAsGroup" -}}
    {{- range keys $identity }}{{ $_ := unset $security . }}{{ end -}}
    {{- $_ := set $.container "securityContext" (mergeOverwrite $identity ($.container.securityContext | default dict)) -}}
  {{- end -}}
{{- end -}}
{{- range append $containers $spec -}}
  {{- if eq (toJson (.securityContext).runAsUser) "0" }}{{ $_ := set .securityContext "runAsNonRoot" false }}{{ end -}}
  {{- if (.securityContext).privileged }}{{ $_ := unset .securityContext "allowPrivilegeEscalation" }}{{ end -}}
{{- end -}}
{{- if not (or $spec.serviceAccountName (rest $containers) (hasKey $spec "automountServiceAccountToken")) -}}
  {{- $_ := set $spec "automountServiceAccountToken" false -}}
{{- end -}}
{{- /* A new chart version alone replaces no pod. */ -}}
{{- range $key, $value := include "rubus.versionLabels" .ctx | fromYaml -}}
  {{- if eq (get $.pod.metadata.labels $key | toString) $value }}{{ $_ := unset $.pod.metadata.labels $key }}{{ end -}}
{{- end -}}
{{- end }}
