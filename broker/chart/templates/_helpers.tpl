{{- define "highwater.name" -}}
{{ default .Chart.Name .Values.nameOverride }}
{{- end }}

{{- define "highwater.fullname" -}}
{{- $name := include "highwater.name" . }}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride }}
{{- else if contains $name .Release.Name }}
{{- .Release.Name }}
{{- else }}
{{- .Release.Name }}-{{ $name }}
{{- end }}
{{- end }}

{{- define "highwater.selectorLabels" -}}
app.kubernetes.io/name: {{ include "highwater.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "highwater.labels" -}}
{{- $own := include "highwater.selectorLabels" . | fromYaml }}
{{- $chart := printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- $helm := dict "app.kubernetes.io/version" .Chart.AppVersion "app.kubernetes.io/managed-by" .Release.Service "helm.sh/chart" $chart }}
{{- merge $own $helm (default dict .Values.commonLabels) | toYaml }}
{{- end }}

{{/* What follows the name of a pod in its host name. */}}
{{- define "highwater.domain" -}}
{{ include "highwater.fullname" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The host names of all pods, separated by commas. */}}
{{- define "highwater.hosts" -}}
{{- range $ordinal := until (int .Values.replicaCount) }}
{{- if $ordinal }},{{ end }}{{ include "highwater.fullname" $ }}-{{ $ordinal }}.{{ include "highwater.domain" $ }}
{{- end }}
{{- end }}

{{/* The names of the service for clients, separated by commas. */}}
{{- define "highwater.serviceNames" -}}
{{- $name := include "highwater.fullname" . }}
{{- $longer := printf "%s.%s" $name .Release.Namespace }}
{{- $name }},{{ $longer }},{{ $longer }}.svc,{{ $longer }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "highwater.image" -}}
{{- with .Values.image }}
{{- .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ default $.Chart.AppVersion .tag }}{{ end }}
{{- end }}
{{- end }}

{{- define "highwater.tlsSecret" -}}
{{ default (printf "%s-tls" (include "highwater.fullname" .)) .Values.tls.secretName }}
{{- end }}

{{/* Racks need a right, which the namespace's default account must not get. */}}
{{- define "highwater.createsServiceAccount" -}}
{{ if or .Values.serviceAccount.create (and (include "highwater.hasRacks" .) (not .Values.serviceAccount.name)) }}true{{ end }}
{{- end }}

{{- define "highwater.serviceAccount" -}}
{{- if .Values.serviceAccount.name }}
{{- .Values.serviceAccount.name }}
{{- else if include "highwater.createsServiceAccount" . }}
{{- include "highwater.fullname" . }}
{{- end }}
{{- end }}

{{- define "highwater.hasRacks" -}}
{{ if or (.Values.rack).enabled (.Values.rack).readFromFollowers }}true{{ end }}
{{- end }}

{{- define "highwater.zoneLabel" -}}
{{ default "topology.kubernetes.io/zone" (.Values.rack).label }}
{{- end }}

{{- define "highwater.hasRepairJob" -}}
{{ if dig "enabled" true (default dict .Values.repairJob) }}true{{ end }}
{{- end }}

{{/* Empty with `helm template`, as Argo CD uses it. Otherwise even a list without items has a kind. */}}
{{- define "highwater.seesKubernetes" -}}
{{ if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{- define "highwater.namespaceAndLabels" -}}
namespace: {{ .Release.Namespace | quote }}
labels: {{- include "highwater.labels" . | nindent 2 }}
{{- end }}

{{/* The value of a setting. Helm would print a large number as 1e+09, and Kubernetes would replace $(NAME). */}}
{{- define "highwater.settingValue" -}}
{{- if kindIs "string" . }}{{ replace "$" "$$" . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* What all pods of the chart have in common. */}}
{{- define "highwater.podSpec" -}}
automountServiceAccountToken: false
# A service named "kafka" would set variables that look like settings.
enableServiceLinks: false
{{- $security := default dict .Values.podSecurityContext }}
{{- if .Values.openShift }}
{{- $security = omit $security "runAsUser" "runAsGroup" "fsGroup" }}
{{- end }}
securityContext: {{- toYaml $security | nindent 2 }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ dict $key . | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{- define "highwater.podAntiAffinity" -}}
{{- $selector := dict "matchLabels" (include "highwater.selectorLabels" . | fromYaml) }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- if eq .Values.podAntiAffinityPreset "hard" -}}
requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
{{- else -}}
preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ toJson $term }} }]
{{- end }}
{{- end }}

{{/* What the containers beside the nodes have in common. */}}
{{- define "highwater.container" -}}
image: {{ include "highwater.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{- define "highwater.apiTokenVolume" -}}
name: api-token
projected:
  sources:
    - serviceAccountToken: { path: token }
    - configMap: { name: kube-root-ca.crt }
{{- end }}
