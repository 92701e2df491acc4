{{- if include "highwater.hasRacks" . }}
{{- /* These objects have no namespace, so their name has it. */}}
{{- $role := printf "%s:%s:rack" .Release.Namespace (include "highwater.fullname" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $role }}
  labels: {{- include "highwater.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $role }}
  labels: {{- include "highwater.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $role }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "highwater.serviceAccount" . | quote }}, namespace: {{ quote .Release.Namespace }} }
{{- end }}
