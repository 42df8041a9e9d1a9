{{/* The file for hangar apply; empty if the values declare nothing and prune nothing. */}}
{{- define "hangar.apply.file" -}}
{{- with .Values.apply }}
{{- if or .buckets .keys .prune }}
{{- dict "name" "helm" "buckets" .buckets "keys" .keys | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The Secrets whose entries the file may name as environment variables. */}}
{{- define "hangar.apply.envFrom" -}}
{{- range .Values.apply.secrets }}
- secretRef: {name: {{ . }}}
{{- end }}
{{- end -}}

{{- define "hangar.apply.volume" -}}
- name: apply
  configMap: {name: {{ include "hangar.name" . }}-apply}
{{- end -}}

{{- define "hangar.apply.pod" -}}
{{- include "hangar.pod" . }}
restartPolicy: Never
containers:
  - name: apply
    {{- include "hangar.container" . | nindent 4 }}
    command: [/hangar]
    args: [--data=/secrets, apply, /apply/hangar.yaml, --prune={{ .root.Values.apply.prune }}]
    envFrom: {{- include "hangar.apply.envFrom" .root | nindent 6 }}
    {{- include "hangar.job.resources" . | nindent 4 }}
    volumeMounts:
      - {name: secrets, mountPath: /secrets, readOnly: true}
      - {name: apply, mountPath: /apply, readOnly: true}
volumes:
  {{- include "hangar.apply.volume" .root | nindent 2 }}
  - name: secrets
    secret:
      secretName: {{ include "hangar.name" .root }}-credentials
      defaultMode: 0440
      items: [{key: credentials.json, path: credentials.json}, {key: ca.crt, path: ca.crt}]
{{- end -}}
