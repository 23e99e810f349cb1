{{- /* The claims, named as the StatefulSet would name them. They outlive the release. */}}
{{- include "rubus.prepare" . }}
{{- $keep := include "rubus.keepAnnotations" . | fromYaml }}
{{- $classes := .Values.config.jetstream.fileStore.pvc.replicaStorageClasses }}
{{- range $ordinal, $name := .rubus.claimNames }}
  {{- $claim := merge (dict "metadata" (dict "name" $name)) (deepCopy $.rubus.claim) (dict "metadata" (dict "annotations" $keep)) }}
  {{- $live := get $.rubus.live.claims $name | default dict }}
  {{- with ($live.spec).storageClassName | default (and (lt $ordinal (len $classes)) (index $classes $ordinal)) }}
    {{- $_ := set $claim.spec "storageClassName" . }}
  {{- end }}
  {{- with include "rubus.heldSize" (dict "ctx" $ "live" $live) }}
    {{- $_ := set $claim.spec.resources.requests "storage" . }}
  {{- end }}
  {{- include "rubus.object" (dict "ctx" $ "kind" "v1/PersistentVolumeClaim" "name" $name "body" $claim) }}
{{- end }}
