{{/* Imports the streams of the upstream release that this one replaces: one Job per old volume.
     The servers stay unready, and so out of the Service, until the import has finished. */}}

{{/* Sets .rubus.importClaims to the old claims if this revision imports them. */}}
{{- define "rubus.prepareImport" -}}
{{- $live := .rubus.live -}}
{{- $choice := toJson .Values.config.jetstream.import.enabled -}}
{{- $name := print (include "rubus.fullname" .) "-import" -}}
{{- $state := (lookup "v1" "ConfigMap" (include "rubus.namespace" .) $name).data | default dict -}}
{{- $isDue := or (eq $choice "true") (and (eq $choice "null") (or $live.upstreamSet $state) (not $state.finished)) -}}
{{- $claims := list -}}
{{- if and $isDue .rubus.claim -}}
  {{- range until (($live.upstreamSet.spec).replicas | default (include "rubus.replicas" .) | int) -}}
    {{- $claim := printf "%s-%s-%d" $.Values.config.jetstream.fileStore.pvc.name $.Values.statefulSet.name . -}}
    {{- if or (not $live.connected) (hasKey $live.claims $claim) }}{{ $claims = append $claims $claim }}{{ end -}}
  {{- end -}}
  {{- with $state.claims }}{{ $claims = splitList " " . }}{{ end -}}
{{- end -}}
{{- $_ := set .rubus "importClaims" $claims -}}
{{- if $claims -}}
  {{- if and $live.upstreamSet (not $state) }}{{ include "rubus.checkImportTarget" . }}{{ end -}}
  {{- /* The kubelet cannot start this container until the key exists. */ -}}
  {{- $gate := include "rubus.scriptContainer" (dict "ctx" . "name" "wait-for-import" "script" (include "rubus.idleScript" .)) | fromYaml -}}
  {{- $_ := set $gate "env" (list (dict "name" "FINISHED" "valueFrom" (dict "configMapKeyRef" (dict "name" $name "key" "finished")))) -}}
  {{- include "rubus.addNamed" (list .rubus.statefulSet.spec.template.spec "containers" (list $gate)) -}}
  {{- include "rubus.notice" (list . (printf "Jobs import the file streams of nats-server once its pods have stopped. Clients can connect when they finish. Follow them with:\n  kubectl -n %s logs -l app.kubernetes.io/component=import -c import-0 --prefix"
        (include "rubus.namespace" .))) -}}
{{- else if eq $choice "true" -}}
  {{- fail "config.jetstream.import.enabled: needs config.jetstream.fileStore.pvc and the claims of an upstream release with the same names" -}}
{{- else if and $live.upstreamSet (or .rubus.config.jetstream $live.upstreamSet.spec.volumeClaimTemplates) -}}
  {{- include "rubus.notice" (list . "This upgrade imports no streams from nats-server. See \"Keeping the streams\" in docs/kubernetes.md.") -}}
{{- end -}}
{{- end }}

{{- define "rubus.checkImportTarget" -}}
{{- $stale := list -}}
{{- range .rubus.claimNames }}{{ if hasKey $.rubus.live.claims . }}{{ $stale = append $stale . }}{{ end }}{{ end -}}
{{- if $stale -}}
  {{- fail (printf "config.jetstream.import: volumes from an earlier upgrade to Rubus exist, and lack what nats-server has stored since. To serve them as they are, set config.jetstream.import.enabled: false. To discard them and import again, run:\n  kubectl -n %s delete pvc %s"
        (include "rubus.namespace" .) (join " " $stale)) -}}
{{- end -}}
{{- $oldVolume := (get .rubus.live.claims (first .rubus.importClaims)).spec.volumeName -}}
{{- if and $oldVolume (eq $oldVolume (toString .rubus.claim.spec.volumeName)) -}}
  {{- fail "config.jetstream.fileStore.pvc: volumeName is nats-server's volume, which is kept for a rollback; Rubus needs another" -}}
{{- end -}}
{{- end }}

{{/* JSON that maps each account with JetStream to the environment of a login. */}}
{{- define "rubus.importLogins" -}}
{{- $config := .rubus.config -}}
{{- $logins := deepCopy .Values.config.jetstream.import.accounts -}}
{{- $advice := "See \"Keeping the streams\" in docs/kubernetes.md, or set config.jetstream.import.enabled: false to start without them" -}}
{{- if and $config.tls (not $config.allow_non_tls) (not .Values.config.jetstream.import.url) -}}
  {{- fail (print "config.jetstream.import.url: with TLS, the import needs an address in the headless Service that the certificate covers. " $advice) -}}
{{- end -}}
{{- if not (include "rubus.hasOpaqueUsers" .) -}}
  {{- $accounts := dict -}}
  {{- range $name, $account := $config.accounts -}}
    {{- if not (regexMatch `^(null|false|"disabled?")$` (toJson ($account).jetstream)) }}{{ $_ := set $accounts $name $account }}{{ end -}}
  {{- end -}}
  {{- range $name, $block := $accounts | default (dict "$G" ($config.authorization | default dict)) -}}
    {{- if not (hasKey $logins $name) -}}
      {{- $login := include "rubus.unrestrictedLogin" $block | fromJson -}}
      {{- if and (not $login) (or $accounts (omit $block "timeout")) -}}
        {{- fail (printf "config.jetstream.import.accounts.%s: the import needs a login, and the values have no unrestricted user with a plain password. %s" $name $advice) -}}
      {{- end -}}
      {{- $_ := set $logins $name $login -}}
    {{- end -}}
  {{- end -}}
{{- else if not $logins -}}
  {{- fail (print "config.jetstream.import.accounts: the chart cannot see the users, so list every account that has streams, with a login. " $advice) -}}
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

