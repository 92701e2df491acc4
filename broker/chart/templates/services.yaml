{{- $name := include "highwater.fullname" . }}
# Gives each pod a name. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- merge (dict "app.kubernetes.io/component" "nodes") (include "highwater.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "highwater.selectorLabels" $ | nindent 4 }}
  ports:
    - { name: kafka, port: 9092, targetPort: kafka, appProtocol: tcp }
    - { name: peer, port: 9093, targetPort: peer, appProtocol: tcp }
    - { name: http, port: 8080, targetPort: http }
---
# The first address of clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "highwater.labels" $ | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "highwater.selectorLabels" $ | nindent 4 }}
  ports:
    - { name: kafka, port: 9092, targetPort: kafka, appProtocol: tcp }
    - { name: http, port: 8080, targetPort: http }
