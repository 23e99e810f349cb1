{{/* The server container. rubus.server has the upstream layout, which merges and patches refer to;
     rubus.finishServer adapts the result to Rubus. */}}

{{- define "rubus.server" -}}
name: nats
{{ include "rubus.image" (dict "image" .Values.container.image "global" .Values.global "tag" .Chart.AppVersion) }}
args: [--config, /etc/nats-config/nats.conf]
env:
- name: POD_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: SERVER_NAME
  value: {{ printf "%s$(POD_NAME)" .Values.config.serverNamePrefix | quote }}
{{- include "rubus.environment" .Values.container.env }}
ports:
{{- range include "rubus.ports" . | fromYamlArray }}
{{- if or (ne .name "cluster") $.Values.config.cluster.enabled }}
- {{ merge (dict "name" .name "containerPort" .port) (get $.Values.container.ports .name) (dict "protocol" "TCP") | toJson }}
{{- end }}
{{- end }}
{{- if .Values.config.monitor.enabled }}
{{- include "rubus.probes" . }}
{{- end }}
lifecycle:
  preStop: {{ include "rubus.lameDuck" . }}
{{ include "rubus.containerSecurity" . }}
resources: {{ include "rubus.resources" .Values.container.resources }}
volumeMounts:
- {name: config, mountPath: /etc/nats-config}
- {name: pid, mountPath: /var/run/nats}
{{- if include "rubus.hasVolumes" . }}
{{- with .Values.config.jetstream.fileStore }}
- {name: {{ .pvc.name | quote }}, mountPath: {{ .dir | default "/data" | quote }}}
{{- end }}
{{- end }}
{{- if include "rubus.resolverClaim" . }}
- {name: {{ .Values.config.resolver.pvc.name | quote }}, mountPath: {{ .Values.config.resolver.dir | quote }}}
{{- end }}
{{- include "rubus.mountsOf" (include "rubus.certificates" .) }}
{{- end }}

{{/* Tells clients to move. The server ignores the SIGTERM that follows. */}}
{{- define "rubus.lameDuck" -}}
{"exec": {"command": ["nats-server", {{ print "--signal=ldm=" (.rubus.config.pid_file | default "1") | quote }}]}}
{{- end }}

{{- define "rubus.certificates" -}}
{{- include "rubus.caMount" . }}
{{- with .Values.config.mqtt }}
{{- if and .enabled .files.secretName }}
- {name: mqtt-files, mountPath: {{ .files.dir | quote }}, secret: {secretName: {{ .files.secretName | quote }}}}
{{- end }}
{{- end }}
{{- range $port := include "rubus.ports" . | fromYamlArray }}
{{- with (get $.Values.config $port.name).tls }}
{{- if and .enabled .secretName }}
- {name: {{ $port.name }}-tls, mountPath: {{ .dir | quote }}, secret: {secretName: {{ .secretName | quote }}}}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The startup probe waits for recovery and catch-up, which paces rollouts. A problem with one stream
     fails no probe. During a storage outage the pod stays alive and ready, so that core clients keep
     the Service; a dead mount fails liveness. */}}
{{- define "rubus.probes" }}
{{- range list (dict "kind" "startup" "check" "js-caught-up-only" "period" 1 "timeout" 5 "failures" 3600)
      (dict "kind" "readiness" "check" "js-enabled-only" "period" 5 "timeout" 5 "failures" 2)
      (dict "kind" "liveness" "check" "js-server-only" "period" 10 "timeout" 10 "failures" 6) }}
{{ .kind }}Probe:
  {{- if $.Values.config.monitor.enabled }}
  httpGet:
    port: monitor
    path: /healthz?{{ .check }}=true
    {{- if $.Values.config.monitor.tls.enabled }}
    scheme: HTTPS
    {{- end }}
  {{- else }}
  tcpSocket: {port: nats}
  {{- end }}
  initialDelaySeconds: 0
  periodSeconds: {{ .period }}
  timeoutSeconds: {{ .timeout }}
  successThreshold: 1
  failureThreshold: {{ .failures }}
{{- end }}
{{- end }}

