{{/* Not empty if there is something to set, and a member to ask. */}}
{{- define "plinth.hasJob" -}}
{{- $main := .Values.mainStore | default dict -}}
{{- if and (gt (int .Values.replicaCount) 0) (or .Values.keyspaces $main.serverNames $main.clientNames) -}}
true
{{- end -}}
{{- end -}}

{{/* With the members' labels, the Job's pod would be behind the Services, and could reach the peer port. */}}
{{- define "plinth.jobSelector" -}}
app.kubernetes.io/name: plinth-keyspaces
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "plinth.issuesJobCertificate" -}}
{{- $client := .Values.tls.client -}}
{{- if and $client.requireCertificate (not $client.existingSecret) (not (.Values.keyspaceJob).existingSecret) -}}
true
{{- end -}}
{{- end -}}

{{/* Empty if the chart does not know it. */}}
{{- define "plinth.jobClientName" -}}
{{- $issued := include "plinth.issuesJobCertificate" . | empty | ternary "" (printf "%s-keyspaces" (include "plinth.name" .)) -}}
{{- (.Values.keyspaceJob).clientName | default $issued -}}
{{- end -}}

{{/* A JSON list. It is sorted, so that another order of the keyspaces restarts no pod. */}}
{{- define "plinth.keyspacePorts" -}}
{{- $ports := list -}}
{{- range .Values.keyspaces -}}
  {{- with .port -}}
    {{- $ports = append $ports (toString (int .)) -}}
  {{- end -}}
{{- end -}}
{{- sortAlpha $ports | toJson -}}
{{- end -}}

{{/* By number, because a member opens a new port before its pod is replaced. */}}
{{- define "plinth.keyspaceServicePorts" -}}
{{- range include "plinth.keyspacePorts" . | fromJsonArray }}
    - {name: keyspace-{{ . }}, port: {{ . }}, targetPort: {{ . }}}
{{- end }}
{{- end -}}

{{/* A JSON list. The pods' host names lead to the main store anyway. */}}
{{- define "plinth.mainServerNames" -}}
{{- $names := list -}}
{{- range $suffix := ternary (list "" "-replica") (list "") (gt (int .Values.readReplicaCount) 0) -}}
  {{- $service := print (include "plinth.name" $) $suffix -}}
  {{- $long := printf "%s.%s" $service $.Release.Namespace -}}
  {{- $names = concat $names (list $service $long (print $long ".svc") (print $long ".svc." $.Values.clusterDomain)) -}}
{{- end -}}
{{- concat $names ((.Values.mainStore).serverNames | default list) | uniq | toJson -}}
{{- end -}}

{{/* Takes names, and returns the value of a flag: a line of CSV, as one word of the shell. */}}
{{- define "plinth.namesWord" -}}
{{- $fields := list -}}
{{- range . -}}
  {{- $fields = append $fields (regexMatch "[,\"]" . | ternary (printf "\"%s\"" (replace "\"" "\"\"" .)) .) -}}
{{- end -}}
'{{ join "," $fields | replace "'" "'\\''" }}'
{{- end -}}

{{- define "plinth.quota" -}}
{{ kindIs "string" .quota | ternary .quota (int64 .quota) }}
{{- end -}}

{{/* One attempt to set everything. */}}
{{- define "plinth.applyScript" -}}
{{- $main := .Values.mainStore | default dict -}}
{{- $force := (.Values.keyspaceJob).force | default false | ternary " --force" "" -}}
{{- $flags := dict -}}
{{- range append (.Values.keyspaces | default list) $main -}}
  {{- if .serverNames -}}
    {{- $_ := set $flags "server" (include "plinth.mainServerNames" $ | fromJsonArray) -}}
  {{- end -}}
  {{- if .clientNames -}}
    {{- $_ := set $flags "client" (append ($main.clientNames | default list) (include "plinth.jobClientName" $) | uniq) -}}
  {{- end -}}
{{- end -}}
{{- if $flags -}}
# First, because a keyspace with names shuts out whom the main store does not list.
plinth ctl keyspace update main{{ range $kind, $names := $flags }} --{{ $kind }}-name={{ include "plinth.namesWord" $names }}{{ end }}{{ $force }} || exit
{{- else -}}
plinth ctl keyspace list >/dev/null || exit
{{- end }}

