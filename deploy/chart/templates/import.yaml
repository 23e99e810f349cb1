{{- include "rubus.prepare" . }}
{{- with $claims := .rubus.importClaims }}
{{- $name := print (include "rubus.fullname" $) "-import" }}
{{- $oldSet := $.Values.statefulSet.name }}
{{- $oldPods := list }}
{{- $oldObjects := list (print "statefulsets/" $oldSet) }}
{{- range $claims }}
  {{- $oldPods = append $oldPods (print $oldSet (regexFind `-\d+$` .)) }}
  {{- $oldObjects = append $oldObjects (print "pods/" (last $oldPods)) }}
{{- end }}
{{- include "rubus.jobAccount" (dict "ctx" $ "component" "import" "rules" (list
      (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $oldSet) "verbs" (list "get"))
      (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" $oldPods "verbs" (list "get"))
      (dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list $name) "verbs" (list "patch")))) }}
{{- include "rubus.object" (dict "ctx" $ "kind" "v1/ConfigMap" "name" $name "component" "import"
      "body" (dict "data" (dict "claims" (join " " $claims)))) }}

{{- $logins := include "rubus.importLogins" $ | fromJson }}
{{- $secrets := dict }}
{{- range $claims }}
  {{- $pod := include "rubus.importPod" (dict "ctx" $ "claim" . "logins" $logins "secrets" $secrets "oldObjects" $oldObjects) | fromJson }}
  {{- include "rubus.job" (dict "ctx" $ "component" "import" "suffix" (regexFind `\d+$` .) "path" "config.jetstream.import" "pod" $pod) }}
{{- end }}
{{- with $secrets }}
  {{- include "rubus.object" (dict "ctx" $ "kind" "v1/Secret" "name" $name "component" "import" "body" (dict "type" "Opaque" "data" .)) }}
{{- end }}
{{- end }}
