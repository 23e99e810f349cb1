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
{{- $ownVolume := include "rubus.ownStoreVolume" . -}}
{{- $ownAdvice := print "Set config.jetstream.import.enabled: false, give Rubus a directory on its "
      "volume that nats-server has not used (config.jetstream.fileStore.dir), and move the "
      "streams as in docs/backup.md" -}}
{{- if $claims -}}
  {{- if and $live.upstreamSet (not $state) }}{{ include "rubus.checkImportTarget" . }}{{ end -}}
  {{- $gate := include "rubus.scriptContainer" (dict "ctx" . "name" "wait-for-import" "script" (include "rubus.idleScript" .)) | fromYaml -}}
  {{- $_ := set $gate "env" (list (include "rubus.importGate" . | fromJson)) -}}
  {{- include "rubus.addNamed" (list .rubus.statefulSet.spec.template.spec "containers" (list $gate)) -}}
  {{- include "rubus.notice" (list . (printf "Jobs import the file streams of nats-server once its pods have stopped. Clients can connect when they finish. Follow them with:\n  kubectl -n %s logs -l app.kubernetes.io/component=import -c import-0 --prefix"
        (include "rubus.namespace" .))) -}}
{{- else if eq $choice "true" -}}
  {{- fail "config.jetstream.import.enabled: needs config.jetstream.fileStore.pvc and the claims of an upstream release with the same names" -}}
{{- else if and $ownVolume $isDue
      (contains (printf `"name":%q` $ownVolume) (toJson $live.upstreamSet.spec)) -}}
  {{- fail (print "config.jetstream.import.enabled: the chart imports only from "
        "config.jetstream.fileStore.pvc, so Rubus would start without the streams on volume "
        $ownVolume ". " $ownAdvice) -}}
{{- else if and $ownVolume (eq $choice "null") (not $live.connected) -}}
  {{- include "rubus.notice" (list . (print "If this replaces nats-server, the chart imports no "
        "streams from volume " $ownVolume ". " $ownAdvice)) -}}
{{- else if and $live.upstreamSet (or .rubus.config.jetstream $live.upstreamSet.spec.volumeClaimTemplates) -}}
  {{- include "rubus.notice" (list . "This upgrade imports no streams from nats-server. See \"Keeping the streams\" in docs/kubernetes.md.") -}}
{{- end -}}
{{- end }}

{{/* The name of the lasting volume that holds the store, unless it is the chart's claim. */}}
{{- define "rubus.ownStoreVolume" -}}
{{- $config := .rubus.config -}}
{{- $store := and (kindIs "map" $config.jetstream) $config.jetstream.store_dir
      | default $config.store_dir -}}
{{- $mount := dict "name" "" "mountPath" "" -}}
{{- range .rubus.server.volumeMounts -}}
  {{- $covers := hasPrefix (print (clean .mountPath) "/")
        (print $store "/jetstream/" | replace "//" "/") -}}
  {{- if and $covers (gt (len .mountPath) (len $mount.mountPath)) }}{{ $mount = . }}{{ end -}}
{{- end -}}
{{- $lasts := and $config.jetstream (ne $mount.name (toString ((.rubus.claim).metadata).name)) -}}
{{- range .rubus.statefulSet.spec.template.spec.volumes -}}
  {{- if and (eq .name $mount.name) (or (hasKey . "emptyDir") .ephemeral) -}}
    {{- $lasts = false -}}
  {{- end -}}
{{- end -}}
{{- if $lasts }}{{ $mount.name }}{{ end -}}
{{- end }}

{{/* The kubelet cannot start a container with this variable until the import has finished. */}}
{{- define "rubus.importGate" -}}
{{- $key := dict "name" (print (include "rubus.fullname" .) "-import") "key" "finished" -}}
{{- dict "name" "FINISHED" "valueFrom" (dict "configMapKeyRef" $key) | toJson -}}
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

{{- define "rubus.importLogins" -}}
{{- include "rubus.accountLogins" (dict "ctx" . "task" "import" "path" "config.jetstream.import" "values" .Values.config.jetstream.import
      "advice" "See \"Keeping the streams\" in docs/kubernetes.md, or set config.jetstream.import.enabled: false to start without them") -}}
{{- end }}

{{/* The container that imports one account: {ctx, claim, index, account, login, secrets, volumes}. */}}
{{- define "rubus.importContainer" -}}
{{- $ctx := .ctx -}}
{{- $values := $ctx.Values.config.jetstream.import -}}
{{- $args := list "import" (($ctx.rubus.config.jetstream).store_dir | default $ctx.Values.config.jetstream.fileStore.dir)
      "--account" .account "--peers" (len $ctx.rubus.importClaims) "--name" (replace "." "-" .claim) "--wait" "24h" -}}
{{- include "rubus.clientContainer" (dict "ctx" $ctx "task" "import" "name" (print "import-" .index) "url" $values.url
      "args" $args "moreArgs" $values.args "index" .index "login" .login "secrets" .secrets "volumes" .volumes) -}}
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
