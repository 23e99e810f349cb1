{{/* Parts of the pods that run to completion. */}}

{{/* A container that runs a shell script in the nats-box image: {ctx, name, script, args}.
     The default script is files/job.sh. */}}
{{- define "rubus.scriptContainer" -}}
name: {{ .name }}
{{ include "rubus.image" (dict "image" .ctx.Values.natsBox.container.image "global" .ctx.Values.global) }}
workingDir: /
command: [sh, -ec, {{ .script | default (.ctx.Files.Get "files/job.sh") | toJson }}, {{ .name }}]
{{- with .args }}
args: {{ toJson . }}
{{- end }}
{{ include "rubus.containerSecurity" . }}
resources:
  requests: {cpu: 10m, memory: 16Mi}
  limits: {memory: 64Mi}
{{- end }}

{{/* A pod spec without containers that can run wherever the servers can. */}}
{{- define "rubus.jobPod" -}}
{{- $servers := pick .rubus.statefulSet.spec.template.spec "nodeSelector" "tolerations" "imagePullSecrets" "securityContext" -}}
{{- mergeOverwrite (include "rubus.podBasics" . | fromYaml) (deepCopy $servers) | toJson -}}
{{- end }}

{{/* The service account NAME-COMPONENT and its permissions: {ctx, component, rules}. */}}
{{- define "rubus.jobAccount" -}}
{{- $name := printf "%s-%s" (include "rubus.fullname" .ctx) .component -}}
{{- $binding := dict "roleRef" (dict "apiGroup" "rbac.authorization.k8s.io" "kind" "Role" "name" $name)
      "subjects" (list (dict "kind" "ServiceAccount" "name" $name)) -}}
{{- range $kind, $body := dict "v1/ServiceAccount" dict "rbac.authorization.k8s.io/v1/Role" (pick . "rules")
      "rbac.authorization.k8s.io/v1/RoleBinding" $binding -}}
  {{- include "rubus.object" (dict "ctx" $.ctx "kind" $kind "name" $name "component" $.component "body" $body) -}}
{{- end -}}
{{- end }}

{{/* Of a Job's pod: (list ctx component). A service mesh's sidecar would keep it from completing. */}}
{{- define "rubus.jobMetadata" -}}
{{- $labels := merge (include "rubus.selector" . | fromYaml)
      (dict "rubus/job" (last .) "sidecar.istio.io/inject" "false")
      (first .).Values.global.labels -}}
{{- dict "labels" $labels "annotations" (dict "linkerd.io/inject" "disabled") | toJson -}}
{{- end }}

{{/* Takes the servers' pod spec. Required anti-affinity also repels the pods that it selects, and
     Jobs share labels with the servers. A term that names its components stays as it is. */}}
{{- define "rubus.admitJobs" -}}
{{- range ((.affinity).podAntiAffinity).requiredDuringSchedulingIgnoredDuringExecution -}}
  {{- $selector := .labelSelector -}}
  {{- $namesComponents := regexMatch `"app.kubernetes.io/component"(:|,"operator":"In")`
        (toJson $selector) -}}
  {{- if and (kindIs "map" $selector) (not $namesComponents) -}}
    {{- $_ := set $selector "matchExpressions" (append ($selector.matchExpressions | default list)
          (dict "key" "rubus/job" "operator" "DoesNotExist")) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* {ctx, component, suffix, path, pod, body}. A Job's pod is immutable, so its hash is in the name. */}}
{{- define "rubus.job" -}}
{{- $fullname := include "rubus.fullname" .ctx -}}
{{- $spec := merge .pod (dict "restartPolicy" "OnFailure" "serviceAccountName" (print $fullname "-" .component)) -}}
{{- $metadata := include "rubus.jobMetadata" (list .ctx .component) | fromJson -}}
{{- $body := merge (dict "spec" (dict "backoffLimit" 1000 "template" (dict "metadata" $metadata "spec" $spec))) (.body | default dict) -}}
{{- $job := include "rubus.object" (dict "ctx" .ctx "kind" "batch/v1/Job" "path" .path "component" .component "body" $body) | fromYaml -}}
{{- $name := list (trunc 40 $fullname) .component .suffix (toJson $job.spec | sha256sum | trunc 6) -}}
{{- $_ := set $job.metadata "name" (compact $name | join "-") }}
---
{{ toYaml $job }}
{{- end }}
