{{- /* Succeeds once all zones are up. helm test runs it, and with checkBeforeUpgrade also helm upgrade. */}}
{{- if eq .Values.mode "cluster" }}
{{- $of := dict "root" . "service" "zones" "suffix" "zones" "image" "hangar-admin" "values" (get .Values "jobs" | default dict) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
  annotations:
    helm.sh/hook: test{{ if get .Values "checkBeforeUpgrade" }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations: {{- include "hangar.extra" (list $of.values "podAnnotations") | nindent 8 }}
    spec:
      {{- include "hangar.pod" $of | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: zones
          {{- include "hangar.container" $of | nindent 10 }}
          command: [/hangar]
          args: [--data=/secrets, zone, wait, --timeout=3m]
          {{- include "hangar.job.resources" $of | nindent 10 }}
          volumeMounts: [{name: secrets, mountPath: /secrets, readOnly: true}]
      volumes:
        - name: secrets
          secret:
            secretName: {{ include "hangar.name" . }}-credentials
            defaultMode: 0440
            items: [{key: credentials.json, path: credentials.json}, {key: ca.crt, path: ca.crt}]
{{- end }}
