{{/* The pod template of the nodes. Any change restarts them all, so nothing in it may depend on replicaCount. */}}
{{- define "highwater.nodePod" -}}
{{- $name := include "highwater.fullname" . }}
{{- $external := .Values.external }}
{{- $bucket := .Values.bucket }}
{{- $hasRacks := include "highwater.hasRacks" . }}
{{- $httpHosts := include "highwater.serviceNames" . }}
{{- if and (.Values.ingress).enabled (not .Values.tls.enabled) }}
{{- $httpHosts = printf "%s,%s" $httpHosts .Values.ingress.host }}
{{- end }}
{{- $settings := dict "cluster.balance" "auto" "http.hosts" $httpHosts }}
{{- if (.Values.rack).readFromFollowers }}
{{- $_ := set $settings "replica.selector.class" "org.apache.kafka.common.replica.RackAwareReplicaSelector" }}
{{- end }}
{{- $ssoSecret := "" }}
{{- if (.Values.sso).enabled }}
{{- $settings = merge $settings (include "highwater.ssoSettings" . | fromYaml) }}
{{- $ssoSecret = .Values.sso.clientSecret }}
{{- end }}
{{- range $key, $value := .Values.settings }}
{{- $_ := set $settings $key $value }}
{{- end }}
{{- $selector := include "highwater.selectorLabels" . | fromYaml -}}
metadata:
  {{- /* Without the chart's version, which would restart the pods for no reason. */}}
  labels: {{- merge dict $selector (default dict .Values.podLabels) (default dict .Values.commonLabels) | toYaml | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "highwater.podSpec" . | nindent 2 }}
  # After the hook, a stop transfers leaderships and flushes all logs.
  terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds 90 }}
  {{- with include "highwater.serviceAccount" . }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  affinity:
    {{- if not (.Values.affinity).podAntiAffinity }}
    podAntiAffinity: {{- include "highwater.podAntiAffinity" . | nindent 6 }}
    {{- end }}
    {{- range $kind, $rules := .Values.affinity }}
    {{- if $rules }}
    {{ $kind }}: {{- toYaml $rules | nindent 6 }}
    {{- end }}
    {{- end }}
  topologySpreadConstraints:
    {{- $zones := dict "topologyKey" (include "highwater.zoneLabel" .) "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" }}
    {{- range default (list $zones) .Values.topologySpreadConstraints }}
    {{- /* Without a selector, a constraint would count no pods. */}}
    - {{ set (deepCopy .) "labelSelector" (default (dict "matchLabels" $selector) .labelSelector) | toJson }}
    {{- end }}
  {{- if $hasRacks }}
  # Only this container gets a token for the API of Kubernetes.
  initContainers:
    - name: rack
      {{- include "highwater.container" . | nindent 6 }}
      # Those of the node, so that the pod keeps its class of service.
      resources: {{- toYaml .Values.resources | nindent 8 }}
      command: [sh, -c, 'highwater kubernetes rack "$HOST" "$LABEL" > /run/rack/rack.toml']
      env:
        - { name: HOST, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
        - { name: LABEL, value: {{ include "highwater.zoneLabel" . | quote }} }
      volumeMounts:
        - { name: rack, mountPath: /run/rack }
        - { name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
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
        # A variable of its own, because server-side apply cannot turn the value of another tool into a reference.
        - name: NODE_LIST
          valueFrom: { configMapKeyRef: { name: {{ $name }}-nodes, key: hosts } }
        # A node finds itself in this list by its host name. Its id is its position.
        - name: HIGHWATER_NODES
          value: "$(NODE_LIST)"
        {{- if not ((.Values.resources).limits).memory }}
        # A node reads a limit from its cgroup, also after a resize. Without one, it would plan with the memory of the host.
        - name: POD_MEMORY_REQUEST
          valueFrom: { resourceFieldRef: { resource: requests.memory, divisor: "1" } }
        {{- end }}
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
        {{- if $hasRacks }}
        - { name: HIGHWATER_CONFIG, value: "/etc/highwater/highwater.toml,/run/rack/rack.toml" }
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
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
      resources: {{- toYaml .Values.resources | nindent 8 }}
      securityContext: {{- toYaml .Values.securityContext | nindent 8 }}
      volumeMounts:
        - { name: data, mountPath: /var/lib/highwater }
        {{- if .Values.tls.enabled }}
        - { name: tls, mountPath: /run/tls, readOnly: true }
        {{- end }}
        {{- if $bucket.existingClaim }}
        - { name: bucket, mountPath: {{ trimPrefix "file://" $bucket.url | quote }} }
        {{- end }}
        {{- if $hasRacks }}
        - { name: rack, mountPath: /run/rack, readOnly: true }
        {{- end }}
        {{- if $ssoSecret }}
        - { name: sso, mountPath: /run/sso, readOnly: true }
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if or .Values.tls.enabled $bucket.existingClaim $hasRacks .Values.extraVolumes }}
  volumes:
    {{- with $bucket.existingClaim }}
    - name: bucket
      persistentVolumeClaim: { claimName: {{ quote . }} }
    {{- end }}
    {{- if .Values.tls.enabled }}
    - name: tls
      secret: { secretName: {{ include "highwater.tlsSecret" . | quote }}, defaultMode: 288 } # 0440
    {{- end }}
    {{- if $hasRacks }}
    - { name: rack, emptyDir: { medium: Memory } }
    - {{ include "highwater.apiTokenVolume" . | fromYaml | toJson }}
    {{- end }}
    {{- with $ssoSecret }}
    - name: sso
      secret: { secretName: {{ dir . | quote }}, defaultMode: 288, items: [{ key: {{ base . | quote }}, path: client-secret }] }
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "highwater.nodePodChecksum" -}}
{{ include "highwater.nodePod" . | fromYaml | toJson | sha256sum }}
{{- end }}

{{- define "highwater.ssoSettings" -}}
{{- $url := .Values.sso.url }}
{{- if and (not $url) (.Values.ingress).enabled }}
{{- $url = printf "https://%s" .Values.ingress.host }}
{{- end }}
{{- with .Values.sso }}
# All but the last are the default, which clients may use already.
sasl.enabled.mechanisms: SCRAM-SHA-512,SCRAM-SHA-256,PLAIN,OAUTHBEARER
sasl.oauthbearer.expected.issuer: {{ required "sso.issuer is empty: set it to the issuer in the provider's tokens" .issuer | quote }}
sasl.oauthbearer.jwks.endpoint.url: {{ required "sso.jwksUrl is empty: set it to the provider's jwks_uri" .jwksUrl | quote }}
sasl.oauthbearer.expected.audience: {{ quote .clientId }}
sso.client.id: {{ required "sso.clientId is empty: register a client at the provider, and set its id" .clientId | quote }}
{{- with $url }}
sso.url: {{ quote . }}
{{- end }}
{{- with .groupsClaim }}
sso.groups.claim: {{ quote . }}
{{- end }}
{{- with .clientSecret }}
sso.client.secret.file: /run/sso/client-secret
{{- end }}
{{- end }}
{{- end }}
