{{- /* Before each install and upgrade: certificates, passwords, and what each service may
do on NATS, which follows the version. What is there stays; nothing here deletes it. */}}
{{- if .Values.secrets.create }}
{{- $name := include "hangar.name" . }}
{{- $of := dict "root" . "service" "secrets" "suffix" "secrets" "image" "hangar-admin" "values" (get .Values "jobs" | default dict) }}
{{- $hook := "helm.sh/hook: pre-install,pre-upgrade\nhelm.sh/hook-delete-policy: before-hook-creation,hook-succeeded" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
  annotations:
    {{- $hook | nindent 4 }}
    helm.sh/hook-weight: "-2"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
  annotations:
    {{- $hook | nindent 4 }}
    helm.sh/hook-weight: "-2"
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames:
      {{- range list "credentials" "nats" "admin" "meta" "blocks" "gateway" "s3" }}
      - {{ $name }}-{{ . }}
      {{- end }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
  annotations:
    {{- $hook | nindent 4 }}
    helm.sh/hook-weight: "-1"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-secrets}
subjects: [{kind: ServiceAccount, name: {{ $name }}-secrets, namespace: {{ .Release.Namespace }}}]
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "hangar.metadata" $of | nindent 2 }}
  annotations:
    {{- $hook | nindent 4 }}
spec:
  backoffLimit: 4
  template:
    metadata:
      labels: {{- include "hangar.selector" $of | nindent 8 }}
      annotations: {{- include "hangar.extra" (list $of.values "podAnnotations") | nindent 8 }}
    spec:
      {{- include "hangar.pod" $of | replace "automountServiceAccountToken: false" "automountServiceAccountToken: true" | nindent 6 }}
      serviceAccountName: {{ $name }}-secrets
      restartPolicy: Never
      containers:
        - name: secrets
          {{- include "hangar.container" $of | nindent 10 }}
          command: [/hangar]
          args:
            - init
            - secrets
            - --kubernetes={{ $name }}
            - --nats-host=*.{{ $name }}-nats
            {{- $hosts := concat .Values.hosts.s3 .Values.hosts.k2v .Values.hosts.console }}
            {{- range list $name (printf "%s-admin" $name) }}
            {{- $hosts = concat $hosts (list . (printf "%s.%s" . $.Release.Namespace) (printf "%s.%s.svc" . $.Release.Namespace)) }}
            {{- end }}
            - --host={{ $hosts | uniq | join "," }}
            {{- if ne .Values.region "hangar" }}
            - --region={{ .Values.region }}
            {{- end }}
            - --s3={{ include "hangar.scheme" . }}://{{ include "hangar.host" (dict "root" .) }}:3900
            - --k2v={{ include "hangar.scheme" . }}://{{ include "hangar.host" (dict "root" .) }}:3904
            - --admin={{ include "hangar.scheme" . }}://{{ include "hangar.host" (dict "root" . "suffix" "admin") }}:3903
          {{- include "hangar.job.resources" . | nindent 10 }}
          volumeMounts: [{name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {medium: Memory, sizeLimit: 16Mi}}]
{{- end }}
