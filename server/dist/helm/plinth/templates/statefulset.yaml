{{- include "plinth.check" . -}}
{{- include "plinth.checkKeyspaces" . -}}
{{- $name := include "plinth.name" . -}}
{{- $tls := .Values.tls -}}
{{- $backup := .Values.backup -}}
{{- $passwordSecret := include "plinth.passwordSecret" . -}}
{{- range $role := ternary (list "voter" "replica") (list "voter") (gt (int .Values.readReplicaCount) 0) }}
{{- $isReplica := eq $role "replica" }}
{{- /* A warm voter does not help the clients of the replicas' Service. */}}
{{- $waitsForWarmUp := and (not (empty $.Values.waitForWarmUp)) (not $isReplica) }}
{{- $readsBackup := and $backup.url (or ($backup.restore).enabled (not $backup.startEmpty)) (not $isReplica) }}
{{- with $ }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "plinth.metadata" (list . (ternary "-replica" "" $isReplica)) | nindent 2 }}
spec:
  replicas: {{ ternary .Values.readReplicaCount .Values.replicaCount $isReplica }}
  serviceName: {{ $name }}-headless
  # No member is ready without a quorum, so the pods must not wait for each other. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # Without this, a pod that is deleted during an update comes back with the old settings.
    rollingUpdate:
      partition: 0
  minReadySeconds: 5
  selector:
    matchLabels:
      {{- include "plinth.selector" . | nindent 6 }}
      {{- /* The voters' selector cannot change. A StatefulSet takes only pods that have its name, so the overlap is harmless. */}}
      {{- if $isReplica }}
      plinth/role: replica
      {{- end }}
  template:
    # Nothing here depends on the number of pods, so scaling restarts no pod.
    metadata:
      labels:
        {{- merge (dict "plinth/role" $role) (include "plinth.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: true
      # A service named etcd would set ETCD_ variables, which the server takes as flags.
      enableServiceLinks: false
      # An update deletes a pod even if another one is down. Its member then keeps the quorum for this long.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 1800 | int }}
      securityContext:
        {{- include "plinth.podSecurityContext" . | nindent 8 }}
      {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" "affinity" }}
      {{- with get $.Values $field }}
      {{- dict $field . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- if and (not .Values.affinity) (ne .Values.podAntiAffinity "none") }}
      {{- $labels := dict "matchLabels" (include "plinth.selector" . | fromYaml) }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $labels }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinity "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 12 }}
          {{- end }}
      {{- end }}
      {{- if $readsBackup }}
      initContainers:
        - {{ include "plinth.restoreContainer" . | indent 10 | trim }}
      {{- end }}
      containers:
        - name: plinth
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/local/bin/etcd]
          args:
            - --stateful-set
            {{- if $isReplica }}
            - --replica
            {{- end }}
            # The most replicas, and one new voter.
            - --max-learners=10
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/etcd/data
            - --listen-peer-urls={{ include "plinth.scheme" $tls.peer }}://0.0.0.0:2380
            - {{ include "plinth.peerUrlFlag" . }}
            - --listen-client-urls={{ include "plinth.scheme" $tls.client }}://0.0.0.0:2379
            - --advertise-client-urls={{ include "plinth.scheme" $tls.client }}://$(POD_NAME).{{ include "plinth.domain" . }}:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            {{- if $tls.client.enabled }}
            - --cert-file=/etc/plinth/client/tls.crt
            - --key-file=/etc/plinth/client/tls.key
            {{- end }}
            {{- if $tls.client.requireCertificate }}
            - --trusted-ca-file=/etc/plinth/client/ca.crt
            - --client-cert-auth
            {{- end }}
            {{- if $tls.peer.enabled }}
            - --peer-cert-file=/etc/plinth/peer/tls.crt
            - --peer-key-file=/etc/plinth/peer/tls.key
            - --peer-trusted-ca-file=/etc/plinth/peer/ca.crt
            - --peer-client-cert-auth
            {{- end }}
            {{- if and (include "plinth.memberName" .) (not (contains "-peer-cert-allowed-" (join " " .Values.extraArgs))) }}
            - --peer-cert-allowed-hostname={{ include "plinth.memberName" . }}
            {{- end }}
            {{- if $passwordSecret }}
            - --root-password-file=/etc/plinth/auth/root-password
            {{- end }}
            {{- if $waitsForWarmUp }}
            - --warm-up=true
            {{- end }}
            {{- if .Values.autopilot }}
            - --autopilot
            {{- end }}
            {{- with $backup.url }}
            - {{ printf "--backup-url=%s" . | quote }}
            {{- if $backup.encryptionSecret }}
            - --backup-key-file=/etc/plinth/backup/key
            {{- end }}
            {{- end }}
            {{- with .Values.autoCompaction.retention }}
            - --auto-compaction-mode={{ $.Values.autoCompaction.mode }}
            - --auto-compaction-retention={{ kindIs "string" . | ternary . (int64 .) }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $backup.credentialsSecret }}
          envFrom:
            - secretRef:
                name: {{ quote . }}
          {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
            {{- range include "plinth.keyspacePorts" . | fromJsonArray }}
            - {name: keyspace-{{ . }}, containerPort: {{ . }}}
            {{- end }}
          {{- /* A member can serve with a hung disk. Rolling updates and evictions must not count on it. */}}
          {{- $ready := ternary "/readyz?disk_stall&prefer_warm" "/readyz?disk_stall" $waitsForWarmUp }}
          {{- range $probe, $path := dict "startupProbe" "/livez" "livenessProbe" "/livez" "readinessProbe" $ready }}
          {{ $probe }}:
            {{- merge (dict "httpGet" (dict "path" $path "port" "metrics")) (get $.Values $probe) | toYaml | nindent 12 }}
            {{- if ne $probe "readinessProbe" }}
            terminationGracePeriodSeconds: 60
            {{- end }}
          {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- toYaml .Values.containerSecurityContext | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            {{- range $port := list "client" "peer" }}
            {{- if (get $tls $port).enabled }}
            - {name: {{ $port }}-tls, mountPath: /etc/plinth/{{ $port }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- if $passwordSecret }}
            - {name: auth, mountPath: /etc/plinth/auth, readOnly: true}
            {{- end }}
            {{- if $backup.encryptionSecret }}
            - {name: backup-key, mountPath: /etc/plinth/backup, readOnly: true}
            {{- end }}
            {{- if $backup.existingClaim }}
            - {name: backup, mountPath: /backup}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- range $port := list "client" "peer" }}
        {{- $own := get $tls $port }}
        {{- if $own.enabled }}
        - name: {{ $port }}-tls
          secret:
            secretName: {{ $own.existingSecret | default (printf "%s-%s-tls" $name $port) | quote }}
        {{- end }}
        {{- end }}
        {{- with $passwordSecret }}
        - name: auth
          secret:
            secretName: {{ quote . }}
            items:
              - {key: {{ quote $.Values.auth.existingSecretKey }}, path: root-password}
        {{- end }}
        {{- with $backup.encryptionSecret }}
        - name: backup-key
          secret:
            secretName: {{ quote . }}
        {{- end }}
        {{- with $backup.existingClaim }}
        - name: backup
          persistentVolumeClaim:
            claimName: {{ quote . }}
        {{- end }}
        {{- if $readsBackup }}
        - name: cluster-record
          configMap:
            name: {{ $name }}-cluster
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
{{- end }}
{{- end }}
