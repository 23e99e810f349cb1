{{/* What keeps streams: the claims, and what may not happen to them. */}}

{{/* {"ctx": $, "live": the claim that is there, or nothing}. What was left to the cluster stays. */}}
{{- define "rubus.claim" -}}
{{- with .ctx.Values.config.jetstream.fileStore.pvc -}}
accessModes: [ReadWriteOnce]
{{- with .storageClassName | default (dig "spec" "storageClassName" "" $.live) }}
storageClassName: {{ . | quote }}
{{- end }}
resources:
  requests:
    storage: {{ include "rubus.heldSize" $ | default .size | quote }}
{{- end }}
{{- end }}

{{/* The size of a claim that Helm cannot change, because somebody else has set it: the StatefulSet,
     for a volume that was lost, or `kubectl`. Helm minds that from version 4 on; Flux has 3. */}}
{{- define "rubus.heldSize" -}}
{{- if semverCompare ">=4-0" .ctx.Capabilities.HelmVersion.Version -}}
{{- range dig "metadata" "managedFields" list .live -}}
{{- if and (regexMatch "^(kube|before-first-apply)" .manager) (dig "f:spec" "f:resources" "f:requests" dict .fieldsV1) -}}
{{ $.live.spec.resources.requests.storage }}{{ break }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The set of this release that keeps streams, whatever it is called; "" if there is none. `lookup`
     finds nothing where no cluster is asked. */}}
{{- define "rubus.liveDiskSet" -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- $labels := dig "spec" "selector" "matchLabels" dict . -}}
{{- if and (eq (get $labels "rubus/store") "disk") (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) -}}
{{ dict "name" .metadata.name "replicas" .spec.replicas | toJson }}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "rubus.checkVolumes" -}}
{{- with include "rubus.liveDiskSet" . | default "{}" | fromJson -}}
{{- if not $.Values.config.jetstream.leaveStreamsBehind -}}
{{- if not (include "rubus.hasVolumes" $) -}}
{{- fail (printf "%s serves streams from its volumes, and disabling config.jetstream or its fileStore.pvc would take them offline. The volumes are kept. To proceed anyway, set config.jetstream.leaveStreamsBehind: true"
      .name) -}}
{{- else if ne .name (include "rubus.diskSet" $) -}}
{{- fail (printf "%s serves streams from its volumes, and %s would start empty: leave nameOverride and fullnameOverride unchanged. The volumes are kept. To proceed anyway, set config.jetstream.leaveStreamsBehind: true"
      .name (include "rubus.diskSet" $)) -}}
{{- end -}}
{{- end -}}
{{- if eq .name (include "rubus.set" $) -}}
{{- include "rubus.checkReplicas" (dict "ctx" $ "live" .) -}}
{{- else -}}
{{- include "rubus.checkKept" (dict "ctx" $ "prefix" (printf "data-%s-" .name)) -}}
{{- end -}}
{{- end -}}
{{- if include "rubus.hasVolumes" . }}{{ include "rubus.checkClaims" . }}{{ end -}}
{{- end }}

{{/* Claims that Helm would delete: a set whose template lacks the annotation makes them for lost volumes. */}}
{{- define "rubus.checkKept" -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .ctx.Release.Namespace "").items -}}
{{- if and (hasPrefix $.prefix .metadata.name) (ne (dig "annotations" "helm.sh/resource-policy" "" .metadata) "keep") -}}
{{- fail (printf "volume %s would be deleted; to keep it, first run: kubectl -n %s annotate pvc %s helm.sh/resource-policy=keep"
      .metadata.name .metadata.namespace .metadata.name) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Whoever goes without having been taken out is missed by all streams that have a copy there. */}}
{{- define "rubus.checkReplicas" -}}
{{- $wanted := include "rubus.replicas" .ctx | int -}}
{{- $there := int .live.replicas -}}
{{- $confirmed := .ctx.Values.config.cluster.lowerReplicasTo | default 0 | int -}}
{{- if and (lt $wanted $there) (ne $confirmed $wanted) -}}
{{- $steps := list -}}
{{- range $place := untilStep (sub $there 1 | int) (sub $wanted 1 | int) -1 -}}
{{- $server := printf "%s%s-%d" $.ctx.Values.config.serverNamePrefix $.live.name $place -}}
{{- $steps = append $steps (include "rubus.farewell" $server) -}}
{{- end -}}
{{- fail (printf "config.cluster.replicas: %d servers hold streams, and %d of them would be removed. First remove them from the JetStream cluster, in nats-box:\n  export NATS_URL=nats://%s-0.%s-headless:%v%s\nThen set config.cluster.lowerReplicasTo: %d. See docs/kubernetes.md"
      $there (sub $there $wanted) .live.name (include "rubus.fullname" .ctx) .ctx.Values.config.nats.port
      (join "" $steps) $wanted) -}}
{{- end -}}
{{- end }}

{{- define "rubus.farewell" }}
  for s in $(nats stream ls --names); do nats req '$JS.API.STREAM.PEER.REMOVE.'$s '{"peer":"{{ . }}"}'; done
  nats --context sys server report jetstream   # again, until {{ . }} has 0 streams
  nats --context sys req '$JS.API.SERVER.REMOVE' '{"peer":"{{ . }}"}'
{{- end }}

{{- define "rubus.checkClaims" -}}
{{- $pvc := .Values.config.jetstream.fileStore.pvc -}}
{{- range $place := until (include "rubus.replicas" . | int) -}}
{{- $name := printf "data-%s-%d" (include "rubus.set" $) $place -}}
{{- with lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $name -}}
{{- $size := .spec.resources.requests.storage -}}
{{- if gt (include "rubus.bytes" $size | int64) (include "rubus.bytes" $pvc.size | int64) -}}
{{- fail (printf "config.jetstream.fileStore.pvc.size: volume %s has %s and cannot shrink to %s"
      $name $size $pvc.size) -}}
{{- end -}}
{{- if and $pvc.storageClassName (ne $pvc.storageClassName (.spec.storageClassName | default "")) -}}
{{- fail (printf "config.jetstream.fileStore.pvc.storageClassName: volume %s has storage class %q, which cannot be changed to %q"
      $name (.spec.storageClassName | default "") $pvc.storageClassName) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}
