{{/* The claims that hold streams, and the upgrades that would harm them. */}}

{{- define "rubus.claimTemplate" -}}
{{ include "rubus.claimOf" (list .Values.config.jetstream.fileStore.pvc "config.jetstream.fileStore.pvc") }}
{{- end }}

{{/* (list section path-of-the-section) */}}
{{- define "rubus.claimOf" -}}
{{- with first . -}}
{{- $size := required (print (last $) ".size is required") .size -}}
{{- $spec := dict "accessModes" (list "ReadWriteOnce") "resources" (dict "requests" (dict "storage" $size)) -}}
{{- with .storageClassName }}{{ $_ := set $spec "storageClassName" . }}{{ end -}}
{{- include "rubus.customize" (list (dict "metadata" (pick . "name") "spec" $spec) . (last $)) -}}
{{- end -}}
{{- end }}

{{/* Sets .rubus.claim and .rubus.claimNames, from which volumes.yaml creates claims that can grow.
     The set's template is immutable and only replaces lost claims, in a form that Helm can adopt. */}}
{{- define "rubus.prepareClaims" -}}
{{- $set := .rubus.statefulSet -}}
{{- $pvc := .Values.config.jetstream.fileStore.pvc -}}
{{- $volume := eq $pvc.name (print (include "rubus.fullname" .) "-js") | ternary "data" $pvc.name -}}
{{- $names := list -}}
{{- range $template := $set.spec.volumeClaimTemplates -}}
  {{- if eq .metadata.name $pvc.name -}}
    {{- $_ := set .metadata "name" $volume -}}
    {{- $_ := set $.rubus "claim" (deepCopy .) -}}
    {{- range until (int $set.spec.replicas) -}}
      {{- $names = append $names (printf "%s-%s-%d" $volume $set.metadata.name .) -}}
    {{- end -}}
    {{- $_ := merge .metadata (dict "labels" (dict "app.kubernetes.io/managed-by" $.Release.Service)
          "annotations" (dict "helm.sh/resource-policy" "keep" "meta.helm.sh/release-name" $.Release.Name
            "meta.helm.sh/release-namespace" $.Release.Namespace)) -}}
    {{- if not $.rubus.live.connected -}}
      {{- $_ := set .spec.resources.requests "storage" ($pvc.templateSize | default .spec.resources.requests.storage) -}}
    {{- else if eq (dig "metadata" "name" "" $.rubus.live.diskSet) $set.metadata.name -}}
      {{- range $.rubus.live.diskSet.spec.volumeClaimTemplates -}}
        {{- if eq .metadata.name $volume -}}
          {{- $_ := set (set $template "metadata" .metadata) "spec" .spec -}}
        {{- end -}}
      {{- end -}}
    {{- end -}}
    {{- $_ := set $.rubus "templateClass" .spec.storageClassName -}}
    {{- range concat $set.spec.template.spec.containers ($set.spec.template.spec.initContainers | default list) -}}
      {{- range .volumeMounts }}{{ if eq .name $pvc.name }}{{ $_ := set . "name" $volume }}{{ end }}{{ end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if not $set.spec.volumeClaimTemplates }}{{ $_ := unset $set.spec "volumeClaimTemplates" }}{{ end -}}
{{- $_ := set .rubus "claimNames" $names -}}
{{- end }}

{{/* The size of a claim if the StatefulSet controller or kubectl set it: {ctx, live}. From version 4,
     Helm applies on the server side, where changing another manager's field is a conflict. */}}
{{- define "rubus.heldSize" -}}
{{- if semverCompare ">=4-0" .ctx.Capabilities.HelmVersion.Version -}}
{{- range dig "metadata" "managedFields" list .live -}}
{{- if and (regexMatch "^(kube|before-first-apply)" .manager) (dig "f:spec" "f:resources" "f:requests" dict .fieldsV1) -}}
{{ $.live.spec.resources.requests.storage }}{{ break }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "rubus.checkVolumes" -}}
{{- $wanted := .rubus.statefulSet.metadata.name -}}
{{- with .rubus.live.diskSet -}}
  {{- $name := .metadata.name -}}
  {{- if eq $name $wanted -}}
    {{- include "rubus.checkReplicas" $ -}}
  {{- else if $.Values.config.jetstream.leaveStreamsBehind -}}
    {{- include "rubus.checkKept" (dict "ctx" $ "prefix" (printf "data-%s-" $name)) -}}
  {{- else if include "rubus.hasVolumes" $ -}}
    {{- fail (printf "%s serves streams from its volumes, and %s would start empty: leave nameOverride, fullnameOverride and statefulSet.name unchanged. The volumes are kept. To proceed anyway, set config.jetstream.leaveStreamsBehind: true"
          $name $wanted) -}}
  {{- else -}}
    {{- fail (printf "%s serves streams from its volumes, and disabling config.jetstream or its fileStore.pvc would take them offline. The volumes are kept. To proceed anyway, set config.jetstream.leaveStreamsBehind: true"
          $name) -}}
  {{- end -}}
{{- end -}}
{{- /* The chart cannot tell a renamed dependency from an added one. */ -}}
{{- if and .rubus.live.otherDiskSet (empty .rubus.live.sets) (include "rubus.hasVolumes" .) (not .Values.config.jetstream.leaveStreamsBehind) -}}
  {{- fail (printf "%s serves streams from its volumes, and %s would start empty. If you changed the alias of this dependency, set nameOverride to its earlier name. If you added a dependency, set its config.jetstream.leaveStreamsBehind: true for this upgrade"
        .rubus.live.otherDiskSet $wanted) -}}
{{- end -}}
{{- range .rubus.claimNames -}}
  {{- with get $.rubus.live.claims . }}{{ include "rubus.checkClaim" (dict "ctx" $ "live" .) }}{{ end -}}
{{- end -}}
{{- end }}

