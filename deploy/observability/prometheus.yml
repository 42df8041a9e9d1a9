# Scrapes the services of the compose deployment on their operations port.
global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: gateways # as many as there are: the name leads to all of them
    dns_sd_configs: [{names: [gateway], type: A, port: 3905, refresh_interval: 15s}]
    relabel_configs: [{target_label: service, replacement: gateway}]
  - job_name: hangar
    honor_labels: true # hangar_cluster_node_up has its own label "service", which HangarNodeDown selects
    file_sd_configs: [{files: [added-node*.yml], refresh_interval: 15s}] # written by make up
    static_configs:
      - targets: ["admin-1:3905", "admin-2:3905"]
        labels: {service: admin}
      - targets: ["meta-1:3905", "meta-2:3905", "meta-3:3905"]
        labels: {service: meta}
      - targets: ["blocks-1:3905", "blocks-2:3905", "blocks-3:3905"]
        labels: {service: blocks}
      - targets: ["nats-1:3905", "nats-2:3905", "nats-3:3905"]
        labels: {service: nats}
