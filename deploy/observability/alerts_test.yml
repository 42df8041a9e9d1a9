# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    external_labels: {hangar_docs: /docs}
    input_series:
      - {series: 'hangar_meta_commit_broken{instance="meta1:3905"}', values: '0 0 1 1 1'}
      - {series: 'hangar_cluster_partitions{instance="admin:3905"}', values: '256x9'}
      - {series: 'hangar_cluster_partitions_quorum{instance="admin:3905"}', values: '256 256 200x7'}
      - {series: 'hangar_blocks_disk_free_bytes{instance="blocks1:3905"}', values: '15x30'}
      - {series: 'hangar_blocks_disk_reserve_bytes{instance="blocks1:3905"}', values: '10x30'}
      - {series: 'hangar_blocks_disk_size_bytes{instance="blocks1:3905"}', values: '100x30'}
      - {series: 'hangar_blocks_directory_state{instance="blocks1:3905",directory="/disk2",state="failing"}', values: '_ 1x5 _x9'}
      - {series: 'hangar_blocks_directory_state{instance="blocks1:3905",directory="/disk3",state="writing"}', values: '1x30'}
      - {series: 'hangar_blocks_directory_free_bytes{instance="blocks2:3905",directory="/disk1"}', values: '5x30'}
      - {series: 'hangar_blocks_directory_free_bytes{instance="blocks2:3905",directory="/disk2"}', values: '80x9 5x20'}
      - {series: 'hangar_blocks_directory_free_bytes{instance="blocks2:3905",directory="/old"}', values: '90x30'}
      - {series: 'hangar_blocks_directory_size_bytes{instance="blocks2:3905",directory="/disk1"}', values: '100x30'}
      - {series: 'hangar_blocks_directory_size_bytes{instance="blocks2:3905",directory="/disk2"}', values: '100x30'}
      - {series: 'hangar_blocks_directory_size_bytes{instance="blocks2:3905",directory="/old"}', values: '100x30'}
      - {series: 'hangar_blocks_directory_state{instance="blocks2:3905",directory="/old",state="draining"}', values: '1x30'}
      - {series: 'up{instance="10.0.0.7:3905",service="gateway"}', values: '1x5 0x3 _x20'}
      - {series: 'hangar_health_ok{instance="nats-1:3905",check="ready"}', values: '1 0x29'}
      - {series: 'hangar_health_ok{instance="meta1:3905",check="meta"}', values: '0x30'}
      - {series: 'hangar_meta_disk_failing{instance="meta1:3905"}', values: '1x30'}
      - {series: 'hangar_cluster_problem_start_timestamp_seconds{name="unreadable-metadata"}', values: '1700000000x30'}
      - {series: 'hangar_cluster_problem_start_timestamp_seconds{name="quota"}', values: '_ _ 1700000000x28'}
      - {series: 'hangar_s3_requests_total{operation="GetObject",status="200"}', values: '0+60x30'}
      - {series: 'hangar_s3_requests_total{operation="GetObject",status="503"}', values: '0+6x30'}
      - {series: 'hangar_s3_requests_total{operation="GetBucketPolicy",status="501"}', values: '0+600x30'}
    alert_rule_test:
      - {eval_time: 1m, alertname: HangarMetadataNeedsRestart, exp_alerts: []}
      - eval_time: 2m
        alertname: HangarMetadataNeedsRestart
        exp_alerts:
          - exp_labels: {severity: critical, instance: "meta1:3905"}
            exp_annotations: {summary: "meta1:3905 refuses writes until it is restarted", runbook_url: "/docs/reference/observe.md#hangarmetadataneedsrestart"}
      - {eval_time: 1m, alertname: HangarQuotaNearlyFull, exp_alerts: []}
      - eval_time: 2m
        alertname: HangarQuotaNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, name: quota}
            exp_annotations: {summary: "A bucket has used 90 % of its quota", runbook_url: "/docs/reference/observe.md#hangarquotanearlyfull"}
      - {eval_time: 1m, alertname: HangarPartitionsWithoutQuorum, exp_alerts: []}
      - eval_time: 5m
        alertname: HangarPartitionsWithoutQuorum
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Some objects have no quorum for reads or writes", runbook_url: "/docs/reference/observe.md#hangarpartitionswithoutquorum"}
      - {eval_time: 30s, alertname: HangarMetadataUnreadable, exp_alerts: []}
      - eval_time: 2m
        alertname: HangarMetadataUnreadable
        exp_alerts:
          - exp_labels: {severity: critical, name: unreadable-metadata}
            exp_annotations: {summary: "A quorum needs a node with corrupt metadata, so requests for some keys may fail", runbook_url: "/docs/reference/observe.md#hangarmetadataunreadable"}
      - {eval_time: 2m, alertname: HangarDirectoryFailing, exp_alerts: []}
      - eval_time: 3m
        alertname: HangarDirectoryFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: "blocks1:3905", directory: /disk2, state: failing}
            exp_annotations: {summary: "blocks1:3905 cannot write to /disk2", runbook_url: "/docs/reference/observe.md#hangardirectoryfailing"}
      - {eval_time: 15m, alertname: HangarDirectoryFailing, exp_alerts: []}
      - {eval_time: 5m, alertname: HangarDiskFilling, exp_alerts: []}
      - eval_time: 15m
        alertname: HangarDiskFilling
        exp_alerts:
          - exp_labels: {severity: warning, instance: "blocks1:3905"}
            exp_annotations: {summary: "The disks of blocks1:3905 are nearly full", runbook_url: "/docs/reference/observe.md#hangardiskfilling"}
      - eval_time: 25m
        alertname: HangarDiskFilling
        exp_alerts:
          - exp_labels: {severity: warning, instance: "blocks1:3905"}
            exp_annotations: {summary: "The disks of blocks1:3905 are nearly full", runbook_url: "/docs/reference/observe.md#hangardiskfilling"}
          - exp_labels: {severity: warning, instance: "blocks2:3905"}
            exp_annotations: {summary: "The disks of blocks2:3905 are nearly full", runbook_url: "/docs/reference/observe.md#hangardiskfilling"}
      - {eval_time: 5m, alertname: HangarNoGateway, exp_alerts: []}
      - eval_time: 10m # it has left the DNS
        alertname: HangarNoGateway
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "No gateway answers: S3 and K2V are down", runbook_url: "/docs/reference/observe.md#hangarnogateway"}
      - eval_time: 5m
        alertname: HangarProcessFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: "nats-1:3905", check: ready}
            exp_annotations: {summary: "nats-1:3905 fails its check ready", runbook_url: "/docs/reference/observe.md#hangarprocessfailing"}
      - {eval_time: 20m, alertname: HangarErrorRatio, exp_alerts: []}
  - interval: 1m
    external_labels: {hangar_docs: /docs}
    input_series:
      - {series: 'hangar_replication_refused_changes{instance="admin:3905",target="parents"}', values: '0 2x70 0x10'}
      - {series: 'hangar_events_unknown_target_buckets{instance="admin:3905",target="webhook:orders"}', values: '1x15'}
      - {series: 'hangar_events_waiting{instance="admin:3905",target="webhook:mail"}', values: '5x70'}
    alert_rule_test:
      - {eval_time: 30m, alertname: HangarReplicationIncomplete, exp_alerts: []}
      - eval_time: 65m
        alertname: HangarReplicationIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, target: parents}
            exp_annotations: {summary: "parents lacks versions that cannot be copied, or is ahead of a restored bucket", runbook_url: "/docs/reference/observe.md#hangarreplicationincomplete"}
      - {eval_time: 75m, alertname: HangarReplicationIncomplete, exp_alerts: []}
      - eval_time: 12m
        alertname: HangarEventTargetUnknown
        exp_alerts:
          - exp_labels: {severity: warning, target: "webhook:orders"}
            exp_annotations: {summary: "Events for webhook:orders pile up: no admin process knows that target", runbook_url: "/docs/reference/observe.md#hangareventtargetunknown"}
      - eval_time: 65m
        alertname: HangarEventsWaiting
        exp_alerts:
          - exp_labels: {severity: warning, target: "webhook:mail"}
            exp_annotations: {summary: "webhook:mail has not accepted its events for an hour", runbook_url: "/docs/reference/observe.md#hangareventswaiting"}
  - name: a single server
    interval: 1m
    input_series:
      - {series: 'hangar_s3_requests_active{service="server"}', values: '0x9 stale _x4 0x5'}
    promql_expr_test:
      - {eval_time: 5m, expr: &firing 'count(ALERTS{alertstate="firing"})', exp_samples: []}
      - {eval_time: 13m, expr: *firing, exp_samples: [{labels: '{}', value: 1}]}
      - {eval_time: 17m, expr: *firing, exp_samples: []}
  - name: an ACME certificate of eight hours is renewed late
    interval: 5m
    input_series:
      - {series: 'hangar_s3_requests_active', values: '0x100'}
      - {series: 'hangar_acme_certificate_expiry_timestamp_seconds{domain="s3.example.org"}', values: '28800x85 54000x15'}
    promql_expr_test:
      - {eval_time: 350m, expr: *firing, exp_samples: []}
      - {eval_time: 7h, expr: *firing, exp_samples: [{labels: '{}', value: 1}]}
      - {eval_time: 440m, expr: *firing, exp_samples: []}
