# Alert rules of a Hangar cluster. Each links to its runbook in docs/reference/observe.md.
# Set Prometheus's external label hangar_docs to the URL of your copy of docs/. Without it,
# runbook_url is a path in the repository.
groups:
  - name: hangar
    rules:
      - alert: HangarProcessDown
        expr: up{service=~"gateway|admin|meta|blocks|nats|server"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not scraped"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarprocessdown'
      - alert: HangarNoGateway # those that stop leave the DNS, and with it Prometheus
        expr: absent(up{service="gateway"} == 1 or hangar_s3_requests_active) # the metric covers a single server
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No gateway answers: S3 and K2V are down"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarnogateway'
      - alert: HangarProcessFailing
        expr: hangar_health_ok == 0 unless on (instance) (hangar_meta_disk_failing == 1 or hangar_blocks_disk_failing == 1)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails its check {{ $labels.check }}"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarprocessfailing'
      - alert: HangarNodeDown
        expr: max by (id, service, zone) (hangar_cluster_node_up{service=~"meta|blocks"}) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} node {{ $labels.id }} in {{ $labels.zone }} is down"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarnodedown'
      - alert: HangarPartitionsWithoutQuorum
        expr: min(hangar_cluster_partitions_quorum) < max(hangar_cluster_partitions)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Some objects have no quorum for reads or writes"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarpartitionswithoutquorum'
      - alert: HangarMetadataUnreadable
        expr: min by (name) (hangar_cluster_problem_start_timestamp_seconds{name="unreadable-metadata"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A quorum needs a node with corrupt metadata, so requests for some keys may fail"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarmetadataunreadable'
      - alert: HangarNotHealthy
        expr: min(hangar_cluster_healthy) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has not been healthy for 15 minutes"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarnothealthy'
      - alert: HangarQuotaNearlyFull
        expr: min by (name) (hangar_cluster_problem_start_timestamp_seconds{name="quota"})
        labels: {severity: warning}
        annotations:
          summary: "A bucket has used 90 % of its quota"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarquotanearlyfull'
      - alert: HangarBackupFailed
        expr: min by (name) (hangar_cluster_problem_start_timestamp_seconds{name=~"backup-.*"})
        labels: {severity: warning}
        annotations:
          summary: "Backups need attention: {{ $labels.name }}"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarbackupfailed'
      - alert: HangarDirectoryFailing
        expr: hangar_blocks_directory_state{state="failing"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write to {{ $labels.directory }}"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangardirectoryfailing'
      - alert: HangarDiskFailing
        expr: hangar_meta_disk_failing == 1 or hangar_blocks_disk_failing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes: its disk fails, is full or stalls"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangardiskfailing'
      - alert: HangarMetadataNeedsRestart
        expr: hangar_meta_commit_broken == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes until it is restarted"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarmetadataneedsrestart'
      - alert: HangarDiskFilling
        expr: >-
          (hangar_meta_disk_free_bytes - hangar_meta_disk_reserve_bytes) / hangar_meta_disk_size_bytes < 0.1
          or (hangar_blocks_disk_free_bytes - hangar_blocks_disk_reserve_bytes) / hangar_blocks_disk_size_bytes < 0.1
          or on (instance)
          sum by (instance) (hangar_blocks_directory_free_bytes unless on (instance, directory) hangar_blocks_directory_state{state=~"draining|empty"} == 1)
          / sum by (instance) (hangar_blocks_directory_size_bytes unless on (instance, directory) hangar_blocks_directory_state{state=~"draining|empty"} == 1) < 0.1
          or hangar_broker_disk_free_bytes < 2e9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disks of {{ $labels.instance }} are nearly full"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangardiskfilling'
      - alert: HangarResyncErrors
        expr: hangar_blocks_resync_errored_blocks > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot resync {{ $value }} blocks"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarresyncerrors'
      - alert: HangarWorkFailing
        expr: hangar_worker_consecutive_errors{worker!="resync"} > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.worker }} on {{ $labels.instance }} fails repeatedly"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarworkfailing'
      - alert: HangarCorruption
        expr: increase(hangar_blocks_corrupt_reads_total[1h]) > 0 or increase(hangar_meta_corrupt_bodies_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} read corrupt data from its disk"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarcorruption'
      - alert: HangarRowsNotRepaired
        expr: increase(hangar_meta_repair_failed_rows_total[1h]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found rows that differ and could not repair them"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarrowsnotrepaired'
      - alert: HangarErrorRatio
        expr: >-
          sum(rate(hangar_s3_requests_total{status=~"5..",status!="501"}[5m])) / sum(rate(hangar_s3_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of S3 requests fail"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarerrorratio'
      - alert: HangarSlow
        expr: >-
          histogram_quantile(0.95, sum by (le) (rate(hangar_s3_request_duration_seconds_bucket{operation=~"HeadObject|DeleteObject"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p95 latency of metadata requests exceeds one second"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarslow'
      - alert: HangarBarrierTimeouts
        expr: increase(hangar_cluster_barrier_timeouts_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Changes of keys, buckets or layout reach some process late"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarbarriertimeouts'
      - alert: HangarNATSFlapping
        expr: increase(hangar_nats_reconnects_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps losing its connection to NATS"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarnatsflapping'
      - alert: HangarReplicationBehind
        expr: max by (target) (hangar_replication_behind_seconds) > 86400 or max by (target) (hangar_replication_blocked_buckets) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Replication to {{ $labels.target }} is blocked, or more than a day behind"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarreplicationbehind'
      - alert: HangarReplicationIncomplete
        expr: max by (target) (hangar_replication_refused_changes) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target }} lacks versions that cannot be copied, or is ahead of a restored bucket"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarreplicationincomplete'
      - alert: HangarEventTargetUnknown
        expr: max by (target) (hangar_events_unknown_target_buckets) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Events for {{ $labels.target }} pile up: no admin process knows that target"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangareventtargetunknown'
      - alert: HangarEventsWaiting
        expr: max by (target) (hangar_events_waiting) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target }} has not accepted its events for an hour"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangareventswaiting'
      - alert: HangarCertificateExpires
        expr: >-
          hangar_certificate_expiry_timestamp_seconds - time() < 14 * 86400
          unless hangar_certificate_expiry_timestamp_seconds - time() > hangar_certificate_lifetime_seconds / 4
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} ({{ $labels.setting }}) expires in {{ $value | humanizeDuration }}"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarcertificateexpires'
      - alert: HangarCertificateNotRenewed # 5 days before a 90-day certificate expires, and 1.5 for a six-day one
        expr: >-
          hangar_acme_certificate_expiry_timestamp_seconds - time()
          < max_over_time((hangar_acme_certificate_expiry_timestamp_seconds - time())[15d:1h]) / 4
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The ACME certificate of {{ $labels.domain }} is missing or overdue for renewal"
          runbook_url: '{{ or $externalLabels.hangar_docs "docs" }}/reference/observe.md#hangarcertificatenotrenewed'
