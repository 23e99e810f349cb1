{{/* The user `sys` of the system account. Adding it must not change which other clients may connect. */}}

{{/* Sets .rubus.hasSystemUser, and .rubus.isOpen if the values define no authentication. */}}
{{- define "rubus.addSystemUser" -}}
{{- $config := .rubus.config -}}
{{- $isOpen := false -}}
{{- $hasSystemUser := false -}}
{{- if not (include "rubus.hasOpaqueUsers" .) -}}
  {{- $users := pick $config "accounts" "authorization" | toRawJson -}}
  {{- $login := $config.authorization | default dict | toJson | lower | fromJson -}}
  {{- $isSingle := pick $login "token" "user" "username" "pass" "password" | values | compact -}}
  {{- /* The server refuses a listener's own user or token beside any other user. */ -}}
  {{- $listeners := pick $config "websocket" "ws" "mqtt" | toJson -}}
  {{- $isSingle = or $isSingle (regexMatch `(?i)("(token|user|username)|\$include)":|"auth\w+ation":"|"verify_and_map":true` $listeners) -}}
  {{- $isOpen = not (or $isSingle $config.no_auth_user (regexMatch `(?i)"users":("|\[[^\]])` $users)) -}}
  {{- /* An empty block has no other purpose than to refuse anonymous clients. */ -}}
  {{- $isLocked := and $isOpen (eq (toJson $config.authorization) "{}") -}}
  {{- $isOpen = and $isOpen (not $isLocked) -}}
  {{- $system := get ($config.accounts | default dict) "$SYS" | default dict -}}
  {{- $sys := dict "user" "sys" "password" "<< $SYS_PASSWORD >>" -}}
  {{- $isManaged := pick $config "system_account" "system" "no_system_account" "no_system" "no_sys_acc" | values | compact -}}
  {{- $isVariableTaken := and (contains "$SYS_PASSWORD" $users) (contains "envFrom" (include "rubus.podValues" .)) -}}
  {{- if or (not .Values.systemUser.enabled) $isSingle $isManaged $login.auth_callout $login.auth_hook $isVariableTaken -}}
  {{- else if $system.users -}}
    {{- $hasSystemUser = contains (toJson $sys) (toJson $system.users) -}}
  {{- else if not (or (regexMatch `"user(name)?":"sys"` $users) (and $isOpen (omit $login "timeout" "users" | values | compact))) -}}
    {{- $hasSystemUser = true -}}
    {{- $_ := set $config "accounts" (set ($config.accounts | default dict) "$SYS" (set $system "users" (list $sys))) -}}
    {{- if $isOpen -}}
      {{- $_ := set $config "authorization" (set $login "users" (list (dict "user" "anybody" "password" "anybody"))) -}}
      {{- $_ := set $config "no_auth_user" "anybody" -}}
      {{- if not (hasKey $config "ignore_unknown_credentials") -}}
        {{- $_ := set $config "ignore_unknown_credentials" true -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
  {{- if and $isLocked (or $hasSystemUser $system.users) -}}
    {{- include "rubus.notice" (list . "config.merge.authorization: is empty, so only system users can connect. Remove it to admit every client.") -}}
  {{- else if $isLocked -}}
    {{- $isOpen = true -}}
    {{- include "rubus.notice" (list . "config.merge.authorization: has no effect, because these values define no user. Every client can connect.") -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.systemUser.existingSecret (not $hasSystemUser) -}}
  {{- include "rubus.notice" (list . "systemUser.existingSecret: has no effect, because these values leave no place for the user sys.") -}}
{{- end -}}
{{- $_ := set .rubus "hasSystemUser" $hasSystemUser -}}
{{- $_ := set .rubus "isOpen" $isOpen -}}
{{- end }}

{{/* Not empty if includes, variables, flags, certificates or JWTs may define users that the chart cannot see. */}}
{{- define "rubus.hasOpaqueUsers" -}}
{{- $config := .rubus.config -}}
{{- include "rubus.hasOperator" . -}}
{{- range $key, $value := $config -}}
  {{- if hasSuffix "$include" $key }}true{{ end -}}
  {{- if and (ne $key (lower $key)) (regexMatch "(?i)^(accounts|authorization|no_auth_user|(no_)?system_account)$" $key) }}true{{ end -}}
{{- end -}}
{{- $blocks := list $config.authorization $config.accounts -}}
{{- if kindIs "map" $config.accounts }}{{ $blocks = concat $blocks (values $config.accounts) }}{{ end -}}
{{- range compact $blocks -}}
  {{- if or (not (kindIs "map" .)) (contains "$include" (toJson .)) }}true{{ end -}}
{{- end -}}
{{- if contains `"verify_and_map":true` (toJson $config.tls) }}true{{ end -}}
{{- if regexMatch `"--?(user|pass|auth)["=]` (include "rubus.podValues" .) }}true{{ end -}}
{{- end }}

{{- define "rubus.hasOperator" -}}
{{- range keys .rubus.config -}}
  {{- if regexMatch "(?i)^((root_)?operators?|roots?|trusted(_keys)?)$" . }}true{{ end -}}
{{- end -}}
{{- end }}

{{/* The values that shape the server pod, as JSON. */}}
{{- define "rubus.podValues" -}}
{{ pick .Values "container" "podTemplate" "statefulSet" | toJson }}
{{- end }}

{{/* The environment variable that holds the password. */}}
{{- define "rubus.systemPassword" -}}
name: SYS_PASSWORD
valueFrom:
  secretKeyRef:
    {{- if .Values.systemUser.existingSecret }}
    name: {{ .Values.systemUser.existingSecret | quote }}
    key: {{ .Values.systemUser.key | default "password" | quote }}
    {{- else }}
    name: {{ include "rubus.fullname" . }}-system
    key: password
    {{- end }}
{{- end }}
