{{- /* Those that keep data: the message broker, metadata and block nodes. */}}
{{- if eq .Values.mode "cluster" }}
{{- if and (eq .Values.failureDomain "zone") (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) }}
{{- fail "failureDomain is zone: only Kubernetes 1.35 and later tell a pod its zone" }}
{{- end }}
{{- $name := include "hangar.name" . }}
{{- range $service := list "nats" "meta" "blocks" }}
{{- $values := index $.Values $service }}
{{- if and (ne $service "nats") (lt (int $values.replicas) (int $.Values.copies)) }}
{{- fail (printf "%s.replicas is %v: %v copies need as many nodes" $service $values.replicas $.Values.copies) }}
{{- end }}
{{- $of := dict "root" $ "service" $service "suffix" $service "image" (printf "hangar-%s" $service) "values" $values }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  serviceName: {{ $name }}-{{ $service }}
  replicas: {{ $values.replicas }}
  selector: {matchLabels: {{ include "hangar.selector" $of | fromYaml | toJson }}}
  # All start at once: none is ready before it finds others. An update replaces one at a
  # time, and waits until it is ready and has been for a while.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations: {{- include "hangar.extra" (list $values "podAnnotations") | nindent 8 }}
    spec:
      {{- include "hangar.pod" $of | nindent 6 }}
      {{- include "hangar.apart" $of | nindent 6 }}
      terminationGracePeriodSeconds: 120
      containers:
        - name: {{ $service }}
          {{- include "hangar.container" $of | nindent 10 }}
          env:
            {{- if eq $service "nats" }}
            - name: HANGAR_NATS_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- $given := dict
              "HANGAR_LOG_FORMAT" "json"
              "HANGAR_NATS_USERS" "/etc/hangar/users.conf"
              "HANGAR_NATS_CERT" "/etc/hangar/tls.crt"
              "HANGAR_NATS_KEY" "/etc/hangar/tls.key" }}
            {{- if gt (int $values.replicas) 1 }}
            {{- $given = merge $given (dict
              "HANGAR_NATS_CLUSTER_LISTEN" ":6222"
              "HANGAR_NATS_QUIET" "false"
              "HANGAR_NATS_CLUSTER_CA" "/etc/hangar/ca.crt"
              "HANGAR_NATS_CLUSTER_SECRET_FILE" "/etc/hangar/cluster.secret"
              "HANGAR_NATS_ROUTES" (include "hangar.nats.servers" (dict "root" $ "scheme" "" "port" 6222))) }}
            {{- end }}
            {{- include "hangar.env" (merge (dict "given" $given) $of) | nindent 12 }}
            {{- else }}
            {{- include "hangar.zone" $ | nindent 12 }}
            {{- include "hangar.env" (merge (dict "given" (include "hangar.client.env" $of | fromYaml)) $of) | nindent 12 }}
            {{- end }}
          envFrom: {{- include "hangar.extra" (list $values "envFrom") | nindent 12 }}
          ports:
            - {name: ops, containerPort: 3905}
            {{- if eq $service "nats" }}
            - {name: nats, containerPort: 4222}
            - {name: routes, containerPort: 6222}
            {{- end }}
          {{- include "hangar.probes" $ | nindent 10 }}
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
apiVersion: v1
kind: Service
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # they find each other before they are ready
  selector: {{- include "hangar.selector" $of | nindent 4 }}
  ports:
    - {name: ops, port: 3905, targetPort: ops}
    {{- if eq $service "nats" }}
    - {name: nats, port: 4222, targetPort: nats}
    - {name: routes, port: 6222, targetPort: routes}
    {{- end }}
---
# One of them at a time may be away: two of three copies are a quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {{ include "hangar.selector" $of | fromYaml | toJson }}}
{{- end }}
{{- end }}
