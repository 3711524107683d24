# Gives each pod its host name. Members need it before they are ready, and while they leave.
apiVersion: v1
kind: Service
metadata:
  {{- include "plinth.metadata" (list . "-headless") | nindent 2 }}
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "plinth.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
    {{- include "plinth.keyspaceServicePorts" . }}
{{- $hasReplicas := gt (int .Values.readReplicaCount) 0 }}
{{- range $role := ternary (list "voter" "replica") (list "voter") $hasReplicas }}
{{- with $ }}
---
# Leads clients to the {{ $role }}s that are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "plinth.metadata" (list . (ternary "-replica" "" (eq $role "replica"))) | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "plinth.selector" . | nindent 4 }}
    {{- /* Pods of release 0.3.0 have no role. */}}
    {{- if $hasReplicas }}
    plinth/role: {{ $role }}
    {{- end }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    {{- include "plinth.keyspaceServicePorts" . }}
{{- end }}
{{- end }}