{{/* Helm would delete claims that an older set created without the annotation. */}}
{{- define "rubus.checkKept" -}}
{{- range $name, $claim := .ctx.rubus.live.claims -}}
  {{- if and (hasPrefix $.prefix $name) (ne (dig "annotations" "helm.sh/resource-policy" "" .metadata) "keep") -}}
    {{- fail (printf "volume %s would be deleted; to keep it, first run: kubectl -n %s annotate pvc %s helm.sh/resource-policy=keep"
          $name .metadata.namespace $name) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* A server that leaves without being removed stays an offline replica of its streams. */}}
{{- define "rubus.checkReplicas" -}}
{{- $set := .rubus.statefulSet.metadata.name -}}
{{- $wanted := int .rubus.statefulSet.spec.replicas -}}
{{- $current := int .rubus.live.diskSet.spec.replicas -}}
{{- if and $wanted (lt $wanted $current) (ne (int .Values.config.cluster.lowerReplicasTo) $wanted) -}}
  {{- $steps := list -}}
  {{- range untilStep $wanted $current 1 -}}
    {{- $steps = prepend $steps (include "rubus.removalCommands" (printf "%s%s-%d" $.Values.config.serverNamePrefix $set .)) -}}
  {{- end -}}
  {{- fail (printf "config.cluster.replicas: %d servers hold streams, and %d of them would be removed. First remove them from the JetStream cluster, in nats-box:\n  export NATS_URL=nats://%s-0.%s:%v%s\nThen set config.cluster.lowerReplicasTo: %d, and delete their claims afterwards. See docs/kubernetes.md"
        $current (sub $current $wanted) $set .Values.headlessService.name .Values.config.nats.port (join "" $steps) $wanted) -}}
{{- end -}}
{{- end }}

{{- define "rubus.removalCommands" }}
  for s in $(nats stream ls --names); do nats req '$JS.API.STREAM.PEER.REMOVE.'$s '{"peer":"{{ . }}"}'; done
  nats --context sys server report jetstream   # again, until {{ . }} has 0 streams
  nats --context sys req '$JS.API.SERVER.REMOVE' '{"peer":"{{ . }}"}'
{{- end }}

{{/* Compares an existing claim with the values: {ctx, live}. */}}
{{- define "rubus.checkClaim" -}}
{{- $name := .live.metadata.name -}}
{{- $kubectl := print "kubectl -n " (include "rubus.namespace" .ctx) -}}
{{- $size := .live.spec.resources.requests.storage -}}
{{- $class := .live.spec.storageClassName | default "" -}}
{{- $wantedSize := .ctx.rubus.claim.spec.resources.requests.storage -}}
{{- $wantedClass := .ctx.rubus.claim.spec.storageClassName | default $class -}}
{{- $growth := sub (include "rubus.bytes" $wantedSize) (include "rubus.bytes" $size) -}}
{{- if lt $growth 0 -}}
  {{- fail (printf "config.jetstream.fileStore.pvc.size: volume %s has %s and cannot shrink to %v" $name $size $wantedSize) -}}
{{- else if and $growth (include "rubus.heldSize" .) -}}
  {{- include "rubus.notice" (list .ctx (printf "%s has size %s. Helm did not create it and cannot resize it. Run:\n  %s patch pvc %s -p '%s'"
        $name $size $kubectl $name (printf `{"spec":{"resources":{"requests":{"storage":"%v"}}}}` $wantedSize))) -}}
{{- end -}}
{{- if eq $class $wantedClass -}}
{{- else if eq $wantedClass (toString .ctx.rubus.templateClass) -}}
  {{- include "rubus.notice" (list .ctx (printf "%s still has storage class %q. Replace it as in \"Changing the storage class\" in docs/kubernetes.md." $name $class)) -}}
{{- else -}}
  {{- fail (printf "config.jetstream.fileStore.pvc.storageClassName: volume %s has storage class %q, which cannot be changed to %q in place. To replace the volumes one at a time (docs/kubernetes.md), run this and upgrade again; the pods keep running:\n  %s delete statefulset %s --cascade=orphan"
        $name $class $wantedClass $kubectl .ctx.rubus.statefulSet.metadata.name) -}}
{{- end -}}
{{- end }}

{{/* Helm, Flux and Argo CD do not delete an object with these annotations. */}}
{{- define "rubus.keepAnnotations" -}}
helm.sh/resource-policy: keep
kustomize.toolkit.fluxcd.io/prune: disabled
argocd.argoproj.io/sync-options: Prune=false,Delete=false
argocd.argoproj.io/compare-options: IgnoreExtraneous
{{- end }}
