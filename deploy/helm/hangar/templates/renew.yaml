{{- /* Renews certificates in their last year, also if nobody runs helm upgrade. */}}
{{- if and .Values.secrets.create (dig "renew" true .Values.secrets) }}
{{- $name := include "hangar.name" . }}
{{- $of := dict "root" . "service" "renew" "suffix" "renew" "image" "hangar-admin" "values" (get .Values "jobs" | default dict) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
    resourceNames: [{{ $name }}-credentials, {{ $name }}-meta, {{ $name }}-blocks]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames: [{{ $name }}-nats, {{ $name }}-admin, {{ $name }}-gateway]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-renew}
subjects: [{kind: ServiceAccount, name: {{ $name }}-renew, namespace: {{ .Release.Namespace }}}]
---
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
spec:
  schedule: "@weekly"
  concurrencyPolicy: Replace # a pod that never starts must not block later runs
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {{- include "hangar.selector" $of | nindent 12 }}
          annotations: {{- include "hangar.extra" (list $of.values "podAnnotations") | nindent 12 }}
        spec:
          {{- include "hangar.pod" $of | replace "automountServiceAccountToken: false" "automountServiceAccountToken: true" | nindent 10 }}
          serviceAccountName: {{ $name }}-renew
          restartPolicy: Never
          containers:
            - name: renew
              {{- include "hangar.container" $of | nindent 14 }}
              command: [/hangar]
              args: [init, renew, --kubernetes={{ $name }}]
              {{- include "hangar.job.resources" . | nindent 14 }}
              volumeMounts: [{name: tmp, mountPath: /tmp}]
          volumes: [{name: tmp, emptyDir: {medium: Memory, sizeLimit: 16Mi}}]
{{- end }}
