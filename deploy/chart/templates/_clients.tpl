{{/* Containers that run a client command of Rubus for each account: the import and the backup. */}}

{{/* JSON that maps each account with JetStream to the environment of a login:
     {ctx, task, path, values, advice}. The values at that path have `accounts` and `url`. */}}
{{- define "rubus.accountLogins" -}}
{{- $config := .ctx.rubus.config -}}
{{- $logins := deepCopy .values.accounts -}}
{{- if and $config.tls (not $config.allow_non_tls) (not .values.url) -}}
  {{- fail (printf "%s.url: with TLS, the %s needs an address in the headless Service that the certificate covers. %s" .path .task .advice) -}}
{{- end -}}
{{- if not (include "rubus.hasOpaqueUsers" .ctx) -}}
  {{- $accounts := dict -}}
  {{- range $name, $account := $config.accounts -}}
    {{- if not (regexMatch `^(null|false|"disabled?")$` (toJson ($account).jetstream)) }}{{ $_ := set $accounts $name $account }}{{ end -}}
  {{- end -}}
  {{- range $name, $block := $accounts | default (dict "$G" ($config.authorization | default dict)) -}}
    {{- if not (hasKey $logins $name) -}}
      {{- $login := include "rubus.unrestrictedLogin" $block | fromJson -}}
      {{- if and (not $login) (or $accounts (omit $block "timeout")) -}}
        {{- fail (printf "%s.accounts.%s: the %s needs a login, and the values have no unrestricted user with a plain password. %s" $.path $name $.task $.advice) -}}
      {{- end -}}
      {{- $_ := set $logins $name $login -}}
    {{- end -}}
  {{- end -}}
{{- else if not $logins -}}
  {{- fail (print .path ".accounts: the chart cannot see the users, so list every account that has streams, with a login. " .advice) -}}
{{- end -}}
{{- toJson $logins -}}
{{- end }}

{{/* The first login without permissions or a hashed password in an account or authorization block. */}}
{{- define "rubus.unrestrictedLogin" -}}
{{- $login := dict -}}
{{- range append (kindIs "slice" .users | ternary .users list) . -}}
  {{- if and (not $login) (kindIs "map" .) (not (or .permissions .allowed_connection_types $.default_permissions)) -}}
    {{- $secret := include "rubus.text" (coalesce .token .password .pass) -}}
    {{- if and $secret (not (regexMatch `\$2[abxy]\$` $secret)) -}}
      {{- $login = empty .token | ternary (dict "NATS_USER" (coalesce .user .username) "NATS_PASSWORD" $secret) (dict "NATS_TOKEN" $secret) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- toJson $login -}}
{{- end }}

{{/* A container with the server's environment and those of its mounts that .volumes names:
     {ctx, task, name, url, args, moreArgs, index, login, secrets, volumes}.
     Literal credentials are moved to .secrets, the data of the Secret NAME-TASK. */}}
{{- define "rubus.clientContainer" -}}
{{- $ctx := .ctx -}}
{{- $container := pick $ctx.rubus.server "image" "imagePullPolicy" "envFrom" "resources" | deepCopy -}}
{{- /* The server's own NATS_USER and the like are not this account's login. */ -}}
{{- $env := list -}}
{{- $renamed := "^NATS_(USER|PASSWORD|TOKEN)$" -}}
{{- $references := dict -}}
{{- range $ctx.rubus.server.env -}}
  {{- $_ := set $references .name (regexReplaceAll $renamed .name "SERVER_${0}") -}}
  {{- $env = append $env (set (deepCopy .) "name" (get $references .name)) -}}
{{- end -}}
{{- range include "rubus.environment" .login | fromYamlArray -}}
  {{- if regexMatch `^<<\s*\$\w+\s*>>$` (toString .value) -}}
    {{- $variable := trimAll "<$> " .value -}}
    {{- $_ := set . "value" (printf "$(%s)" (get $references $variable | default $variable)) -}}
  {{- else if .value -}}
    {{- $key := printf "%d-%s" $.index .name -}}
    {{- $_ := set $.secrets $key (b64enc .value) -}}
    {{- $_ := set (unset . "value") "valueFrom" (dict "secretKeyRef" (dict "name" (print (include "rubus.fullname" $ctx) "-" $.task) "key" $key)) -}}
  {{- end -}}
  {{- $env = append $env . -}}
{{- end -}}
{{- $mounts := list -}}
{{- range $ctx.rubus.server.volumeMounts -}}
  {{- if has .name $.volumes }}{{ $mounts = append $mounts (set (deepCopy .) "readOnly" true) }}{{ end -}}
{{- end -}}
{{- $url := .url | default (printf "nats://%s:%d" $ctx.Values.headlessService.name $ctx.Values.config.nats.port) -}}
{{- $args := concat .args (list "--server" $url) -}}
{{- with and $ctx.rubus.config.tls .url (include "rubus.caFile" $ctx) }}{{ $args = concat $args (list "--tlsca" .) }}{{ end -}}
{{- merge $container (include "rubus.containerSecurity" . | fromYaml) (dict "name" .name
      "args" (concat $args .moreArgs | toStrings) "env" $env "volumeMounts" $mounts) | toJson -}}
{{- end }}