# A keyspace that fails does not hold up the others.
failed=
keyspace() {
  plinth ctl keyspace create --if-missing "$@" >/dev/null && plinth ctl keyspace update "$@" || failed="$failed $1"
}
{{- range .Values.keyspaces }}
keyspace {{ .name }} --port={{ int .port }} --server-name={{ include "plinth.namesWord" .serverNames }} --client-name={{ include "plinth.namesWord" .clientNames }}
  {{- if hasKey . "quota" }} --quota='{{ include "plinth.quota" . }}'{{ end }}{{ $force }}
{{- end }}
[ -z "$failed" ] || { echo "These keyspaces are not as the values say:$failed" >&2; exit 1; }
{{- end -}}

{{/* Refuses what the Job could only fail on. */}}
{{- define "plinth.checkKeyspaces" -}}
{{- $client := .Values.tls.client -}}
{{- $job := .Values.keyspaceJob | default dict -}}
{{- $jobName := include "plinth.jobClientName" . -}}
{{- $main := .Values.mainStore | default dict -}}
{{- $stores := dict "mainStore" $main -}}
{{- $owners := dict "port 2379" "the main store" "port 2380" "the peers" "port 2381" "the metrics" "server name localhost" "the main store" -}}
{{- range include "plinth.mainServerNames" . | fromJsonArray -}}
  {{- $_ := set $owners (print "server name " .) "the main store" -}}
{{- end -}}
{{- range append ($main.clientNames | default list) $jobName -}}
  {{- $_ := set $owners (print "client name " .) "the main store" -}}
{{- end -}}

{{- range .Values.keyspaces -}}
  {{- $what := print "keyspace " .name -}}
  {{- if eq .name "main" -}}
    {{- fail "keyspaces: main is the cluster's own store; its names go into mainStore" -}}
  {{- else if hasKey $stores $what -}}
    {{- fail (print $what " is in the list twice") -}}
  {{- else if not (or .port .serverNames .clientNames) -}}
    {{- fail (print $what " needs a port, serverNames or clientNames, or no client can reach it") -}}
  {{- end -}}
  {{- $_ := set $stores $what . -}}
  {{- if hasKey . "quota" -}}
    {{- $quota := include "plinth.quota" . -}}
    {{- if not (regexMatch "^(?i)([0-9]+(\\.[0-9]+)? *[kmgt]i?|[0-9]{7,} *)b?$" $quota) -}}
      {{- fail (printf "%s: the quota %q is no size of at least 1MB, such as 500MB or 4GiB" $what $quota) -}}
    {{- end -}}
  {{- end -}}
  {{- $claims := list -}}
  {{- with .port -}}
    {{- $claims = append $claims (print "port " (int .)) -}}
  {{- end -}}
  {{- range .serverNames -}}
    {{- $claims = append $claims (print "server name " .) -}}
  {{- end -}}
  {{- /* With a port or a server name, a client can choose between the stores that admit it. */ -}}
  {{- if not $claims -}}
    {{- range .clientNames -}}
      {{- $claims = append $claims (print "client name " .) -}}
    {{- end -}}
  {{- end -}}
  {{- range $claims -}}
    {{- if hasKey $owners . -}}
      {{- fail (printf "%s: the %s belongs to %s" $what . (get $owners .)) -}}
    {{- end -}}
    {{- $_ := set $owners . $what -}}
  {{- end -}}
{{- end -}}

{{- range $what, $store := $stores -}}
  {{- range $store.serverNames -}}
    {{- if not $client.enabled -}}
      {{- fail (print $what ": serverNames need tls.client.enabled") -}}
    {{- else if or (not (regexMatch "^[-_a-z0-9]{1,63}(\\.[-_a-z0-9]{1,63})*$" .)) (regexMatch "^[0-9.]+$" .) -}}
      {{- fail (printf "%s: %q is no server name; use a host name in lower case, without a wildcard, a port or a final dot" $what .) -}}
    {{- end -}}
  {{- end -}}
  {{- range $store.clientNames -}}
    {{- if not $client.requireCertificate -}}
      {{- fail (print $what ": clientNames need tls.client.requireCertificate") -}}
    {{- else if not $jobName -}}
      {{- fail (print $what ": clientNames need keyspaceJob.clientName, the common name of the Job's certificate in keyspaceJob.existingSecret or tls.client.existingSecret") -}}
    {{- else if regexMatch "(?i)^/?CN *=|[[:cntrl:]]" . -}}
      {{- fail (printf "%s: %q is no client name; give only the certificate's common name, without CN=" $what .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if and $job.existingSecret (not $client.requireCertificate) -}}
  {{- fail "keyspaceJob.existingSecret needs tls.client.requireCertificate" -}}
{{- end -}}
{{- end -}}
