{{- /* Where clients find S3, K2V, sites and the Admin API, in both modes. */}}
{{- $single := eq .Values.mode "single" }}
{{- $public := ternary .Values.server.service .Values.gateway.service $single }}
{{- $s3 := dict "root" . "service" (ternary "server" "gateway" $single) }}
{{- $admin := dict "root" . "service" (ternary "server" "admin" $single) "suffix" "admin" }}
apiVersion: v1
kind: Service
metadata:
  {{- include "hangar.metadata" $s3 | nindent 2 }}
  {{- with $public.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $public.type }}
  {{- with get $public "externalTrafficPolicy" }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  selector: {{- include "hangar.selector" $s3 | nindent 4 }}
  ports:
    - {name: s3, port: 3900, targetPort: s3, appProtocol: {{ include "hangar.scheme" . }}}
    - {name: sites, port: 3902, targetPort: sites, appProtocol: {{ include "hangar.scheme" . }}}
    - {name: k2v, port: 3904, targetPort: k2v, appProtocol: {{ include "hangar.scheme" . }}}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "hangar.metadata" $admin | nindent 2 }}
spec:
  selector: {{- include "hangar.selector" $admin | nindent 4 }}
  ports:
    - {name: admin, port: 3903, targetPort: admin, appProtocol: {{ include "hangar.scheme" . }}}
