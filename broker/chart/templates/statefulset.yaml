{{- $name := include "highwater.fullname" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "highwater.labels" $ | nindent 4 }}
  # The next upgrade sees by this whether it restarts the pods.
  annotations:
    highwater/pod-checksum: {{ include "highwater.nodePodChecksum" . | quote }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-nodes
  # No node is ready before a majority runs.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    {{- if or .Values.allowUnsafeRestart (include "highwater.neverFormed" .) }}
    # Without a partition, a broken pod that is deleted before its turn may get its old values again.
    rollingUpdate: { partition: 0 }
    {{- end }}
  selector:
    matchLabels: {{- include "highwater.selectorLabels" . | nindent 6 }}
  template: {{- include "highwater.nodePod" . | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ ternary "" . (eq . "-") | quote }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.persistence.size }} }
