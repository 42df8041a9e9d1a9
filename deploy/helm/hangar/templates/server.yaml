{{- /* All of Hangar in one pod. */}}
{{- if eq .Values.mode "single" }}
{{- $name := include "hangar.name" . }}
{{- $values := .Values.server }}
{{- $file := include "hangar.apply.file" . }}
{{- $of := dict "root" . "service" "server" "image" "hangar" "values" $values }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  serviceName: {{ $name }}
  replicas: 1
  selector: {matchLabels: {{ include "hangar.selector" $of | fromYaml | toJson }}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations:
        {{- include "hangar.extra" (list $values "podAnnotations") | nindent 8 }}
        {{- if $file }}
        checksum/apply: {{ $file | sha256sum | quote }} # a changed file restarts the pod
        {{- end }}
    spec:
      {{- include "hangar.pod" $of | nindent 6 }}
      terminationGracePeriodSeconds: 120
      containers:
        - name: hangar
          {{- include "hangar.container" $of | nindent 10 }}
          env:
            - name: HANGAR_DEFAULT_ACCESS_KEY
              valueFrom: {secretKeyRef: {name: {{ $name }}-s3, key: AWS_ACCESS_KEY_ID}}
            - name: HANGAR_DEFAULT_SECRET_KEY
              valueFrom: {secretKeyRef: {name: {{ $name }}-s3, key: AWS_SECRET_ACCESS_KEY}}
            {{- $given := merge (dict "HANGAR_OPS_ADDR" ":3905" "HANGAR_LOG_FORMAT" "json" "HANGAR_REGION" .Values.region) (include "hangar.s3.env" . | fromYaml) (include "hangar.admin.env" . | fromYaml) }}
            {{- if $file }}
            {{- $given = merge $given (dict "HANGAR_APPLY_FILE" "/apply/hangar.yaml" "HANGAR_APPLY_PRUNE" (toString .Values.apply.prune)) }}
            {{- end }}
            {{- include "hangar.env" (merge (dict "given" $given) $of) | nindent 12 }}
          envFrom:
            {{- include "hangar.extra" (list $values "envFrom") | nindent 12 }}
            {{- if $file }}
            {{- include "hangar.apply.envFrom" . | nindent 12 }}
            {{- end }}
          ports:
            - {name: s3, containerPort: 3900}
            - {name: sites, containerPort: 3902}
            - {name: admin, containerPort: 3903}
            - {name: k2v, containerPort: 3904}
            - {name: ops, containerPort: 3905}
          {{- include "hangar.probes" . | nindent 10 }}
          resources: {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if .Values.tls }}
            - {name: secrets, mountPath: /etc/hangar, readOnly: true}
            {{- end }}
            {{- if $file }}
            - {name: apply, mountPath: /apply, readOnly: true}
            {{- end }}
            {{- include "hangar.extra" (list $values "extraVolumeMounts") | nindent 12 }}
      volumes:
        {{- include "hangar.extra" (list $values "extraVolumes") | nindent 8 }}
        {{- if .Values.tls }}
        {{- include "hangar.secret" (dict "root" . "service" "gateway") | nindent 8 }}
        {{- end }}
        {{- if $file }}
        {{- include "hangar.apply.volume" . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    {{- include "hangar.volume" $values.storage | nindent 4 }}
{{- end }}
