keys:
  app:
    name: Photo app
    secret: {env: SECRET_APP, optional: true}
    createBuckets: true
    expires: 2040-01-31T12:30:00Z
    policy:
      Statement:
        - Action: s3:DeleteObject
          Condition:
            Bool:
              aws:SecureTransport: false
          Effect: Deny
          Resource: arn:aws:s3:::photos/*
      Version: "2012-10-17"
  uploader:
    secret: {env: SECRET_UPLOADER, optional: true}
    folder:
      bucket: photos
      prefix: incoming/
      write: true
buckets:
  logs:
    permissions:
      app: [write]
    versioning: Enabled
    objectLock:
      default:
        mode: GOVERNANCE
        days: 30
    publicAccessBlock:
      blockPublicPolicy: true
    encryption:
      algorithm: AES256
    protectedHistory:
      days: 30
    denyScope: except-root
    leadingSlash: keep
  photos:
    aliases: [images]
    permissions:
      app: [read, write, owner]
    localAliases:
      app: [mine]
    maxBytes: 10GiB
    maxObjects: 1000000
    website:
      indexDocument: index.html
      rules:
        - keyPrefix: old/
          to:
            keyPrefix: new/
    lifecycle:
      - id: large
        prefix: "007"
        tags:
          temporary: "yes"
        largerThan: 1500B
        expireAfterDays: 7
      - id: later
        enabled: false
        expireAt: 2040-01-01
    cors:
      - allowedMethods: [GET]
        allowedOrigins: ['*']
        maxAgeSeconds: 0
    versioning: Suspended
    tags:
      team: Köln
    policy:
      Statement:
        - Action: s3:GetObject
          Effect: Allow
          Principal: '*'
          Resource: arn:aws:s3:::photos/public/*
      Version: "2012-10-17"
    ownership: ObjectWriter
    acl:
      - group: AuthenticatedUsers
        permission: READ
    location: eu-west-1
    staleReads: true
    notifications:
      - id: removed
        arn: arn:hangar:sqs::hook:webhook
        events: ['s3:ObjectRemoved:*']
        suffix: .raw
    logging:
      bucket: logs
      key: app
      prefix: photos/
    acceleration: Suspended
    mfaDelete: Disabled
