{{/* What whoever serves S3, K2V and sites is told. */}}
{{- define "hangar.s3.env" -}}
{{- with include "hangar.domain" .Values.hosts.s3 }}
HANGAR_S3_ROOT_DOMAIN: {{ . | quote }}
{{- end }}
{{- with include "hangar.domain" .Values.hosts.sites }}
HANGAR_WEB_ROOT_DOMAIN: {{ . | quote }}
{{- end }}
{{- if .Values.tls }}
HANGAR_TLS_CERT: /etc/hangar/tls.crt
HANGAR_TLS_KEY: /etc/hangar/tls.key
{{- end }}
{{- end -}}

{{/* What whoever serves the Admin API and the console is told. */}}
{{- define "hangar.admin.env" -}}
{{- with get .Values "maxFeatureLevel" | int }}
HANGAR_MAX_FEATURE_LEVEL: {{ . }}
{{- end }}
{{- with include "hangar.plain" .Values.hosts.s3 }}
HANGAR_CONSOLE_S3_URL: https://{{ . }}
{{- end }}
{{- if .Values.tls }}
HANGAR_ADMIN_TLS_CERT: /etc/hangar/tls.crt
HANGAR_ADMIN_TLS_KEY: /etc/hangar/tls.key
{{- end }}
{{- end -}}
