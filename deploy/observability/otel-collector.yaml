# Takes traces of Hangar's processes (OTEL_EXPORTER_OTLP_ENDPOINT=http://otel-collector:4318),
# and keeps all of them up to the gateways' HANGAR_TRACE_RATE. Above that rate it keeps the traces that
# failed, were slow or continue an application's trace, and 5 % of the rest.
# Written for version 0.165 of the collector's contrib distribution.
receivers:
  otlp:
    protocols:
      http: {endpoint: "0.0.0.0:4318"}
      grpc: {endpoint: "0.0.0.0:4317"}
processors:
  memory_limiter: {check_interval: 1s, limit_mib: 256}
  tail_sampling:
    # A request's root span arrives last, however long the request takes. span-ingest judges spans
    # as they arrive and forgets an undecided trace, so a late root span is still kept. A cache of
    # non-sampled traces would drop it.
    sampling_strategy: span-ingest
    decision_wait: 5m
    decision_wait_after_root_received: 10s # processes export every 5 s
    num_traces: 10000
    decision_cache: {sampled_cache_size: 100000}
    policies:
      - {name: within-rate, type: trace_state, trace_state: {key: hangar, values: [keep]}}
      - {name: failed, type: status_code, status_code: {status_codes: [ERROR]}}
      - {name: slow, type: latency, latency: {threshold_ms: 1000}}
      - {name: continued, type: boolean_attribute, boolean_attribute: {key: hangar.caller_sampled, value: true}}
      - {name: some, type: probabilistic, probabilistic: {sampling_percentage: 5}}
  batch: {}
exporters:
  otlp_grpc: {endpoint: "jaeger:4317", tls: {insecure: true}}
service:
  pipelines:
    traces: {receivers: [otlp], processors: [memory_limiter, tail_sampling, batch], exporters: [otlp_grpc]}
