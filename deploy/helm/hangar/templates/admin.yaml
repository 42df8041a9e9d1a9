{{- if eq .Values.mode "cluster" }}
{{- $values := .Values.admin }}
{{- $of := dict "root" . "service" "admin" "suffix" "admin" "image" "hangar-admin" "values" $values }}
apiVersion: apps/v1
kind: StatefulSet # it keeps a copy of the control state, should NATS lose that
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  serviceName: {{ include "hangar.name" . }}-admin
  replicas: {{ $values.replicas }}
  selector: {matchLabels: {{ include "hangar.selector" $of | fromYaml | toJson }}}
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations: {{- include "hangar.extra" (list $values "podAnnotations") | nindent 8 }}
    spec:
      {{- include "hangar.pod" $of | nindent 6 }}
      {{- include "hangar.apart" $of | nindent 6 }}
      containers:
        - name: admin
          {{- include "hangar.container" $of | nindent 10 }}
          env:
            {{- include "hangar.zone" . | nindent 12 }}
            {{- $given := merge (dict
              "HANGAR_DATA_DIR" "/data"
              "HANGAR_NATS_CONTROL_USER" "control"
              "HANGAR_NATS_CONTROL_PASSWORD_FILE" "/etc/hangar/control.password"
              "HANGAR_NATS_CONTROL_INBOX" "_INBOX_control"
              "HANGAR_ADMIN_TOKEN_FILE" "/etc/hangar/admin.token"
              "HANGAR_CONTROL_REPLICAS" (.Values.nats.replicas | toString)
              "HANGAR_REPLICATION_FACTOR" (.Values.copies | toString)
              "HANGAR_REGION" .Values.region
              "HANGAR_S3_ROOT_DOMAIN" (include "hangar.domain" .Values.hosts.s3)
              "HANGAR_ADMIN_ENDPOINT" (printf "%s://127.0.0.1:3903" (include "hangar.scheme" .))
            ) (include "hangar.admin.env" . | fromYaml) (include "hangar.client.env" $of | fromYaml) }}
            {{- include "hangar.env" (merge (dict "given" $given) $of) | nindent 12 }}
          envFrom: {{- include "hangar.extra" (list $values "envFrom") | nindent 12 }}
          ports:
            - {name: admin, containerPort: 3903}
            - {name: ops, containerPort: 3905}
          {{- include "hangar.probes" . | nindent 10 }}
          resources: {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secrets, mountPath: /etc/hangar, readOnly: true}
            {{- include "hangar.extra" (list $values "extraVolumeMounts") | nindent 12 }}
      volumes:
        {{- include "hangar.extra" (list $values "extraVolumes") | nindent 8 }}
        {{- include "hangar.secret" $of | nindent 8 }}
  volumeClaimTemplates:
    {{- include "hangar.volume" $values.storage | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: {matchLabels: {{ include "hangar.selector" $of | fromYaml | toJson }}}
{{- end }}
