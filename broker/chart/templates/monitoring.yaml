{{- $name := include "highwater.fullname" . }}
{{- /* With the namespace, so that two clusters of one name do not share their alerts. */}}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
{{- if .Values.metrics.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge dict (default dict .Values.metrics.serviceMonitor.labels) (include "highwater.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  # Only one of the services, so that each pod is scraped once.
  selector:
    matchLabels:
      {{- include "highwater.selectorLabels" $ | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: http
      interval: {{ .Values.metrics.serviceMonitor.interval }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $job | quote }} }
{{- end }}
{{- if .Values.metrics.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge dict (default dict .Values.metrics.prometheusRule.labels) (include "highwater.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yaml" | replace "<job>" $job | fromYaml | toYaml | nindent 2 }}
{{- end }}