{{/* This and the following take {ctx, pod, container}. */}}
{{- define "rubus.finishServer" -}}
{{- $ctx := .ctx -}}
{{- $config := $ctx.rubus.config -}}
{{- include "rubus.finishImage" . -}}
{{- include "rubus.finishProbes" . -}}
{{- include "rubus.finishResources" . -}}
{{- $ports := dict -}}
{{- if include "rubus.isCluster" $ctx }}{{ $_ := set $ports "cluster" $ctx.Values.config.cluster.port }}{{ end -}}
{{- if $ctx.Values.promExporter.enabled }}{{ $_ := set $ports "prom-metrics" $ctx.Values.promExporter.port }}{{ end -}}
{{- range $name, $port := $ports -}}
  {{- include "rubus.addNamed" (list $.container "ports" (list (dict "name" $name "containerPort" $port "protocol" "TCP"))) -}}
{{- end -}}
{{- $env := slice (include "rubus.server" $ctx | fromYaml).env 0 2 -}}
{{- if $ctx.rubus.hasSystemUser -}}
  {{- $password := include "rubus.systemPassword" $ctx | fromYaml -}}
  {{- $env = append $env $password -}}
  {{- if $ctx.Values.systemUser.existingSecret -}}
    {{- /* The server parses variables, so an arbitrary password needs quotes. */ -}}
    {{- $_ := set $password "name" "SYS_PASSWORD_TEXT" -}}
    {{- $env = append $env (dict "name" "SYS_PASSWORD" "value" "'$(SYS_PASSWORD_TEXT)'") -}}
  {{- end -}}
{{- end -}}
{{- include "rubus.addNamed" (list .container "env" $env) -}}

{{- /* The root file system is read-only. */ -}}
{{- $store := and (kindIs "map" $config.jetstream) $config.jetstream.store_dir | default $config.store_dir -}}
{{- range $name, $path := dict "store" $store "tmp" "/tmp" "ports" $config.ports_file_dir
      "store-resolver" (and (kindIs "map" $config.resolver) $config.resolver.dir)
      "pid-file" (toString $config.pid_file | dir) "log" ($config.log_file | default $config.logfile | toString | dir) -}}
  {{- include "rubus.makeWritable" (dict "pod" $.pod "container" $.container "name" (print "rubus-" $name) "path" (toString $path)) -}}
{{- end -}}
{{- end }}

{{/* nats-server cannot read this configuration, so its images, mirrored or not, select Rubus. */}}
{{- define "rubus.finishImage" -}}
{{- $container := .container -}}
{{- $given := toString $container.image -}}
{{- $values := .ctx.Values.container.image -}}
{{- $own := printf "%s:%s" (index .ctx.Chart.Annotations "rubus/image") .ctx.Chart.AppVersion -}}
{{- $isDefault := and (eq $values.repository "nats" "") (not $values.fullImageName)
      (eq $given (include "rubus.server" .ctx | fromYaml).image) -}}
{{- $hasOwnTag := regexMatch `:v?0\.\d` ($values.fullImageName | default (print ":" $values.tag)) -}}
{{- $isUpstream := and (regexMatch `nats|:v?2\.\d|alpine` (base $given)) (not (or $hasOwnTag (contains "rubus" $given))) -}}
{{- if or $isDefault $isUpstream -}}
  {{- $_ := set $container "image" $own -}}
  {{- if ne $given (print "nats:" .ctx.Chart.AppVersion) -}}
    {{- include "rubus.notice" (list .ctx (printf "container.image: %s names nats-server, so the chart uses %s. For a mirror, set container.image.repository to a name that contains \"rubus\"." $given $own)) -}}
  {{- end -}}
  {{- if and (hasPrefix "localhost/" $own) (eq (toString $container.imagePullPolicy) "Always") -}}
    {{- $_ := unset $container "imagePullPolicy" -}}
    {{- include "rubus.notice" (list .ctx "pullPolicy Always: not applied to the server, whose image is imported into the nodes.") -}}
  {{- end -}}
  {{- include "rubus.finishCommands" . -}}
{{- end -}}
{{- end }}

