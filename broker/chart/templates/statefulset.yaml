{{- $name := include "highwater.fullname" . }}
{{- $external := .Values.external }}
{{- $bucket := .Values.bucket }}
{{- $settings := dict "cluster.balance" "auto" "http.hosts" (include "highwater.serviceNames" .) }}
{{- range $key, $value := .Values.settings }}
{{- $_ := set $settings $key $value }}
{{- end }}
{{- $selector := include "highwater.selectorLabels" . | fromYaml }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "highwater.labels" $ | nindent 4 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-nodes
  # No node is ready before a majority runs.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      {{- /* Without the chart's version, which would restart the pods for no reason. */}}
      labels: {{- merge dict $selector (default dict .Values.podLabels) (default dict .Values.commonLabels) | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "highwater.podSpec" . | nindent 6 }}
      # After the hook, a stop transfers leaderships and flushes all logs.
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds 90 }}
      {{- with include "highwater.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      affinity:
        {{- if not (.Values.affinity).podAntiAffinity }}
        podAntiAffinity: {{- include "highwater.podAntiAffinity" . | nindent 10 }}
        {{- end }}
        {{- range $kind, $rules := .Values.affinity }}
        {{- if $rules }}
        {{ $kind }}: {{- toYaml $rules | nindent 10 }}
        {{- end }}
        {{- end }}
      topologySpreadConstraints:
        {{- $zones := dict "topologyKey" "topology.kubernetes.io/zone" "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" }}
        {{- range default (list $zones) .Values.topologySpreadConstraints }}
        {{- /* Without a selector, a constraint would count no pods. */}}
        - {{ set (deepCopy .) "labelSelector" (default (dict "matchLabels" $selector) .labelSelector) | toJson }}
        {{- end }}
      containers:
        - name: highwater
          image: {{ include "highwater.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if and $external.enabled (eq $external.type "NodePort") }}
          # Each pod has another port, and Kubernetes cannot add numbers.
          command:
            - sh
            - -ec
            - |
              case $EXTERNAL_HOST in *:*) EXTERNAL_HOST="[$EXTERNAL_HOST]" ;; esac
              port=$$(({{ $external.firstNodePort }} + ${POD_NAME##*-}))
              exec highwater "$@" --external "$EXTERNAL_HOST:$port"
            - sh
          {{- end }}
          args:
            - serve
            {{- range $key, $value := $settings }}
            {{- if not (kindIs "invalid" $value) }}
            - {{ printf "-D%s=%s" $key (include "highwater.settingValue" $value) | quote }}
            {{- end }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # A node finds itself in this list by its host name. Its id is its position.
            - name: HIGHWATER_NODES
              value: {{ include "highwater.hosts" . }}
            - name: HIGHWATER_NODE__ADVERTISE
              value: $(POD_NAME).{{ include "highwater.domain" . }}:9092
            {{- with $bucket.url }}
            - { name: HIGHWATER_KAFKA__REMOTE_BUCKET, value: {{ quote . }} }
            {{- end }}
            {{- with $bucket.region }}
            - { name: HIGHWATER_KAFKA__REMOTE_REGION, value: {{ quote . }} }
            {{- end }}
            {{- with $bucket.endpoint }}
            - { name: HIGHWATER_KAFKA__REMOTE_ENDPOINT, value: {{ quote . }} }
            {{- end }}
            {{- with $bucket.backupEverySeconds }}
            - { name: HIGHWATER_KAFKA__REMOTE_BACKUP_MS, value: {{ mul . 1000 | quote }} }
            {{- end }}
            {{- if .Values.tls.enabled }}
            - { name: HIGHWATER_TLS, value: /run/tls }
            {{- end }}
            {{- if $external.enabled }}
            - name: EXTERNAL_HOST
              {{- if $external.domain }}
              value: $(POD_NAME).{{ $external.domain }}
              {{- else }}
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
              {{- end }}
            {{- if eq $external.type "LoadBalancer" }}
            - { name: HIGHWATER_EXTERNAL, value: "$(EXTERNAL_HOST):{{ $external.port }}" }
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $bucket.existingSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: peer, containerPort: 9093 }
            - { name: http, containerPort: 8080 }
          # A rollout goes on while another pod is down, so each pod waits for that one itself.
          lifecycle:
            preStop:
              exec: { command: [highwater, health, --may-stop, {{ .Values.stopWaitSeconds }}s] }
          # Rollouts and evictions take the next pod once this one is ready.
          readinessProbe:
            httpGet: { path: /caught-up, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          # The node answers this during a long recovery, too.
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/highwater }
            {{- if .Values.tls.enabled }}
            - { name: tls, mountPath: /run/tls, readOnly: true }
            {{- end }}
            {{- if $bucket.existingClaim }}
            - { name: bucket, mountPath: {{ trimPrefix "file://" $bucket.url | quote }} }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or .Values.tls.enabled $bucket.existingClaim .Values.extraVolumes }}
      volumes:
        {{- with $bucket.existingClaim }}
        - name: bucket
          persistentVolumeClaim: { claimName: {{ quote . }} }
        {{- end }}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret: { secretName: {{ include "highwater.tlsSecret" . | quote }}, defaultMode: 288 } # 0440
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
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
