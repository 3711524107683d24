{{/*
The init container that runs before the first pod founds a cluster. It restores the backup, and the other pods then join
as usual. Without backup.restore.enabled, it only makes sure that there is no backup.
*/}}
{{- define "plinth.restoreContainer" -}}
{{- $backup := .Values.backup -}}
{{- $first := printf "%s-0" (include "plinth.name" .) -}}
{{- $url := printf "%s://%s.%s:2380" (include "plinth.scheme" .Values.tls.peer) $first (include "plinth.domain" .) -}}
name: restore
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
command:
  - /bin/sh
  - -c
  - |
    data=/var/lib/etcd/data
    has_member() { [ -d "$data/member" ] && [ ! -s "$data/restore.unfinished" ]; }
    if [ "$POD_NAME" != {{ $first }} ] || has_member; then
      exit 0
    fi
    # A pod that has lost its volume must join its cluster, and not bring an older one to life beside it.
    if [ -s /etc/plinth/cluster/cluster-id ]; then
      echo "restoring nothing, because the ConfigMap names cluster $(cat /etc/plinth/cluster/cluster-id)"
      exit 0
    fi
    {{- if not ($backup.restore).enabled }}
    if found=$(plinth util backup list "$@" 2>&1); then
      advice="backup.url has the backup of another cluster. To restore it, set backup.restore.enabled. For an empty cluster, choose another backup.url"
    else
      case "$found" in *"there is no backup at this URL"*) exit 0 ;; esac
      advice="backup.url cannot be read, and may have a backup. Fix that error"
    fi
    printf '%s\n' "$found" "founding no cluster: $advice, or set backup.startEmpty. After a change of the values, delete this pod" >&2
    exit 1
    {{- else }}
    # One keyspace that the backup lacks must not keep the others from starting.
    plinth util backup restore --data-dir="$data" "$@" || has_member
    {{- end }}
  - restore
args:
  - {{ printf "--from=%s" $backup.url | quote }}
  {{- if $backup.encryptionSecret }}
  - --key-file=/etc/plinth/backup/key
  {{- end }}
  {{- if ($backup.restore).enabled }}
  {{- with $backup.restore.toTime }}
  - {{ printf "--to-time=%s" . | quote }}
  {{- end }}
  - --bump-revision={{ $backup.restore.bumpRevision | default 1000000000 | int64 }}
  - --mark-compacted
  - --name={{ $first }}
  - --initial-advertise-peer-urls={{ $url }}
  - --initial-cluster={{ $first }}={{ $url }}
  {{- range $backup.restore.extraArgs }}
  - {{ quote . }}
  {{- end }}
  {{- end }}
env:
  - name: POD_NAME
    valueFrom:
      fieldRef:
        fieldPath: metadata.name
  {{- with .Values.extraEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with $backup.credentialsSecret }}
envFrom:
  - secretRef:
      name: {{ quote . }}
{{- end }}
resources:
  {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  {{- toYaml .Values.containerSecurityContext | nindent 2 }}
volumeMounts:
  - {name: data, mountPath: /var/lib/etcd}
  - {name: cluster-record, mountPath: /etc/plinth/cluster, readOnly: true}
  {{- if $backup.encryptionSecret }}
  - {name: backup-key, mountPath: /etc/plinth/backup, readOnly: true}
  {{- end }}
  {{- if $backup.existingClaim }}
  - {name: backup, mountPath: /backup}
  {{- end }}
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}
