{{- $name := include "highwater.fullname" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
# Runs before Helm changes anything: tells the cluster of new nodes, and refuses to take away one that it still has.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-resize
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "highwater.labels" $ | nindent 4 }}
  annotations:
    # An installation may take over a cluster that runs.
    helm.sh/hook: {{ if $running }}pre-install,{{ end }}pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      {{- /* Another name than the nodes have, so that neither their services nor their budget count this pod. */}}
      {{- $own := dict "app.kubernetes.io/name" "highwater-resize" "app.kubernetes.io/instance" .Release.Name }}
      {{- $labels := merge $own (default dict (.Values.resizeJob).podLabels) (default dict .Values.podLabels) }}
      labels: {{- merge $labels (default dict .Values.commonLabels) | toYaml | nindent 8 }}
      {{- with (.Values.resizeJob).podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "highwater.podSpec" . | nindent 6 }}
      {{- /* An account that the chart creates may not exist yet. */}}
      {{- if and .Values.serviceAccount.name (not .Values.serviceAccount.create) }}
      serviceAccountName: {{ .Values.serviceAccount.name | quote }}
      {{- end }}
      restartPolicy: Never
      containers:
        - name: resize
          image: {{ include "highwater.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - sh
            - -c
            - | {{- .Files.Get "files/resize.sh" | replace "\r" "" | replace "$" "$$" | nindent 14 }}
          env:
            - { name: HIGHWATER_BOOTSTRAP, value: "{{ $name }}.{{ .Release.Namespace }}.svc:9092" }
            - { name: HOSTS, value: {{ include "highwater.hosts" . | replace "," " " | quote }} }
            - { name: IN_A_POD, value: "kubectl -n {{ .Release.Namespace }} exec {{ $name }}-0 --" }
            - name: FORGET_ROLLBACK
              value: kubectl -n {{ .Release.Namespace }} delete secret --selector owner=helm,name={{ .Release.Name }},status=pending-rollback
            - { name: PODS_BEFORE, value: "{{ ($running.spec).replicas }}" }
            {{- if .Values.tls.enabled }}
            - { name: HIGHWATER_TLS, value: /run/tls }
            {{- if not .Values.tls.issuerRef }}
            - { name: OWN_CERTIFICATE, value: /run/tls/tls.crt }
            {{- end }}
            {{- end }}
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { cpu: 500m, memory: 256Mi }
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          {{- if .Values.tls.enabled }}
          volumeMounts:
            - { name: tls, mountPath: /run/tls, readOnly: true }
      volumes:
        # Some tools run this job before a first installation, too, when cert-manager has not written the secret.
        - name: tls
          secret: { secretName: {{ include "highwater.tlsSecret" . | quote }}, defaultMode: 288, optional: true }
          {{- end }}
