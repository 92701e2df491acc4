{{/* The name of a job that is new with each change, since a job cannot be changed. Takes the root context and the job's step. */}}
{{- define "highwater.newJobName" -}}
{{- $root := .root }}
{{- $checksum := list $root.Values $root.Chart.Version $root.Release.Name $root.Release.Revision | toJson | sha256sum }}
{{- include "highwater.fullname" $root | trunc 47 }}-{{ .step }}-{{ trunc 8 $checksum }}
{{- end }}

{{/* The name of a hook. Helm deletes the last one, but `kubectl apply` does not. */}}
{{- define "highwater.hookName" -}}
{{- if include "highwater.seesKubernetes" .root }}
{{- include "highwater.fullname" .root }}-{{ .step }}
{{- else }}
{{- include "highwater.newJobName" . }}
{{- end }}
{{- end }}

{{- define "highwater.hookPolicies" -}}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
helm.sh/hook-output-log-policy: hook-failed
{{- end }}

{{/* `helm upgrade --wait` would wait for a job that is gone, and `kubectl apply` runs one again only once it is. */}}
{{- define "highwater.jobLifetime" -}}
ttlSecondsAfterFinished: {{ if include "highwater.seesKubernetes" . }}86400{{ else }}300{{ end }}
{{- end }}

{{/* Another name than the nodes have, so that neither their services nor their budget count the pod. All jobs share it, for network policies. */}}
{{- define "highwater.jobPodMetadata" -}}
{{- $own := dict "app.kubernetes.io/name" "highwater-resize" "app.kubernetes.io/instance" .Release.Name }}
{{- $labels := merge $own (default dict (.Values.resizeJob).podLabels) (default dict .Values.podLabels) -}}
labels: {{- merge $labels (default dict .Values.commonLabels) | toYaml | nindent 2 }}
{{- with (.Values.resizeJob).podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "highwater.hookPodSpec" -}}
{{ include "highwater.podSpec" . }}
{{- /* An account that the chart creates may not exist yet. */}}
{{- if and .Values.serviceAccount.name (not .Values.serviceAccount.create) }}
serviceAccountName: {{ .Values.serviceAccount.name | quote }}
{{- end }}
restartPolicy: Never
{{- end }}

{{/* A container that runs files/STEP.sh. Takes the root context and the step. */}}
{{- define "highwater.jobContainer" -}}
name: {{ .step }}
{{ include "highwater.container" .root }}
resources:
  requests: { cpu: 50m, memory: 64Mi }
  limits: { cpu: 500m, memory: 256Mi }
command:
  - sh
  - -c
  - | {{- .root.Files.Get (printf "files/%s.sh" .step) | replace "\r" "" | replace "$" "$$" | nindent 4 }}
{{- end }}

{{/* The variables with which a command reaches the cluster. */}}
{{- define "highwater.clientEnv" -}}
- { name: HIGHWATER_BOOTSTRAP, value: "{{ include "highwater.fullname" . }}.{{ .Release.Namespace }}.svc:9092" }
{{- if .Values.tls.enabled }}
- { name: HIGHWATER_TLS, value: /run/tls }
{{- end }}
{{- end }}

{{/* The job for repairs notes that a cluster has formed. Without that job, or from an older chart, any cluster may have data. */}}
{{- define "highwater.neverFormed" -}}
{{- $name := include "highwater.fullname" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $nodeList := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-nodes" $name) }}
{{- $wasReady := or ($running.status).readyReplicas (dig "metadata" "annotations" "highwater/has-formed" "" $nodeList) }}
{{- if and $nodeList (include "highwater.hasRepairJob" .) (not $wasReady) }}true{{ end }}
{{- end }}
