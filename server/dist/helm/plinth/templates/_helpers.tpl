{{/* With "helm upgrade --reuse-values", a value that is newer than the release is missing. So those need a default here. */}}

{{/* Kubernetes adds 11 characters to a StatefulSet's name for a label of at most 63. */}}
{{- define "plinth.name" -}}
{{- $name := ternary .Release.Name (printf "%s-plinth" .Release.Name) (contains "plinth" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | replace "." "-" | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{/* What follows a pod's name in its host name. */}}
{{- define "plinth.domain" -}}
{{ include "plinth.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "plinth.selector" -}}
app.kubernetes.io/name: plinth
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Name, namespace and labels. Takes the chart's context and the suffix of the name. */}}
{{- define "plinth.metadata" -}}
{{- $ := index . 0 -}}
name: {{ include "plinth.name" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "plinth.selector" $ | nindent 2 }}
  app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  helm.sh/chart: {{ printf "%s-%s" $.Chart.Name $.Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* Takes the values of one port, tls.client or tls.peer. */}}
{{- define "plinth.scheme" -}}
{{ ternary "https" "http" .enabled }}
{{- end -}}

{{/* The secret with the root password; empty without authentication. */}}
{{- define "plinth.passwordSecret" -}}
{{- if .Values.auth.existingSecret -}}
{{ .Values.auth.existingSecret }}
{{- else if .Values.auth.rootPassword -}}
{{ include "plinth.name" . }}-root
{{- end -}}
{{- end -}}

{{/* The name that only members have in their certificates, if clients get theirs from the same issuer. No wildcard of
the client port's certificate covers it. */}}
{{- define "plinth.memberName" -}}
{{- $tls := .Values.tls -}}
{{- if and $tls.peer.enabled (not $tls.peer.existingSecret) $tls.certManager.issuerRef -}}
member.peer.{{ include "plinth.domain" . }}
{{- end -}}
{{- end -}}

{{- define "plinth.podSecurityContext" -}}
{{- $context := deepCopy (.Values.podSecurityContext | default dict) -}}
{{- $asked := toString .Values.openShift -}}
{{- if or (eq $asked "true") (and (ne $asked "false") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
  {{- range $id := list "runAsUser" "runAsGroup" "fsGroup" -}}
    {{- if eq (get $context $id | int) 65532 -}}
      {{- $_ := unset $context $id -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

{{/* Refuses values that contradict each other, or that would cut the members off from each other. */}}
{{- define "plinth.check" -}}
{{- $tls := .Values.tls -}}
{{- range $port := list "client" "peer" -}}
  {{- $own := get $tls $port -}}
  {{- if and $own.enabled (not $own.existingSecret) (not $tls.certManager.enabled) -}}
    {{- fail (printf "tls.%s.enabled needs tls.%s.existingSecret or tls.certManager.enabled" $port $port) -}}
  {{- end -}}
  {{- if and (not $own.enabled) (or $own.existingSecret $own.requireCertificate) -}}
    {{- fail (printf "the other values of tls.%s need tls.%s.enabled" $port $port) -}}
  {{- end -}}
{{- end -}}
{{- if and $tls.certManager.enabled (not $tls.client.enabled) (not $tls.peer.enabled) -}}
  {{- fail "tls.certManager.enabled needs tls.client.enabled or tls.peer.enabled" -}}
{{- end -}}
{{- if and .Values.auth.rootPassword .Values.auth.existingSecret -}}
  {{- fail "set either auth.rootPassword or auth.existingSecret" -}}
{{- end -}}
{{- if and (hasPrefix "file:" .Values.backup.url) (not .Values.backup.existingClaim) (not .Values.extraVolumes) -}}
  {{- fail "a backup.url with file: needs backup.existingClaim, which all pods mount at /backup" -}}
{{- end -}}
{{- if and (.Values.backup.restore).enabled (not .Values.backup.url) -}}
  {{- fail "backup.restore.enabled needs backup.url" -}}
{{- end -}}
{{- if and (gt (int .Values.readReplicaCount) 0) (gt (len (include "plinth.name" .)) 44) -}}
  {{- fail "readReplicaCount needs a name of at most 44 characters; see fullnameOverride" -}}
{{- end -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "plinth.name" .) -}}
  {{- $flag := include "plinth.peerUrlFlag" $ -}}
  {{- if not (has $flag (first .spec.template.spec.containers).args) -}}
    {{- fail "tls.peer.enabled and clusterDomain are part of the members' URLs, and cannot change after the installation" -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "plinth.peerUrlFlag" -}}
--initial-advertise-peer-urls={{ include "plinth.scheme" .Values.tls.peer }}://$(POD_NAME).{{ include "plinth.domain" . }}:2380
{{- end -}}
