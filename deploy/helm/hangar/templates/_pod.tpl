{{/* What the pods of all services have in common: no rights, and no writes but to a volume. */}}
{{- define "hangar.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- with .values }}
{{- with .nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "hangar.container" -}}
image: {{ include "hangar.image" . }}
imagePullPolicy: {{ .root.Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* A namespace with a quota refuses pods that do not say what they need. */}}
{{- define "hangar.job.resources" -}}
resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 256Mi}}
{{- end -}}

{{/* The variables of a container. The service's env overrides the common env, which overrides the
chart's own settings in given. */}}
{{- define "hangar.env" -}}
{{- $all := dict -}}
{{- range list .given .root.Values.env (.values.env | default dict) }}
{{- range $name, $value := . }}{{ $_ := set $all $name $value }}{{ end }}
{{- end }}
{{- range $name, $value := $all }}
- name: {{ $name }}
  {{- if kindIs "map" $value }}
  valueFrom: {{ toJson $value.valueFrom }}
  {{- else if kindIs "string" $value }}
  value: {{ quote $value }}
  {{- else }}{{/* toString would write 1000000 as 1e+06 */}}
  value: {{ toJson $value | quote }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* The entries of an optional list or map. It takes a service's values and the value's name. */}}
{{- define "hangar.extra" -}}
{{- with get (first .) (last .) }}{{ toYaml . }}{{ end }}
{{- end -}}

{{/* How a process finds and enters NATS. */}}
{{- define "hangar.client.env" -}}
HANGAR_LOG_FORMAT: json
HANGAR_NATS_URL: {{ include "hangar.nats.servers" (dict "root" .root "scheme" "nats://" "port" 4222) }}
HANGAR_NATS_CA: /etc/hangar/ca.crt
HANGAR_NATS_USER: {{ .service }}
HANGAR_NATS_PASSWORD_FILE: /etc/hangar/nats.password
HANGAR_NATS_INBOX: _INBOX_{{ .service }}
{{- end -}}

{{/* Where a process stands, as the layout calls it. */}}
{{- define "hangar.zone" -}}
- name: HANGAR_ZONE
  valueFrom:
    fieldRef:
      {{- if eq .Values.failureDomain "zone" }}
      fieldPath: metadata.labels['topology.kubernetes.io/zone']
      {{- else }}
      fieldPath: spec.nodeName
      {{- end }}
{{- end -}}

{{/* The strict check keeps a pod with a replaced volume or a corrupt database out of the disruption
budget until it holds its data. There is no liveness probe: a process exits on a fatal error, and must not be killed while it
waits for other processes. */}}
{{- define "hangar.probes" -}}
readinessProbe:
  httpGet: {path: "/health?strict", port: ops}
  periodSeconds: 5
  timeoutSeconds: 6
  failureThreshold: 2
{{- end -}}

{{/* Copies must not fail together. */}}
{{- define "hangar.apart" -}}
{{- $selector := include "hangar.selector" . | fromYaml -}}
{{- if not .root.Values.sharedHosts }}
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector: {matchLabels: {{ toJson $selector }}}
{{- end }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq .root.Values.failureDomain "zone") }}
    labelSelector: {matchLabels: {{ toJson $selector }}}
{{- end -}}

{{- define "hangar.volume" -}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: data}
  spec:
    accessModes: [ReadWriteOnce]
    {{- with .className }}
    storageClassName: {{ . }}
    {{- end }}
    resources: {requests: {storage: {{ .size }}}}
{{- end -}}

{{- define "hangar.secret" -}}
- name: secrets
  secret: {secretName: {{ include "hangar.name" .root }}-{{ .service }}, defaultMode: 0440}
{{- end -}}