{{/* The Rubus image holds no program but the server. */}}
{{- define "rubus.finishCommands" -}}
{{- with .container -}}
{{- if and .args (not .command) (eq (first .args | toString) "nats-server") }}{{ $_ := set . "args" (rest .args) }}{{ end -}}
{{- range $field, $action := dict "command" . "startupProbe" (.startupProbe).exec "readinessProbe" (.readinessProbe).exec
      "livenessProbe" (.livenessProbe).exec "postStart" ((.lifecycle).postStart).exec "preStop" ((.lifecycle).preStop).exec -}}
  {{- with ($action).command -}}
    {{- if eq (base (first .)) "nats-server" "rubus" -}}
      {{- $_ := set $action "command" (prepend (rest .) (base (first .))) -}}
    {{- else if eq $field "preStop" -}}
      {{- $_ := set $.container.lifecycle "preStop" (include "rubus.lameDuck" $.ctx | fromJson) -}}
      {{- include "rubus.notice" (list $.ctx (printf "container: the Rubus image has no %s, so preStop only starts lame duck mode." (first .))) -}}
    {{- else -}}
      {{- fail (printf "container: %s runs %s, which the Rubus image does not have; use an init container or an httpGet probe" $field (first .)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "rubus.finishProbes" -}}
{{- range $kind, $default := include "rubus.probes" .ctx | fromYaml -}}
  {{- if not (or $.ctx.Values.config.monitor.enabled (hasKey $.container $kind)) -}}
    {{- $_ := set $.container $kind $default -}}
  {{- end -}}
  {{- with get $.container $kind -}}
    {{- /* The API server drops a zero, which would show as drift. */ -}}
    {{- if not .initialDelaySeconds }}{{ $_ := unset . "initialDelaySeconds" }}{{ end -}}
    {{- /* A failure threshold alone was chosen for the upstream period. */ -}}
    {{- $hasPeriod := or (ne (int .periodSeconds) (int $default.periodSeconds))
          (get $.ctx.Values.container.merge $kind | default dict).periodSeconds -}}
    {{- if and (ne (int .failureThreshold) (int $default.failureThreshold)) (not $hasPeriod) -}}
      {{- $_ := set . "periodSeconds" (eq $kind "livenessProbe" | ternary 30 10) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Memory streams can use a little over half of the limit (docs/sizing.md). */}}
{{- define "rubus.finishResources" -}}
{{- $config := .ctx.rubus.config -}}
{{- $sizes := pick (kindIs "map" $config.jetstream | ternary $config.jetstream dict) "max_memory_store" "max_mem_store" "max_mem" -}}
{{- $isKnown := and (or $sizes (not $config.jetstream)) (not (hasKey $config "~$include")) -}}
{{- $store := 0 -}}
{{- range $sizes -}}
  {{- $store = max $store (include "rubus.bytes" .) -}}
  {{- $isKnown = and $isKnown (include "rubus.bytes" .) -}}
{{- end -}}
{{- if not .container.resources -}}
  {{- $_ := set .container "resources" (dict "requests" (dict "cpu" "50m" "memory" "64Mi")) -}}
  {{- if $isKnown -}}
    {{- $mebibytes := add (empty $config.jetstream | ternary 256 512) (div (mul $store 2) 1048576) -}}
    {{- $_ := set .container.resources "limits" (dict "memory" (printf "%dMi" $mebibytes)) -}}
  {{- end -}}
{{- end -}}
{{- with (.container.resources.limits).memory -}}
  {{- if lt (include "rubus.bytes" . | int64) (mul $store 2) -}}
    {{- include "rubus.notice" (list $.ctx (printf "max_memory_store is %dMi, but memory streams can use only about half of the container's memory limit of %v." (div $store 1048576) .)) -}}
  {{- end -}}
{{- end -}}
{{- end }}
