{{- if eq .Values.mode "cluster" }}
{{- $values := .Values.gateway }}
{{- $of := dict "root" . "service" "gateway" "suffix" "gateway" "image" "hangar-gateway" "values" $values }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  {{- if not $values.autoscaling.enabled }}
  replicas: {{ $values.replicas }}
  {{- end }}
  selector: {matchLabels: {{ include "hangar.selector" $of | fromYaml | toJson }}}
  strategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations: {{- include "hangar.extra" (list $values "podAnnotations") | nindent 8 }}
    spec:
      {{- include "hangar.pod" $of | nindent 6 }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {{ include "hangar.selector" $of | fromYaml | toJson }}}
        {{- end }}
      {{- $drainTimeout := int $values.drainTimeoutSeconds }}
      terminationGracePeriodSeconds: {{ add $drainTimeout 90 }} # 90 for gateway.drain and HANGAR_S3_GRACE
      containers:
        - name: gateway
          {{- include "hangar.container" $of | nindent 10 }}
          env:
            {{- include "hangar.zone" . | nindent 12 }}
            {{- $given := merge (dict "HANGAR_S3_DRAIN" $values.drain "HANGAR_S3_DRAIN_TIMEOUT" (printf "%ds" $drainTimeout) "TMPDIR" (ternary "/dev/shm" "/tmp" (empty (get $values "spool")))) (include "hangar.s3.env" . | fromYaml) (include "hangar.client.env" $of | fromYaml) }}
            {{- include "hangar.env" (merge (dict "given" $given) $of) | nindent 12 }}
          envFrom: {{- include "hangar.extra" (list $values "envFrom") | nindent 12 }}
          ports:
            - {name: s3, containerPort: 3900}
            - {name: sites, containerPort: 3902}
            - {name: k2v, containerPort: 3904}
            - {name: ops, containerPort: 3905}
          {{- include "hangar.probes" . | nindent 10 }}
          resources: {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: secrets, mountPath: /etc/hangar, readOnly: true}
            {{- if get $values "spool" }}
            - {name: spool, mountPath: /tmp} # blocks of slow clients
            {{- end }}
            {{- include "hangar.extra" (list $values "extraVolumeMounts") | nindent 12 }}
      volumes:
        {{- include "hangar.extra" (list $values "extraVolumes") | nindent 8 }}
        {{- include "hangar.secret" $of | nindent 8 }}
        {{- with get $values "spool" }}
        - {{ merge (dict "name" "spool") . | toJson }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  maxUnavailable: 25%
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: {matchLabels: {{ include "hangar.selector" $of | fromYaml | toJson }}}
{{- if $values.autoscaling.enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ include "hangar.name" . }}-gateway}
  minReplicas: {{ $values.autoscaling.min }}
  maxReplicas: {{ $values.autoscaling.max }}
  metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: {{ $values.autoscaling.cpuPercent }}}}
{{- end }}
{{- end }}
