{{- with .Values.auth.rootPassword }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "plinth.metadata" (list $ "-root") | nindent 2 }}
data:
  {{ quote $.Values.auth.existingSecretKey }}: {{ b64enc . | quote }}
{{- end }}
