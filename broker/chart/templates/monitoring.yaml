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
      {{- with .Values.metrics.serviceMonitor.passwordSecret }}
      scheme: https
      tlsConfig:
        # Prometheus connects to the addresses of the pods, which the certificate does not have.
        serverName: {{ printf "%s.%s.svc" $name $.Release.Namespace | quote }}
        ca: { secret: { name: {{ include "highwater.tlsSecret" $ | quote }}, key: ca.crt } }
      basicAuth:
        username: { name: {{ $name }}-metrics-user, key: user }
        password: { name: {{ dir . | quote }}, key: {{ base . | quote }} }
      {{- end }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $job | quote }} }
{{- if .Values.metrics.serviceMonitor.passwordSecret }}
---
# A ServiceMonitor takes the name of its user only from a secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-metrics-user
  {{- include "highwater.namespaceAndLabels" . | nindent 2 }}
data:
  user: {{ default "prometheus" .Values.metrics.serviceMonitor.user | b64enc | quote }}
{{- end }}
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
