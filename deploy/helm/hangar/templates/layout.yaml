{{- /* Gives a new cluster its layout and its first key, once its nodes are there. A layout
that is there stays. The name follows the content, since a Job cannot be changed. */}}
{{- if eq .Values.mode "cluster" }}
{{- $of := dict "root" . "service" "layout" "image" "hangar-admin" "values" (get .Values "jobs" | default dict) }}
{{- $pod := include "hangar.layout.pod" $of }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "hangar.metadata" (merge (dict "suffix" (printf "layout-%s" (print $pod (toJson $of.values) | sha256sum | trunc 8))) $of) | nindent 2 }}
spec:
  backoffLimit: 20
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations: {{- include "hangar.extra" (list $of.values "podAnnotations") | nindent 8 }}
    spec: {{- $pod | nindent 6 }}
{{- end }}

{{- define "hangar.layout.pod" -}}
{{- include "hangar.pod" . }}
restartPolicy: Never
containers:
  - name: layout
    {{- include "hangar.container" . | nindent 4 }}
    command: [/hangar]
    args: [--data=/secrets, init, cluster, --meta={{ .root.Values.meta.replicas }}, --blocks={{ .root.Values.blocks.replicas }}, --disks, --quiet, --wait=10m]
    {{- include "hangar.job.resources" . | nindent 4 }}
    volumeMounts: [{name: secrets, mountPath: /secrets, readOnly: true}]
volumes:
  - name: secrets
    secret:
      secretName: {{ include "hangar.name" .root }}-credentials
      defaultMode: 0440
      items: [{key: credentials.json, path: credentials.json}, {key: ca.crt, path: ca.crt}]
{{- end -}}
