# The variant of prometheus.yml for a host that runs one zone of three.
global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: gateways # as many as there are: the name leads to all of them
    dns_sd_configs: [{names: [gateway], type: A, port: 3905, refresh_interval: 15s}]
    relabel_configs: [{target_label: service, replacement: gateway}]
  - job_name: hangar
    honor_labels: true # hangar_cluster_node_up has its own label "service", which HangarNodeDown selects
    static_configs:
      - targets: ["admin-1:3905"]
        labels: {service: admin}
      - targets: ["meta-1:3905"]
        labels: {service: meta}
      - targets: ["blocks-1:3905"]
        labels: {service: blocks}
      - targets: ["nats-1:3905"]
        labels: {service: nats}