{{/* The container that imports one account: {ctx, claim, index, account, login, secrets, volumes}.
     It has the server's environment and mounts. Literal credentials are moved to .secrets. */}}
{{- define "rubus.importContainer" -}}
{{- $ctx := .ctx -}}
{{- $values := $ctx.Values.config.jetstream.import -}}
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
    {{- $_ := set (unset . "value") "valueFrom" (dict "secretKeyRef" (dict "name" (print (include "rubus.fullname" $ctx) "-import") "key" $key)) -}}
  {{- end -}}
  {{- $env = append $env . -}}
{{- end -}}
{{- $mounts := list -}}
{{- range $ctx.rubus.server.volumeMounts -}}
  {{- if has .name $.volumes }}{{ $mounts = append $mounts (set (deepCopy .) "readOnly" true) }}{{ end -}}
{{- end -}}
{{- $url := $values.url | default (printf "nats://%s:%d" $ctx.Values.headlessService.name $ctx.Values.config.nats.port) -}}
{{- $args := list "import" (($ctx.rubus.config.jetstream).store_dir | default $ctx.Values.config.jetstream.fileStore.dir)
      "--account" .account "--peers" (len $ctx.rubus.importClaims) "--name" (replace "." "-" .claim) "--wait" "24h" "--server" $url -}}
{{- with and $ctx.rubus.config.tls $values.url (include "rubus.caFile" $ctx) }}{{ $args = concat $args (list "--tlsca" .) }}{{ end -}}
{{- merge $container (include "rubus.containerSecurity" . | fromYaml) (dict "name" (print "import-" .index)
      "args" (concat $args $values.args | toStrings) "env" $env "volumeMounts" $mounts) | toJson -}}
{{- end }}

{{/* The pod spec for one old claim: {ctx, claim, logins, secrets, oldObjects}. */}}
{{- define "rubus.importPod" -}}
{{- $ctx := .ctx -}}
{{- $pod := include "rubus.jobPod" $ctx | fromJson -}}
{{- /* Only nats-server's user can read its files: root, unless the values chose another. An fsGroup
       would make the kubelet change their owner. */ -}}
{{- $security := $pod.securityContext -}}
{{- if contains "runAsUser" (include "rubus.podValues" $ctx) -}}
  {{- $_ := mergeOverwrite $security (pick ($ctx.rubus.server.securityContext | default dict) "runAsUser" "runAsGroup" "runAsNonRoot") -}}
{{- end -}}
{{- if and (eq (toJson $security.runAsUser) "65532") (not (contains `:65532` (include "rubus.podValues" $ctx))) -}}
  {{- $_ := mergeOverwrite $security (dict "runAsUser" 0 "runAsGroup" 0 "runAsNonRoot" false) -}}
{{- end -}}
{{- with $security.fsGroup }}{{ $_ := set $security "supplementalGroups" (append ($security.supplementalGroups | default list) .) }}{{ end -}}
{{- $_ := set $pod "securityContext" (omit $security "fsGroup" "fsGroupChangePolicy") -}}

{{- $volumes := dict -}}
{{- range $ctx.rubus.statefulSet.spec.template.spec.volumes -}}
  {{- if or .secret .configMap }}{{ $_ := set $volumes .name . }}{{ end -}}
{{- end -}}
{{- $store := $ctx.rubus.claim.metadata.name -}}
{{- $_ := set $volumes $store (dict "name" $store "persistentVolumeClaim" (dict "claimName" .claim "readOnly" true)) -}}
{{- range $volumes }}{{ include "rubus.addNamed" (list $pod "volumes" (list .)) }}{{ end -}}

{{- $steps := list (include "rubus.scriptContainer" (dict "ctx" $ctx "name" "wait" "args" (prepend .oldObjects "wait_until_deleted")) | fromYaml) -}}
{{- range $index, $account := keys .logins | sortAlpha -}}
  {{- $steps = append $steps (include "rubus.importContainer" (dict "ctx" $ctx "claim" $.claim "index" $index
        "account" $account "login" (get $.logins $account) "secrets" $.secrets "volumes" (keys $volumes)) | fromJson) -}}
{{- end -}}
{{- $finish := include "rubus.scriptContainer" (dict "ctx" $ctx "name" "finish"
      "args" (list "finish_import" (printf "configmaps/%s-import" (include "rubus.fullname" $ctx)))) | fromYaml -}}
{{- merge $pod (dict "initContainers" $steps "containers" (list $finish)) | toJson -}}
{{- end }}
