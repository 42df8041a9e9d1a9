apiVersion: v1
kind: Pod
metadata: {name: client, labels: {app: client}}
spec:
  enableServiceLinks: false
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 0
  tolerations: [{key: hangar-test, operator: Exists}]
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: client
      image: IMAGE # hangar-minio, which has a shell
      command: [sleep, "7200"]
      workingDir: /tmp
      env: [{name: CLIENT_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: tmp, mountPath: /tmp}]
  volumes: [{name: tmp, emptyDir: {}}]
