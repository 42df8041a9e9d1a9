hangar:
  enabled: true
  tls: true
  region: test-1
  networkPolicy: {admin: [{podSelector: {matchLabels: {app: client}}}]}
  apply:
    buckets: {declared: {maxObjects: 10000000000}}
  jobs: &pod
    tolerations: [{key: hangar-test, operator: Exists}]
    podAnnotations: {team: storage}
  nats: &small
    <<: *pod
    storage: {size: 5Gi}
  meta: &traced
    <<: *small
    envFrom: [{secretRef: {name: tracing}}]
  blocks: *traced
  gateway:
    <<: *pod
    envFrom: [{secretRef: {name: tracing}}]
    env:
      HANGAR_SEAL_KEY: {valueFrom: {secretKeyRef: {name: settings, key: root-key}}}
  admin: &admin
    <<: *traced
    extraVolumes:
      - {name: settings, secret: {secretName: settings}}
      - {name: token, secret: {secretName: hangar-admin}}
    extraVolumeMounts:
      - {name: settings, mountPath: /settings}
      - {name: token, mountPath: /token}
    env:
      HANGAR_SEAL_KEY_FILE: /settings/root-key
      HANGAR_EVENT_TARGETS_FILE: /settings/targets
      HANGAR_ADMIN_TOKEN_FILE: /token/admin.token
  server: *admin
