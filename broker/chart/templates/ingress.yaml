{{- $ingress := default dict .Values.ingress }}
{{- if $ingress.enabled }}
{{- $name := include "highwater.fullname" . }}
{{- /* With TLS, logins work only over HTTPS. Controllers learn that from the port's name, its appProtocol, or an annotation. */}}
{{- $scheme := ternary "https" "http" .Values.tls.enabled }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-console
  {{- include "highwater.namespaceAndLabels" . | nindent 2 }}
  {{- with $ingress.serviceAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "highwater.selectorLabels" . | nindent 4 }}
  ports:
    - { name: {{ $scheme }}, appProtocol: {{ $scheme }}, port: 8080, targetPort: http }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name | quote }}
  {{- include "highwater.namespaceAndLabels" . | nindent 2 }}
  {{- $protocol := dict "nginx.ingress.kubernetes.io/backend-protocol" (upper $scheme) }}
  annotations: {{- merge dict (default dict $ingress.annotations) $protocol | toYaml | nindent 4 }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if or .Values.tls.enabled $ingress.tlsSecretName }}
  tls:
    - hosts: [{{ quote $ingress.host }}]
      {{- with $ingress.tlsSecretName }}
      secretName: {{ quote . }}
      {{- end }}
  {{- end }}
  rules:
    - host: {{ quote $ingress.host }}
      http:
        # Not all paths: /metrics needs no login.
        paths:
          {{- range $path := list "/" "/console" "/v1" "/subjects" "/schemas" "/config" "/mode" "/compatibility" "/contexts" "/associations" }}
          - path: {{ $path }}
            pathType: {{ ternary "Exact" "Prefix" (eq $path "/") }}
            backend: { service: { name: {{ $name }}-console, port: { number: 8080 } } }
          {{- end }}
{{- end }}
