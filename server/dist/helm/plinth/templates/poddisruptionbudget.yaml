{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "plinth.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels:
      {{- include "plinth.selector" . | nindent 6 }}
    matchExpressions:
      - {key: plinth/role, operator: NotIn, values: [replica]}
{{- end }}
