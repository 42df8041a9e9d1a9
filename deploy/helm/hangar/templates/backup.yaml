{{- /* The one process that runs the daily backups of a cluster. */}}
{{- $values := get .Values "backup" | default dict }}
{{- if or (get $values "env") (get $values "envFrom") }}
{{- if eq .Values.mode "single" }}{{ fail "in mode single, set HANGAR_BACKUP_TO in server.env instead of backup.env" }}{{ end }}
{{- $of := dict "root" . "service" "backup" "suffix" "backup" "image" "hangar-admin" "values" $values }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {{ include "hangar.selector" $of | fromYaml | toJson }}}
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations: {{- include "hangar.extra" (list $values "podAnnotations") | nindent 8 }}
    spec:
      {{- include "hangar.pod" $of | nindent 6 }}
      containers:
        - name: backup
          {{- include "hangar.container" $of | nindent 10 }}
          command: [/hangar]
          args: [--data=/secrets, autobackup]
          env: {{- include "hangar.env" (merge (dict "given" dict) $of) | nindent 12 }}
          envFrom: {{- include "hangar.extra" (list $values "envFrom") | nindent 12 }}
          resources: {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: secrets, mountPath: /secrets, readOnly: true}
            {{- include "hangar.extra" (list $values "extraVolumeMounts") | nindent 12 }}
      volumes:
        {{- include "hangar.extra" (list $values "extraVolumes") | nindent 8 }}
        - name: secrets
          secret:
            secretName: {{ include "hangar.name" . }}-credentials
            defaultMode: 0440
            items: [{key: credentials.json, path: credentials.json}, {key: ca.crt, path: ca.crt}]
{{- end }}
