{{/* The server configuration as a map, in .rubus.config. _config-files.tpl writes it out. */}}

{{- define "rubus.prepareConfig" -}}
{{- $config := include "rubus.customize" (list (include "rubus.directives" .) .Values.config "config") | fromJson -}}
{{- $_ := set .rubus "configMap" (include "rubus.object" (dict "ctx" . "kind" "v1/ConfigMap"
      "path" "configMap" "body" (dict "data" (dict "nats.conf" "rubus/placeholder"))) | fromYaml) -}}
{{- $files := .rubus.configMap.data | default dict -}}
{{- if not (has (get $files "nats.conf") (list "" "rubus/placeholder")) -}}
  {{- /* A complete file of the user's own replaces everything but the work of the sidecars. */ -}}
  {{- $_ := set $files "custom-nats.conf" (include "rubus.renamePods" (list . (get $files "nats.conf"))) -}}
  {{- $_ := set $files "nats.conf" "rubus/placeholder" -}}
  {{- $config = set (pick $config "reload_on_change" "prometheus" "pid_file") "~$include" "custom-nats.conf" -}}
{{- end -}}
{{- $_ := set .rubus "config" (include "rubus.renamePods" (list . (toJson $config)) | fromJson) -}}
{{- include "rubus.checkConfig" . -}}
{{- include "rubus.addSystemUser" . -}}
{{- include "rubus.splitConfig" . -}}
{{- end }}

{{/* Points URLs of this release's upstream pods at the pods that replace them: (list $ text). */}}
{{- define "rubus.renamePods" -}}
{{- $ctx := first . -}}
{{- $pattern := printf `(//|@)%s(-\d+\.%s(:|\.%s[.:]))` (regexQuoteMeta $ctx.Values.statefulSet.name)
      $ctx.Values.headlessService.name (include "rubus.namespace" $ctx) -}}
{{- regexReplaceAll $pattern (last .) (printf "${1}%s${2}" (include "rubus.set" $ctx)) -}}
{{- end }}

{{- define "rubus.directives" -}}
server_name: << $SERVER_NAME >>
pid_file: /var/run/nats/nats.pid
reload_on_change: true
# Long enough for the servers of another set to be ready before the first client has to move.
lame_duck_grace_period: 20s
lame_duck_duration: 40s
{{- with .Values.config }}
{{ include "rubus.listener" (list $ "nats") }}
{{- if .monitor.enabled }}
{{ .monitor.tls.enabled | ternary "https_port" "http_port" }}: {{ .monitor.port }}
{{- end }}
{{- if .leafnodes.enabled }}
{{- $block := print "no_advertise: true\n" (include "rubus.listener" (list $ "leafnodes")) }}
leafnodes: {{ include "rubus.customize" (list $block .leafnodes "config.leafnodes") }}
{{- end }}
{{- if .websocket.enabled }}
{{- $block := print (.websocket.tls.enabled | ternary "" "no_tls: true\n") (include "rubus.listener" (list $ "websocket")) }}
{{- if $.Values.console.enabled }}
{{- $hosts := list }}
{{- range concat $.Values.console.hosts (.websocket.ingress.enabled | default false | ternary .websocket.ingress.hosts list) }}
{{- if contains "*" (toString .) }}
{{- include "rubus.notice" (list $ (printf "The console does not open under the wildcard host %s. List each of its names in console.hosts." .)) }}
{{- else if . }}
{{- $hosts = append $hosts . }}
{{- end }}
{{- end }}
{{- $block = print $block "\nconsole: true\n" (empty $hosts | ternary "" (print "console_hosts: " (toJson (uniq $hosts)))) }}
{{- end }}
websocket: {{ include "rubus.customize" (list $block .websocket "config.websocket") }}
{{- end }}
{{- if .mqtt.enabled }}
mqtt: {{ include "rubus.customize" (list (include "rubus.mqttBlock" $) .mqtt "config.mqtt") }}
{{- else if .mqtts.enabled }}
{{- fail "config.mqtts.enabled: is a second MQTT port, so it needs config.mqtt.enabled" }}
{{- end }}
{{- if .resolver.enabled }}
resolver: {{ include "rubus.customize" (list (dict "type" "full" "dir" .resolver.dir) .resolver "config.resolver") }}
{{- end }}
{{- if include "rubus.isCluster" $ }}
{{- $section := .cluster.enabled | ternary .cluster dict }}
cluster: {{ include "rubus.customize" (list (include "rubus.clusterBlock" $) $section "config.cluster") }}
{{- end }}
{{- if .jetstream.enabled }}
jetstream: {{ include "rubus.customize" (list (include "rubus.jetstreamBlock" $) .jetstream "config.jetstream") }}
{{- end }}
{{- end }}
{{- if .Values.promExporter.enabled }}
prometheus:
  port: {{ .Values.promExporter.port }}
{{- end }}
{{- end }}

