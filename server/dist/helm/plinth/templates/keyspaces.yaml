{{- define "plinth.jobPod" -}}
{{- $name := include "plinth.name" . -}}
{{- $job := .Values.keyspaceJob | default dict -}}
{{- $client := .Values.tls.client -}}
{{- $passwordSecret := include "plinth.passwordSecret" . -}}
{{- $membersSecret := $client.existingSecret | default (print $name "-client-tls") -}}
{{- /* The pods' host names lead to the main store whatever names it has. */ -}}
{{- $endpoints := list -}}
{{- range until (int .Values.replicaCount) -}}
  {{- $endpoints = append $endpoints (printf "%s://%s-%d.%s:2379" (include "plinth.scheme" $client) $name . (include "plinth.domain" $)) -}}
{{- end -}}
metadata:
  labels:
    {{- merge (include "plinth.jobSelector" . | fromYaml) ($job.podLabels | default dict) | toYaml | nindent 4 }}
  {{- with $job.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- include "plinth.podSecurityContext" . | nindent 4 }}
  {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
  {{- with get $.Values $field }}
  {{- dict $field . | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  containers:
    - name: keyspaces
      image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [/bin/sh, /etc/plinth/keyspaces/run.sh]
      env:
        - {name: ETCDCTL_ENDPOINTS, value: {{ join "," $endpoints | quote }}}
        # The defaults are too short for a login on a busy node.
        - {name: ETCDCTL_DIAL_TIMEOUT, value: 15s}
        - {name: ETCDCTL_COMMAND_TIMEOUT, value: 30s}
        {{- if $client.enabled }}
        - {name: ETCDCTL_CACERT, value: /etc/plinth/ca/ca.crt}
        {{- end }}
        {{- if $client.requireCertificate }}
        - {name: ETCDCTL_CERT, value: /etc/plinth/client/tls.crt}
        - {name: ETCDCTL_KEY, value: /etc/plinth/client/tls.key}
        {{- end }}
        {{- if $passwordSecret }}
        - {name: ETCDCTL_USER, value: root}
        - {name: PASSWORD_FILE, value: /etc/plinth/auth/root-password}
        {{- end }}
      resources:
        {{- $job.resources | default dict | toYaml | nindent 8 }}
      securityContext:
        {{- toYaml .Values.containerSecurityContext | nindent 8 }}
      volumeMounts:
        - {name: scripts, mountPath: /etc/plinth/keyspaces, readOnly: true}
        {{- if $client.enabled }}
        - {name: ca, mountPath: /etc/plinth/ca, readOnly: true}
        {{- end }}
        {{- if $client.requireCertificate }}
        - {name: client-tls, mountPath: /etc/plinth/client, readOnly: true}
        {{- end }}
        {{- if $passwordSecret }}
        - {name: auth, mountPath: /etc/plinth/auth, readOnly: true}
        {{- end }}
  volumes:
    - name: scripts
      configMap:
        name: {{ $name }}-keyspaces
    {{- if $client.enabled }}
    - name: ca
      secret:
        secretName: {{ quote $membersSecret }}
        items:
          - {key: ca.crt, path: ca.crt}
    {{- end }}
    {{- if $client.requireCertificate }}
    - name: client-tls
      secret:
        secretName: {{ $job.existingSecret | default $client.existingSecret | default (print $name "-keyspaces-tls") | quote }}
    {{- end }}
    {{- with $passwordSecret }}
    - name: auth
      secret:
        secretName: {{ quote . }}
        items:
          - {key: {{ quote $.Values.auth.existingSecretKey }}, path: root-password}
    {{- end }}
{{- end -}}

{{- if include "plinth.hasJob" . }}
{{- $pod := include "plinth.jobPod" . }}
{{- $script := include "plinth.applyScript" . }}
{{- $seconds := (.Values.keyspaceJob).timeoutSeconds | default 600 | int }}
# Each attempt reads this anew, so a Job of earlier values that is still trying ends with the current ones.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "plinth.metadata" (list . "-keyspaces") | nindent 2 }}
data:
  run.sh: |
    if [ -n "${PASSWORD_FILE-}" ]; then
      ETCDCTL_PASSWORD=$(tr -d '\r\n' <"$PASSWORD_FILE") || exit
      export ETCDCTL_PASSWORD
    fi
    # Not the Job's deadline, which would delete the pod with its log.
    end=$(($(date +%s) + {{ $seconds }}))
    until sh "${0%/*}/apply.sh"; do
      if [ "$(date +%s)" -ge "$end" ]; then
        echo "Giving up after {{ $seconds }} s (keyspaceJob.timeoutSeconds)." >&2
        exit 1
      fi
      echo "Trying again in 5 s: the members may be starting, or waiting for a new certificate." >&2
      sleep 5
    done
  apply.sh: |
    {{- $script | nindent 4 }}
---
# Helm runs it as a hook. For kubectl apply, which cannot change a Job, other values give it another name.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "plinth.metadata" (list . (print "-ks-" (print $pod $script $seconds | sha256sum | trunc 7))) | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 1
  ttlSecondsAfterFinished: 600
  template:
    {{- $pod | nindent 4 }}
{{- end }}
