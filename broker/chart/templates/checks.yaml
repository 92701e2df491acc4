{{- /* Rejects values that the schema allows, but that would have no effect or do harm together. */}}
{{- $name := include "highwater.fullname" . }}
{{- /* Names have at most 63 characters, and the longest suffix is -499-external. */}}
{{- $limit := ternary 50 52 .Values.external.enabled }}
{{- if or (gt (len $name) $limit) (not (regexMatch "^[a-z][-a-z0-9]*$" $name)) }}
{{- fail (printf "%s cannot name services: set fullnameOverride to at most %d small letters, digits and '-', with a letter first" $name $limit) }}
{{- end }}

{{- if eq (int .Values.replicaCount) 2 }}
{{- fail "replicaCount is 2, and such a cluster stops while one node is down: use 1, or 3 or more" }}
{{- end }}

{{- if and (not .Values.tls.enabled) (or .Values.tls.secretName .Values.tls.issuerRef) }}
{{- fail "tls.secretName and tls.issuerRef have no effect without tls.enabled=true: set it, or remove them" }}
{{- end }}

{{- range $key, $_ := .Values.settings }}
{{- if regexMatch "^(node.(id|dir|kafka|http|peer|advertise)|cluster.nodes|tls.dir|broker.id|log.dirs?|(advertised.)?listeners|controller.quorum.voters)$" (trim (lower $key)) }}
{{- fail (printf "settings has %s, which the chart sets itself: remove it" $key) }}
{{- end }}
{{- end }}

{{- with .Values.bucket }}
{{- if and (not .url) (or .region .endpoint .existingSecret .backupEverySeconds) }}
{{- fail "the other values of bucket have no effect without bucket.url: set it, or remove them" }}
{{- end }}
{{- if ne (hasPrefix "file://" (default "" .url)) (not (empty .existingClaim)) }}
{{- fail "a folder as the bucket needs both bucket.url=file:///PATH and bucket.existingClaim" }}
{{- end }}
{{- end }}

{{- with .Values.external }}
{{- if and .enabled (not $.Values.tls.enabled) (not .allowWithoutTls) }}
{{- fail "external.enabled without TLS lets everybody read and delete everything: set tls.enabled=true, or external.allowWithoutTls=true" }}
{{- end }}
{{- if and .enabled (not .domain) (or $.Values.tls.enabled (eq .type "LoadBalancer")) }}
{{- fail "external.domain is empty, and load balancers and certificates need names: set it, and point POD.DOMAIN at the service of each pod" }}
{{- end }}
{{- if and .loadBalancerSourceRanges (ne .type "LoadBalancer") }}
{{- fail "external.loadBalancerSourceRanges does not protect node ports: remove it, and use a firewall" }}
{{- end }}
{{- end }}

{{- if and .Values.metrics.prometheusRule.enabled (not .Values.metrics.serviceMonitor.enabled) }}
{{- fail "metrics.prometheusRule needs the job of the ServiceMonitor: set metrics.serviceMonitor.enabled=true" }}
{{- end }}

{{- if and .Values.metrics.serviceMonitor.passwordSecret (not .Values.tls.enabled) }}
{{- fail "metrics.serviceMonitor.passwordSecret has no effect on nodes without logins: set tls.enabled=true, or remove it" }}
{{- end }}

{{- if and (or .Values.tls.issuerRef .Values.tls.extraDnsNames) (not (.Values.tls.issuerRef).name) }}
{{- fail "tls.issuerRef.name is empty: name an issuer of cert-manager, or remove tls.issuerRef and tls.extraDnsNames" }}
{{- end }}

{{- if and .Values.serviceAccount.annotations (not .Values.serviceAccount.create) }}
{{- fail "serviceAccount.annotations have no effect without serviceAccount.create=true: set it, or remove them" }}
{{- end }}

{{- if include "highwater.hasRacks" . }}
{{- range $key, $_ := .Values.settings }}
{{- if regexMatch "^(node|broker).rack$" (trim (lower $key)) }}
{{- fail (printf "settings has %s, which would give all nodes one rack in spite of rack.enabled: remove it" $key) }}
{{- end }}
{{- end }}
{{- range .Values.extraEnv }}
{{- if and (eq .name "HIGHWATER_CONFIG") (not (contains "/run/rack/rack.toml" (default "" .value))) }}
{{- fail "HIGHWATER_CONFIG of extraEnv hides the file of rack.enabled: add ,/run/rack/rack.toml to it" }}
{{- end }}
{{- end }}
{{- end }}

{{- if and (.Values.ingress).enabled (not .Values.ingress.host) }}
{{- fail "ingress.host is empty: set it to the name of the console, as in kafka.example" }}
{{- end }}
{{- if and (.Values.ingress).enabled (not .Values.tls.enabled) (not .Values.ingress.allowWithoutTls) }}
{{- fail "ingress.enabled without TLS publishes a console without logins: set tls.enabled=true, or ingress.allowWithoutTls=true and the setting http.open" }}
{{- end }}

{{- if and (.Values.sso).enabled (not .Values.tls.enabled) }}
{{- fail "sso.enabled has no effect without TLS, where nobody logs in: set tls.enabled=true" }}
{{- end }}

{{- range .Values.prune }}
{{- $kind := replace "-" "_" . }}
{{- if and (ne $kind "settings") (kindIs "invalid" (dig $kind nil (default dict $.Values.declared))) }}
{{- fail (printf "prune has %s, and would delete them all, because declared names none: set declared.%s to %s if you mean that" $kind $kind (ternary "[]" "{}" (eq $kind "acls"))) }}
{{- end }}
{{- end }}

{{- range $key, $archiver := .Values.archivers }}
{{- if $archiver }}
{{- if and $.Values.tls.enabled (not (and $archiver.user $archiver.passwordSecret)) }}
{{- fail (printf "archivers.%s has no login, which a cluster with TLS needs: set its user and passwordSecret" $key) }}
{{- end }}
{{- if and (hasPrefix "/" (default "" $archiver.to)) (not $archiver.existingClaim) }}
{{- fail (printf "archivers.%s writes to a folder, which would end with its pod: set its existingClaim" $key) }}
{{- end }}
{{- if and $archiver.existingClaim (not (hasPrefix "/" (default "" $archiver.to))) }}
{{- fail (printf "archivers.%s has an existingClaim, but no folder to mount it at: set its `to` to one, as in /lake/orders" $key) }}
{{- end }}
{{- end }}
{{- end }}
