{{- $name := include "highwater.fullname" . }}
{{- $namespace := .Release.Namespace }}
{{- $running := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- /* `kubectl apply` would run the job for rollbacks, too. */}}
{{- $changes := list "upgrade" }}
{{- if include "highwater.seesKubernetes" . }}
{{- $changes = append $changes "rollback" }}
{{- end }}

{{- /* The pods that an unfinished rollout has replaced. */}}
{{- $replaced := list }}
{{- with $running.status }}
{{- if ne .currentRevision .updateRevision }}
{{- range $ordinal := until (int .replicas) }}
{{- $pod := lookup "v1" "Pod" $namespace (printf "%s-%d" $name $ordinal) }}
{{- $finished := $running.status.currentRevision }}
{{- if ne (dig "metadata" "labels" "controller-revision-hash" $finished $pod) $finished }}
{{- $replaced = append $replaced $pod.metadata.name }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- range $change := $changes }}
{{- with $ }}
---
# Runs before Helm changes anything: checks the change, and tells the cluster which nodes it will have.
apiVersion: batch/v1
kind: Job
metadata:
  {{- if eq $change "rollback" }}
  # With this name, Helm first deletes the revision's old job for repairs. That one would not run again, and can make a rollback fail.
  name: {{ include "highwater.newJobName" (dict "root" . "step" "repair") }}
  {{- else }}
  name: {{ include "highwater.hookName" (dict "root" . "step" "resize") }}
  {{- end }}
  {{- include "highwater.namespaceAndLabels" . | nindent 2 }}
  annotations:
    {{- if eq $change "rollback" }}
    helm.sh/hook: pre-rollback
    {{- else }}
    # An installation may take over a cluster that runs.
    helm.sh/hook: {{ if $running }}pre-install,{{ end }}pre-upgrade
    argocd.argoproj.io/hook: PreSync
    {{- end }}
    {{- include "highwater.hookPolicies" . | nindent 4 }}
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  {{- include "highwater.jobLifetime" . | nindent 2 }}
  template:
    metadata: {{- include "highwater.jobPodMetadata" . | nindent 6 }}
    spec:
      {{- include "highwater.hookPodSpec" . | nindent 6 }}
      containers:
        - {{- include "highwater.jobContainer" (dict "root" . "step" "resize") | nindent 10 }}
          env:
            {{- include "highwater.clientEnv" . | nindent 12 }}
            - { name: CHANGE, value: {{ $change }} }
            - { name: NAME, value: {{ quote $name }} }
            - { name: DOMAIN, value: {{ include "highwater.domain" . }} }
            - { name: PODS, value: {{ quote .Values.replicaCount }} }
            - { name: KUBECTL, value: "kubectl -n {{ $namespace }}" }
            - { name: RELEASE, value: {{ quote .Release.Name }} }
            {{- if eq $change "rollback" }}
            # Helm keeps this job for later, so a lookup would be outdated.
            - name: PODS_BEFORE
              valueFrom: { configMapKeyRef: { name: {{ $name }}-nodes, key: pods, optional: true } }
            {{- else }}
            - { name: PODS_BEFORE, value: "{{ ($running.spec).replicas }}" }
            - { name: HAS_FORMED, value: "{{ if and $running (not (include "highwater.neverFormed" .)) }}true{{ end }}" }
            - { name: REPLACED_PODS, value: {{ join " " $replaced | quote }} }
            - { name: ALLOW_UNSAFE_RESTART, value: "{{ if .Values.allowUnsafeRestart }}true{{ end }}" }
            - { name: POD_CHECKSUM, value: {{ include "highwater.nodePodChecksum" . | quote }} }
            - name: POD_CHECKSUM_BEFORE
              {{- if $running }}
              value: {{ dig "metadata" "annotations" "highwater/pod-checksum" "" $running | quote }}
              {{- else }}
              valueFrom: { configMapKeyRef: { name: {{ $name }}-nodes, key: pod-checksum, optional: true } }
              {{- end }}
            {{- if and .Values.tls.enabled (not .Values.tls.issuerRef) }}
            - { name: OWN_CERTIFICATE, value: /run/tls/tls.crt }
            {{- if .Values.external.enabled }}
            - { name: OUTSIDE_DOMAIN, value: {{ quote .Values.external.domain }} }
            {{- $advertised := printf "$(POD_NAME).%s" .Values.external.domain | quote }}
            - { name: IS_NEW_DOMAIN, value: "{{ if and $running (not (contains $advertised (toJson $running.spec))) }}true{{ end }}" }
            {{- end }}
            {{- end }}
            {{- end }}
          {{- if .Values.tls.enabled }}
          volumeMounts:
            - { name: tls, mountPath: /run/tls, readOnly: true }
      volumes:
        # Some tools run this job before a first installation, too, when cert-manager has not written the secret.
        - name: tls
          secret: { secretName: {{ include "highwater.tlsSecret" . | quote }}, defaultMode: 288, optional: true }
          {{- end }}
{{- end }}
{{- end }}
