{{- /* The buckets and keys of the value apply. The one pod of mode single applies them at its start.
In a cluster a Job does, whose name follows the content, since a Job cannot be changed. */}}
{{- if include "hangar.apply.file" . }}
{{- $of := dict "root" . "service" "apply" "suffix" "apply" "image" "hangar-admin" "values" (get .Values "jobs" | default dict) }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
data:
  hangar.yaml: {{ include "hangar.apply.file" . | quote }}
{{- if eq .Values.mode "cluster" }}
{{- $pod := include "hangar.apply.pod" $of }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "hangar.metadata" (merge (dict "suffix" (printf "apply-%s" (print $pod (toJson $of.values) (toJson .Values.apply) | sha256sum | trunc 8))) $of) | nindent 2 }}
spec:
  backoffLimit: 20 # it fails until the Admin API answers
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations: {{- include "hangar.extra" (list $of.values "podAnnotations") | nindent 8 }}
    spec: {{- $pod | nindent 6 }}
{{- end }}
{{- end }}
