{{/* The pod of a server. What of its configuration needs a restart is part of it, as an annotation that
     the pod reads as a file: an upgrade that fails half-way cannot change it for running servers, a pod
     that comes back finds what it had, and going back to a revision brings it along. */}}

{{- define "rubus.pod" -}}
metadata:
  annotations:
    rubus/config: |
      {{- include "rubus.config" (dict "ctx" . "live" false) | nindent 6 }}
      include live.conf
    # Of live.conf, what needs a restart all the same.
    rubus/read-at-start: {{ pick (include "rubus.wholeConfig" . | fromYaml)
        "no_auth_user" "no_system_account" "system_account" | toJson | quote }}
  # None that changes with the chart's version: a pod is replaced only if it changes itself.
  labels:
    {{- include "rubus.setSelector" . | nindent 4 }}
    {{- with .Values.global.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # Longer than the lame duck duration.
  terminationGracePeriodSeconds: 60
  {{- include "rubus.podBasics" . | nindent 2 }}
  topologySpreadConstraints:
  {{- $labels := include "rubus.setSelector" . | fromYaml }}
  {{- range $key, $constraint := .Values.podTemplate.topologySpreadConstraints | default
        (dict "kubernetes.io/hostname" (dict "maxSkew" 1 "whenUnsatisfiable"
          (include "rubus.hasVolumes" . | empty | ternary "ScheduleAnyway" "DoNotSchedule"))) }}
  - {{ merge (dict "topologyKey" $key "labelSelector" (dict "matchLabels" $labels)) $constraint
        | toYaml | nindent 4 }}
  {{- end }}
  containers:
  - {{ include "rubus.server" . | nindent 4 | trim }}
  volumes:
  - name: config
    projected:
      sources:
      - downwardAPI:
          items:
          - path: rubus.conf
            fieldRef:
              fieldPath: metadata.annotations['rubus/config']
      - secret:
          name: {{ include "rubus.fullname" . }}-live
  {{- with .Values.config.jetstream }}
  {{- if and .enabled (not (include "rubus.hasVolumes" $)) }}
  # Gone with the pod, kept when only the server ends.
  - name: data
    emptyDir: {}
  {{- end }}
  {{- end }}
  {{- range include "rubus.certificates" . | fromYamlArray }}
  - name: {{ .name }}
    secret:
      secretName: {{ .secretName | quote }}
  {{- end }}
{{- end }}

{{/* What tells the two sets apart, and both of them from the old chart's. */}}
{{- define "rubus.ownLabels" -}}
app.kubernetes.io/part-of: rubus
rubus/store: {{ include "rubus.hasVolumes" . | empty | ternary "memory" "disk" }}
{{- end }}

{{- define "rubus.setSelector" -}}
{{ include "rubus.selector" . }}
{{ include "rubus.ownLabels" . }}
{{- end }}

{{/* Every pod of the chart: no privileges, no token, as the policy "restricted" asks. */}}
{{- define "rubus.podBasics" -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.global.image.pullSecretNames }}
imagePullSecrets:
{{- range . }}
- name: {{ . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rubus.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{- define "rubus.environment" -}}
{{- range $name, $value := . }}
- name: {{ $name | quote }}
  {{- if kindIs "map" $value }}
  {{- toYaml $value | nindent 2 }}
  {{- else }}
  value: {{ $value | quote }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Ports by name: [{name, port, tls}]. */}}
{{- define "rubus.ports" -}}
{{- range $name := list "nats" "leafnodes" "cluster" "monitor" }}
{{- $port := get $.Values.config $name }}
{{- if or (eq $name "nats") $port.enabled (and (eq $name "cluster") (include "rubus.isCluster" $)) }}
- name: {{ $name }}
  port: {{ $port.port }}
  protocol: {{ eq $name "monitor" | ternary "http" (dig "tls" "enabled" false $port | ternary "tls" "tcp") }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rubus.certificates" -}}
{{- with .Values.tlsCA }}
{{- if .enabled }}
- {name: tls-ca, secretName: {{ .secretName | quote }}, dir: {{ .dir | quote }}}
{{- end }}
{{- end }}
{{- range $name := list "nats" "leafnodes" "cluster" }}
{{- with (get $.Values.config $name).tls }}
{{- if and .enabled .secretName }}
- {name: tls-{{ $name }}, secretName: {{ .secretName | quote }}, dir: {{ .dir | quote }}}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rubus.server" -}}
name: nats
image: {{ include "rubus.serverImage" . }}
{{- with .Values.container.image.pullPolicy | default .Values.global.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
args: [--config, /etc/rubus/rubus.conf]
env:
- name: POD_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: SERVER_NAME
  value: {{ printf "%s$(POD_NAME)" .Values.config.serverNamePrefix | quote }}
{{- if include "rubus.systemUser" . }}
- name: SYS_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ include "rubus.fullname" . }}-system
      key: password
{{- end }}
{{- include "rubus.environment" .Values.container.env }}
ports:
{{- range include "rubus.ports" . | fromYamlArray }}
- name: {{ .name }}
  containerPort: {{ .port }}
  protocol: TCP
{{- end }}
{{- if .Values.promExporter.enabled }}
- name: prom-metrics
  containerPort: {{ .Values.promExporter.port }}
  protocol: TCP
{{- end }}
{{- include "rubus.probes" . }}
lifecycle:
  preStop:
    exec:
      # Clients are told to go elsewhere; the signal that follows then changes nothing.
      command: [nats-server, --signal, ldm=1]
{{ include "rubus.containerSecurity" . }}
resources:
  {{- .Values.container.resources | default (dict
        "requests" (dict "cpu" "50m" "memory" "64Mi")
        "limits" (dict "memory" (.Values.config.jetstream.enabled | ternary "512Mi" "256Mi")))
      | toYaml | nindent 2 }}
volumeMounts:
- name: config
  mountPath: /etc/rubus
  readOnly: true
{{- with .Values.config.jetstream }}
{{- if .enabled }}
- name: data
  mountPath: {{ .fileStore.dir | quote }}
{{- end }}
{{- end }}
{{- range include "rubus.certificates" . | fromYamlArray }}
- name: {{ .name }}
  mountPath: {{ .dir | quote }}
  readOnly: true
{{- end }}
{{- end }}

{{/* Alive: it answers. Recovering: it answers that it still reads its streams, or catches up with the
     others, which may take long and is no reason to start again; the next pod is not touched meanwhile.
     Ready: it serves them. What is wrong with a single stream or consumer concerns none of the three;
     the alerts tell of it. During a storage outage the pod stays alive and ready, so that core
     clients keep the Service; a dead mount fails liveness. */}}
{{- define "rubus.probes" }}
{{- $alive := dict "tcpSocket" (dict "port" "nats") }}
{{- $ready := $alive }}
{{- $current := $alive }}
{{- if .Values.config.monitor.enabled }}
{{- $alive = dict "httpGet" (dict "port" "monitor" "path" "/healthz?js-server-only=true") }}
{{- $ready = dict "httpGet" (dict "port" "monitor" "path" "/healthz?js-enabled-only=true") }}
{{- $current = dict "httpGet" (dict "port" "monitor" "path" "/healthz?js-caught-up-only=true") }}
{{- end }}
startupProbe:
  {{- toYaml $current | nindent 2 }}
  periodSeconds: 1
  timeoutSeconds: 5
  failureThreshold: 3600
readinessProbe:
  {{- toYaml $ready | nindent 2 }}
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 2
livenessProbe:
  {{- toYaml $alive | nindent 2 }}
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 6
{{- end }}
