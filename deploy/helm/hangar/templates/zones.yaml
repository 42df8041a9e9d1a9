{{- /* The pod that succeeds once all zones are up. */}}
{{- define "hangar.zones" -}}
{{ include "hangar.pod" . }}
restartPolicy: Never
containers:
  - name: zones
    {{- include "hangar.container" . | nindent 4 }}
    command: [/hangar]
    args: {{ concat (list "--data=/secrets" "zone" "wait" "--timeout=3m") .args | toJson }}
    {{- include "hangar.job.resources" . | nindent 4 }}
    volumeMounts: [{name: secrets, mountPath: /secrets, readOnly: true}]
volumes:
  - name: secrets
    secret:
      secretName: {{ include "hangar.name" .root }}-credentials
      defaultMode: 0440
      items: [{key: credentials.json, path: credentials.json}, {key: ca.crt, path: ca.crt}]
{{- end }}

{{- if eq .Values.mode "cluster" }}
{{- $of := dict "root" . "service" "zones" "suffix" "zones" "image" "hangar-admin" "values" (get .Values "jobs" | default dict) }}
{{- /* helm test --logs needs a Pod, and one that outlives its success. */}}
apiVersion: v1
kind: Pod
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
    {{- with get $of.values "podAnnotations" }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- include "hangar.zones" (merge (dict "args" list) $of) | nindent 2 }}
{{- if get .Values "checkBeforeUpgrade" }}
{{- /* Argo CD runs this hook before the first installation too, when the admin Service does not exist. */}}
{{- $admin := include "hangar.host" (dict "root" . "suffix" "admin") }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations: {{- include "hangar.extra" (list $of.values "podAnnotations") | nindent 8 }}
    spec:
      {{- include "hangar.zones" (merge (dict "args" (list (print "--if-resolves=" $admin))) $of) | nindent 6 }}
{{- end }}
{{- end }}
