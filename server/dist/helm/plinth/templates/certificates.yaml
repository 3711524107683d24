{{- $name := include "plinth.name" . -}}
{{- $manager := .Values.tls.certManager -}}
{{- $ports := list -}}
{{- range $port := list "client" "peer" -}}
{{- $own := get $.Values.tls $port -}}
{{- if and $manager.enabled $own.enabled (not $own.existingSecret) -}}
{{- $ports = append $ports $port -}}
{{- end -}}
{{- end -}}

{{- if and $ports (not $manager.issuerRef) }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "plinth.metadata" (list . "-self-signed") | nindent 2 }}
spec:
  selfSigned: {}
{{- end }}

{{- range $port := $ports }}
{{- $ca := printf "%s-%s-ca" $name $port }}
{{- if not $manager.issuerRef }}
---
# Each port has its own CA, so that a client's certificate does not open the peer port.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "plinth.metadata" (list $ (printf "-%s-ca" $port)) | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $ca }}
  secretName: {{ $ca }}
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    size: 256
    # With a new key, the certificates in use would no longer be trusted.
    rotationPolicy: Never
  issuerRef:
    name: {{ $name }}-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "plinth.metadata" (list $ (printf "-%s-ca" $port)) | nindent 2 }}
spec:
  ca:
    secretName: {{ $ca }}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "plinth.metadata" (list $ (printf "-%s" $port)) | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ $port }}-tls
  privateKey:
    algorithm: ECDSA
    size: 256
  usages: [digital signature, server auth, client auth]
  dnsNames:
    - "*.{{ include "plinth.domain" $ }}"
    {{- if eq $port "client" }}
    {{- range include "plinth.mainServerNames" $ | fromJsonArray }}
    - {{ quote . }}
    {{- end }}
    {{- range $.Values.keyspaces }}
    {{- range .serverNames }}
    - {{ quote . }}
    {{- end }}
    {{- end }}
    - localhost
  ipAddresses: [127.0.0.1]
    {{- else if include "plinth.memberName" $ }}
    - {{ include "plinth.memberName" $ }}
    {{- end }}
  issuerRef:
    {{- $manager.issuerRef | default (dict "name" $ca) | toYaml | nindent 4 }}
{{- if and (eq $port "client") (include "plinth.hasJob" $) (include "plinth.issuesJobCertificate" $) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "plinth.metadata" (list $ "-keyspaces") | nindent 2 }}
spec:
  secretName: {{ $name }}-keyspaces-tls
  commonName: {{ include "plinth.jobClientName" $ | quote }}
  privateKey:
    algorithm: ECDSA
    size: 256
  usages: [digital signature, client auth]
  issuerRef:
    {{- $manager.issuerRef | default (dict "name" $ca) | toYaml | nindent 4 }}
{{- end }}
{{- end }}