{{/* The port and tls block of config.NAME: (list $ name). */}}
{{- define "rubus.listener" -}}
{{- $listener := get (first .).Values.config (last .) -}}
port: {{ $listener.port }}
{{- with $listener.tls }}
{{- if .enabled }}
  {{- $block := dict }}
  {{- if .secretName }}
    {{- $_ := set $block "cert_file" (print .dir "/" (.cert | default "tls.crt") | clean) }}
    {{- $_ := set $block "key_file" (print .dir "/" (.key | default "tls.key") | clean) }}
  {{- end }}
  {{- with include "rubus.caFile" (first $) }}{{ $_ := set $block "ca_file" . }}{{ end }}
tls: {{ include "rubus.customize" (list $block . (printf "config.%s.tls" (last $))) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rubus.mqttBlock" -}}
{{- $mqtt := .Values.config.mqtt -}}
{{ include "rubus.listener" (list . "mqtt") }}
{{- with $mqtt.files }}
{{- if ne (empty .secretName) (empty (or .passwordFile .aclFile)) }}
  {{- fail "config.mqtt.files: set secretName together with passwordFile, aclFile or both" }}
{{- end }}
{{- if .passwordFile }}
password_file: {{ print .dir "/" .passwordFile | clean | quote }}
{{- end }}
{{- if .aclFile }}
acl_file: {{ print .dir "/" .aclFile | clean | quote }}
{{- end }}
{{- end }}
{{- if kindIs "bool" $mqtt.allowAnonymous }}
allow_anonymous: {{ $mqtt.allowAnonymous }}
{{- end }}
{{- range $value, $directive := dict "abandonedSessionExpiry" "abandoned_session_expiry" "sysInterval" "sys_interval" }}
{{- with get $mqtt $value }}
{{- if not (regexMatch `^(0|(\d+[hms])+)$` .) }}
  {{- fail (printf "config.mqtt.%s: must be a duration in h, m or s, such as 336h" $value) }}
{{- end }}
{{ $directive }}: {{ quote . }}
{{- end }}
{{- end }}
{{- with .Values.config.mqtts }}
{{- if and .enabled .tls.enabled (not (or .tls.secretName .tls.merge .tls.patch)) }}
  {{- fail "config.mqtts.tls.secretName: required with TLS; name the Secret that holds the certificate" }}
{{- else if .enabled }}
listeners: [{{ include "rubus.customize" (list (include "rubus.listener" (list $ "mqtts")) . "config.mqtts") }}]
{{- end }}
{{- end }}
{{- end }}

{{- define "rubus.caFile" -}}
{{- with .Values.tlsCA -}}
{{- if and .enabled (or .secretName .configMapName) }}{{ print .dir "/" (.key | default "ca.crt") | clean }}{{ end -}}
{{- end -}}
{{- end }}

{{- define "rubus.clusterBlock" -}}
{{- $cluster := .Values.config.cluster -}}
{{- $replicas := include "rubus.replicas" . | int -}}
{{- $start := $cluster.tls.enabled | ternary "tls://" "nats://" -}}
{{- $service := .Values.headlessService.name -}}
name: {{ .Values.statefulSet.name | quote }}
no_advertise: {{ $cluster.noAdvertise }}
{{ include "rubus.listener" (list . "cluster") }}
{{- with $cluster.routeURLs }}
{{- if .useFQDN }}
  {{- $service = join "." (list $service (include "rubus.namespace" $) "svc" .k8sClusterDomain | compact) }}
{{- end }}
{{- if ne (empty .user) (empty .password) }}
  {{- fail "config.cluster.routeURLs: set both user and password, or neither" }}
{{- else if .user }}
  {{- /* urlquery writes a space as "+", which is a literal plus sign in this part of a URL. */}}
  {{- $start = print $start (urlquery .user) ":" (urlquery .password) "@" | replace "+" "%20" }}
authorization: {{ pick . "user" "password" | toJson }}
{{- end }}
{{- end }}
routes:
{{- range until $replicas }}
- {{ printf "%s%s-%d.%s:%d" $start (include "rubus.set" $) . $service $cluster.port | quote }}
{{- end }}
{{- if not $cluster.tls.enabled }}
# Finds the pods of the set that this one replaces. Route certificates rarely cover this name.
- {{ printf "%s%s:%d" $start $service $cluster.port | quote }}
{{- end }}
{{- if or .Values.config.jetstream.enabled .Values.config.merge.jetstream }}
jetstream_peers: {{ $replicas | min 16 | max 1 }}
{{- end }}
{{- end }}

{{- define "rubus.jetstreamBlock" -}}
{{- with .Values.config.jetstream.fileStore }}
store_dir: {{ .dir | default "/data" | quote }}
{{- if not .enabled }}
max_file_store: 0
{{- else if .maxSize }}
max_file_store: {{ include "rubus.bytes" .maxSize | default (printf "<< %s >>" .maxSize) }}
{{- else if .pvc.enabled }}
{{- $size := (include "rubus.claimTemplate" $ | fromJson).spec.resources.requests.storage }}
max_file_store: {{ div (mul (include "rubus.bytes" $size) 3) 4 }}
{{- end }}
{{- end }}
{{- with .Values.config.jetstream.policies }}
policies: {{ toJson . }}
{{- end }}
{{- with .Values.config.jetstream.memoryStore }}
{{- if not .enabled }}
max_memory_store: 0
{{- else if .maxSize }}
max_memory_store: {{ include "rubus.bytes" .maxSize | default (printf "<< %s >>" .maxSize) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Refuses configurations with which the server would not start. */}}
{{- define "rubus.checkConfig" -}}
{{- $config := .rubus.config -}}
{{- $pattern := printf `(?i)^\.(%s)$` (join "|" .rubus.directives.unsupported) -}}
{{- include "rubus.checkSupported" (dict "pattern" $pattern "path" "" "value" $config) -}}
{{- include "rubus.checkNulls" (dict "path" "" "value" $config "hasUsers" (regexMatch `(?i)"users":\[?[{"]|(\$include|"accounts)":"` (toJson (pick $config "accounts" "authorization")) | and (not $config.no_auth_user))) -}}
{{- range $name, $block := set (pick $config "cluster" "leafnodes" "websocket" "mqtt") "nats" $config -}}
  {{- /* Behind a proxy that terminates TLS, the client port needs no certificate. */ -}}
  {{- $isProxied := and (eq $name "nats") $config.allow_non_tls
        (not $.Values.config.nats.tls.enabled) -}}
  {{- if and (not $isProxied) (kindIs "map" $block) (kindIs "map" $block.tls)
        (not (regexMatch `"cert|\$include` (toJson $block.tls))) -}}
    {{- fail (printf "config.%s.tls.secretName: required with TLS; name the Secret that holds the certificate" $name) -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.config.mqtt.enabled $config.mqtt (not $config.jetstream) (not (contains "$include" (toJson $config))) -}}
  {{- fail "config.mqtt.enabled: MQTT keeps its sessions in streams, so it needs config.jetstream.enabled" -}}
{{- end -}}
{{- if and $config.https_port (not $config.tls) (not (contains "$include" (toJson $config))) -}}
  {{- fail "config.monitor.tls.enabled: uses the client certificate, so it needs config.nats.tls" -}}
{{- end -}}
{{- $hasDefaultName := and (kindIs "map" $config.cluster)
      (eq (toString $config.cluster.name) .Values.statefulSet.name) -}}
{{- if and $config.leafnodes .Values.config.jetstream.enabled (not .Values.config.cluster.enabled)
      $hasDefaultName -}}
  {{- include "rubus.notice" (list . (print "This server is a cluster of one, named "
        (quote .Values.statefulSet.name) ". Leaf connections to or from a cluster of the same name "
        "fail: set config.merge.cluster.name.")) -}}
{{- end -}}
{{- end }}

{{/* A null removes its key, which must not admit anybody: an unset Flux variable becomes one. */}}
{{- define "rubus.checkNulls" -}}
{{- $path := lower .path -}}
{{- $isMap := kindIs "map" .value -}}
{{- if or $isMap (kindIs "slice" .value) -}}
  {{- range $key, $value := .value -}}
    {{- $child := $isMap | ternary (print $.path "." $key) $.path -}}
    {{- if not (kindIs "invalid" $value) -}}
      {{- include "rubus.checkNulls" (dict "path" $child "value" $value "hasUsers" $.hasUsers) -}}
    {{- else if $isMap -}}
      {{- $set := toJson $.value | lower -}}
      {{- $opensUser := and (regexMatch `(?i)\.(users|authorization)\.pass(word)?$` $child) (regexMatch `"user(name)?":[^n]` (toJson (omit $.value "users") | lower)) -}}
      {{- $opensRule := regexMatch `(?i)(\.users\.(permissions?|\w*connection_types)|\.default_permissions?|\.exports\.accounts|\.tls\.verify(_and_map)?|\.(password|acl)_file|permissions?\.(pub|publish|sub|subscribe|import|export)(\.allow|\.deny)?)$` $child -}}
      {{- $opensPort := and (regexMatch `(?i)\.authorization\.(token|user|username|users|[^.]*\$include)$|^\.accounts\.[^.]+\.users$` $child)
            (not (regexMatch `("(token|user|username|users|nkey)|\$include)":([^n"\[]|"[^"]|\[[^\]])` $set))
            (or (not $.hasUsers) (regexMatch `^\.(cluster|leaf\w*)\.` $path)) -}}
      {{- if or $opensUser $opensRule $opensPort -}}
        {{- fail (printf "server directive %s: is null, which would grant access; give it a value or remove the key" (trimPrefix "." $child)) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{- define "rubus.checkSupported" -}}
{{- if and .value (regexMatch .pattern .path) -}}
  {{- fail (printf "server directive %s: Rubus does not support this feature; remove it from merge or patch" (trimPrefix "." .path)) -}}
{{- else if or (kindIs "map" .value) (kindIs "slice" .value) -}}
  {{- range $key, $value := .value -}}
    {{- $path := kindIs "string" $key | ternary (print $.path "." $key) $.path -}}
    {{- include "rubus.checkSupported" (dict "pattern" $.pattern "path" $path "value" $value) -}}
  {{- end -}}
{{- end -}}
{{- end }}
