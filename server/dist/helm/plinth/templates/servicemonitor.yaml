{{- if .Values.serviceMonitor.enabled }}
{{- $metadata := include "plinth.metadata" (list . "") | fromYaml }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- merge (dict "labels" (deepCopy .Values.serviceMonitor.labels)) $metadata | toYaml | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "plinth.selector" . | nindent 6 }}
      app.kubernetes.io/component: members
  endpoints:
    - port: metrics
      interval: {{ .Values.serviceMonitor.interval }}
{{- end }}
