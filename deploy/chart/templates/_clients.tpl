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
      {{- $login := include "rubus.unrestrictedLogin" (dict "ctx" $.ctx "block" $block)
            | fromJson -}}
      {{- if and (not $login) (or $accounts (omit $block "timeout")) -}}
        {{- fail (printf (print "%s.accounts.%s: the %s needs a login, and the values have no "
              "unrestricted user with a plain password. A hash is not plain, nor is a variable "
              "whose Secret holds quotes, escapes or white space. %s")
              $.path $name $.task $.advice) -}}
      {{- end -}}
      {{- $_ := set $logins $name $login -}}
    {{- end -}}
  {{- end -}}
{{- else if not $logins -}}
  {{- fail (print .path ".accounts: the chart cannot see the users, so list every account that has streams, with a login. " .advice) -}}
{{- end -}}
{{- toJson $logins -}}
{{- end }}

{{/* The first login without permissions or a hashed password in an account or authorization block:
     {ctx, block}. */}}
{{- define "rubus.unrestrictedLogin" -}}
{{- $login := dict -}}
{{- $config := .ctx.rubus.config -}}
{{- range $user := append (kindIs "slice" .block.users | ternary .block.users list) .block -}}
  {{- if and (not $login) (kindIs "map" .) (not (or .permissions .allowed_connection_types
        $.block.default_permissions)) -}}
    {{- $variables := dict -}}
    {{- range list $config $config.accounts $.block $user -}}
      {{- range $key, $value := . -}}
        {{- if kindIs "string" $value }}{{ $_ := set $variables $key $value }}{{ end -}}
      {{- end -}}
    {{- end -}}
    {{- $fields := empty .token | ternary (dict "NATS_USER" (coalesce .user .username)
          "NATS_PASSWORD" (coalesce .password .pass)) (dict "NATS_TOKEN" .token) -}}
    {{- range $name, $value := $fields -}}
      {{- $_ := set $fields $name (include "rubus.loginText"
            (dict "ctx" $.ctx "value" $value "variables" $variables)) -}}
    {{- end -}}
    {{- if not (has "" (values $fields)) }}{{ $login = $fields }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- toJson $login -}}
{{- end }}

{{/* What a client must send for a value of the configuration: {ctx, value, variables}. It is a
     text, << $NAME >> for the environment, or nothing. The server parses variables, and a client
     does not. */}}
{{- define "rubus.loginText" -}}
{{- $text := include "rubus.text" .value -}}
{{- $source := regexMatch "^<<.*>>$" $text | ternary ($text | trimPrefix "<<" | trimSuffix ">>"
      | trim) "" -}}
{{- $name := regexFind `^\$[\w-]+$` $source | trimPrefix "$" -}}
{{- if and $name (hasKey .variables $name) -}}
  {{- $text = include "rubus.loginText" (dict "ctx" .ctx "value" (get .variables $name) "variables"
        (omit .variables $name)) -}}
{{- else if $source -}}
  {{- $variable := dict "value" $source -}}
  {{- if $name -}}
    {{- $variable = include "rubus.serverVariable" (dict "ctx" .ctx "name" $name) | fromJson -}}
  {{- else -}}
    {{- $text = $source -}}
  {{- end -}}
  {{- $given := $variable.value | default "" -}}
  {{- if not (regexMatch `^["']|^\$[^(]|[\s\\;,]` $given) -}}
  {{- else if $variable.isStored -}}
    {{- /* A copy would put the secret into the release, and miss its rotation. */ -}}
    {{- $text = "" -}}
  {{- else if regexMatch `^["']\$\(\w+\)["']$` $given -}}
    {{- $text = printf "<< $%s >>" (regexFind `\w+` $given) -}}
  {{- else -}}
    {{- $text = regexMatch `^('[^']*'|"[^"\\]*")$` $given | and (not (regexMatch `\$[($]` $given))
          | ternary (substr 1 (sub (len $given) 1 | int) $given) "" -}}
  {{- end -}}
{{- end -}}
{{- if not (regexMatch `\$2[abxy]\$` $text) }}{{ $text }}{{ end -}}
{{- end }}

{{/* A readable variable of the server's environment, as {value, isStored}: {ctx, name}. */}}
{{- define "rubus.serverVariable" -}}
{{- $found := dict -}}
{{- $references := list -}}
{{- range .ctx.rubus.server.envFrom -}}
  {{- if hasPrefix (.prefix | default "") $.name -}}
    {{- $key := dict "key" (trimPrefix (.prefix | default "") $.name) -}}
    {{- with .secretRef -}}
      {{- $references = append $references (merge (dict "kind" "Secret") $key .) -}}
    {{- end -}}
    {{- with .configMapRef -}}
      {{- $references = append $references (merge (dict "kind" "ConfigMap") $key .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range .ctx.rubus.server.env -}}
  {{- if eq .name $.name -}}
    {{- $found = dict "value" (include "rubus.text" .value) -}}
    {{- $references = list -}}
    {{- with (.valueFrom).secretKeyRef -}}
      {{- $references = list (merge (dict "kind" "Secret") .) -}}
    {{- end -}}
    {{- with (.valueFrom).configMapKeyRef -}}
      {{- $references = list (merge (dict "kind" "ConfigMap") .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $reference := $references -}}
  {{- with lookup "v1" .kind (include "rubus.namespace" $.ctx) (toString .name)
        | dig "data" (toString .key) "" -}}
    {{- $found = dict "value" (eq $reference.kind "Secret" | ternary (b64dec .) .)
          "isStored" true -}}
  {{- end -}}
{{- end -}}
{{- toJson $found -}}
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
