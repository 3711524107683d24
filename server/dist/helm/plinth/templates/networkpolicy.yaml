{{- if .Values.networkPolicy.enabled }}
{{- /* Only the user knows who should reach the store. A release that already has such a Service may have further policies. */}}
{{- if and (ne .Values.service.type "ClusterIP") (not .Values.networkPolicy.clientsFrom) }}
{{- $installed := lookup "v1" "Service" .Release.Namespace (include "plinth.name" .) | dig "spec" "type" "ClusterIP" }}
{{- if eq $installed "ClusterIP" }}
{{- fail (printf "service.type %s needs networkPolicy.clientsFrom, or the network policy shuts out its clients; for example [{podSelector: {}}, {ipBlock: {cidr: 0.0.0.0/0}}] admits this namespace and every outside address" .Values.service.type) }}
{{- end }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "plinth.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "plinth.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- /* A rule whose "from" is empty admits everybody. */}}
    {{- $namespace := list (dict "podSelector" dict) }}
    - ports: [{port: 2379}]
      from:
        {{- .Values.networkPolicy.clientsFrom | default $namespace | toYaml | nindent 8 }}
    - ports: [{port: 2381}]
      from:
        {{- .Values.networkPolicy.metricsFrom | default $namespace | toYaml | nindent 8 }}
    - ports: [{port: 2380}]
      from:
        - podSelector:
            matchLabels:
              {{- include "plinth.selector" . | nindent 14 }}
    {{- range .Values.keyspaces }}
    {{- if or .port .clientsFrom }}
    # Keyspace {{ .name }}
    - ports: [{port: {{ .port | default 2379 | int }}}]
      from:
        {{- .clientsFrom | default $.Values.networkPolicy.clientsFrom | default $namespace | toYaml | nindent 8 }}
    {{- end }}
    {{- end }}
    {{- if include "plinth.hasJob" . }}
    - ports: [{port: 2379}]
      from:
        - podSelector:
            matchLabels:
              {{- include "plinth.jobSelector" . | nindent 14 }}
    {{- end }}
{{- end }}
