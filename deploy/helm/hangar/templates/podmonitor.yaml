{{- if .Values.podMonitor.enabled }}
{{- $of := dict "root" . "service" "metrics" }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
    {{- with .Values.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: hangar, app.kubernetes.io/instance: {{ .Release.Name }}}}
  podMetricsEndpoints:
    - port: ops
      interval: {{ .Values.podMonitor.interval }}
      honorLabels: true # hangar_cluster_node_up has its own label "service"
      relabelings: # the alerts and dashboards of deploy/observability ask for it
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], targetLabel: service}
{{- end }}
