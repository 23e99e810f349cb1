{{/* What the schema cannot say: where a misplaced key belongs, and what would harm a release that is
     there already. They hold where the schema is switched off, too. */}}

{{- define "rubus.elsewhere" -}}
cluster: config.cluster
jetstream: config.jetstream
monitor: config.monitor
replicas: config.cluster.replicas
replicaCount: config.cluster.replicas
image: container.image
resources: container.resources
env: container.env
persistence: config.jetstream.fileStore.pvc
podMonitor: promExporter.podMonitor
nodeSelector: podTemplate.merge.spec.nodeSelector
tolerations: podTemplate.merge.spec.tolerations
affinity: podTemplate.merge.spec.affinity
topologySpreadConstraints: podTemplate.topologySpreadConstraints
config.replicas: config.cluster.replicas
config.resources: container.resources
config.authorization: config.merge.authorization
config.accounts: config.merge.accounts
config.jetstream.pvc: config.jetstream.fileStore.pvc
config.jetstream.size: config.jetstream.fileStore.pvc.size
config.jetstream.storageClassName: config.jetstream.fileStore.pvc.storageClassName
config.jetstream.fileStore.size: config.jetstream.fileStore.pvc.size
config.jetstream.fileStore.storageClassName: config.jetstream.fileStore.pvc.storageClassName
config.jetstream.merge: config.merge.jetstream
config.cluster.merge: config.merge.cluster
container.image.resources: container.resources
container.merge: container.resources and container.env
natsBox.image: natsBox.container.image
natsBox.resources: natsBox.container.resources
natsBox.container.merge: natsBox.container.resources and natsBox.container.env
promExporter.resources: container.resources (there is no such container)
promExporter.merge: container.resources (there is no such container)
promExporter.podMonitor.merge: promExporter.podMonitor.labels and .interval
reloader.resources: container.resources (there is no such container)
reloader.merge: container.resources (there is no such container)
{{- end }}

{{/* Of the old chart: has nothing to act on here, which the notes say. */}}
{{- define "rubus.idle" -}}
- reloader
- promExporter.image
- promExporter.env
- promExporter.monitorDomain
- podTemplate.configChecksumAnnotation
{{- end }}

{{/* Of the old chart, too, and without a place here. Its own values file has them all, empty. */}}
{{- define "rubus.former" -}}
[namespaceOverride, extraResources, statefulSet, serviceAccount, configMap, headlessService,
 tlsCA.configMapName, config.patch, config.monitor.tls, config.cluster.patch,
 config.cluster.routeURLs.useFQDN, config.cluster.tls.merge, config.cluster.tls.patch,
 config.jetstream.patch, config.jetstream.fileStore.pvc.merge, config.jetstream.fileStore.pvc.patch,
 config.jetstream.fileStore.pvc.name, config.nats.tls.merge, config.nats.tls.patch,
 config.leafnodes.merge, config.leafnodes.patch, config.leafnodes.tls.merge,
 config.leafnodes.tls.patch, container.patch, container.ports, promExporter.patch,
 promExporter.podMonitor.patch, promExporter.podMonitor.name, service.patch, service.name,
 podTemplate.patch, podDisruptionBudget.merge, podDisruptionBudget.patch, podDisruptionBudget.name,
 natsBox.container.patch, natsBox.deployment, natsBox.podTemplate, natsBox.contextsSecret,
 natsBox.contentsSecret, natsBox.serviceAccount]
{{- end }}

{{/* "true" if JSON has a value that is neither empty nor off. */}}
{{- define "rubus.isSet" -}}
{{- if regexMatch `(^|:|\[)("[^"]|[1-9]|true|\[[^\]])` . }}true{{ end -}}
{{- end }}

{{/* What stands at a path, as JSON; nothing if it is not there, null or {}. */}}
{{- define "rubus.at" -}}
{{- $here := .values -}}
{{- range splitList "." .path -}}
{{- $here = kindIs "map" $here | ternary (get (kindIs "map" $here | ternary $here dict) .) nil -}}
{{- end -}}
{{- if not (has (toJson $here) (list "null" "\"\"" "{}")) }}{{ toJson $here }}{{ end -}}
{{- end }}

{{- define "rubus.checkValues" -}}
{{- $wrong := list -}}
{{- range $path, $right := include "rubus.elsewhere" . | fromYaml -}}
{{- if include "rubus.at" (dict "values" $.Values "path" $path) -}}
{{- $wrong = append $wrong (printf "%s is not a value of this chart; use %s instead" $path $right) -}}
{{- end -}}
{{- end -}}
{{- $own := "use config.merge, podTemplate.merge or service.merge for custom settings" -}}
{{- range $path := include "rubus.former" . | fromYamlArray -}}
{{- if include "rubus.isSet" (include "rubus.at" (dict "values" $.Values "path" $path)) -}}
{{- $wrong = append $wrong (printf "%s belongs to the nats chart and is not supported; %s" $path $own) -}}
{{- end -}}
{{- end -}}
{{- range $name, $context := .Values.natsBox.contexts -}}
{{- $rest := regexReplaceAll `"(key|cert)":"[^"]*"` (omit $context "merge" | toJson) `"":0` -}}
{{- if include "rubus.isSet" $rest -}}
{{- $wrong = append $wrong (printf "natsBox.contexts.%s takes only merge, with the fields of a context: user, password, token" $name) -}}
{{- end -}}
{{- end -}}
{{- if $wrong }}{{ fail (join "\n" $wrong) }}{{ end -}}
{{- range $name := list "websocket" "mqtt" "gateway" "resolver" "profiling" -}}
{{- if dig $name "enabled" false $.Values.config -}}
{{- fail (printf "config.%s.enabled: Rubus does not support this feature; disable it" $name) -}}
{{- end -}}
{{- end -}}
{{- with .Values.natsBox.container -}}
{{- if and .resources .image.resources -}}
{{- fail "natsBox.container.resources and natsBox.container.image.resources are both set: keep only the first" -}}
{{- end -}}
{{- end -}}
{{- with .Values.config.cluster.routeURLs -}}
{{- if ne (empty .user) (empty .password) -}}
{{- fail "config.cluster.routeURLs: set both user and password, or neither" -}}
{{- end -}}
{{- end -}}
{{- range $name := list "nats" "leafnodes" "cluster" -}}
{{- with (get $.Values.config $name).tls -}}
{{- if and .enabled (not .secretName) -}}
{{- fail (printf "config.%s.tls.secretName: required with TLS; name the Secret that holds the certificate" $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}
