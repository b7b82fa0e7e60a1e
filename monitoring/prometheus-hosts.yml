# Scrape configuration of Prometheus for a cluster named pgraft on three machines (`hosts`); docs/guide/monitoring.md says how to use it.
#
# Write each machine's address and the name of its server below, or use `npx --no-install pgraft-cluster targets`. The exporters need `bindAddress: machine`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # roles, Raft and failover: each server's own word, also while PostgreSQL is stopped
  - job_name: pgraft
    scrape_interval: 5s
    static_configs: &machines
      - targets: ['10.0.0.1']
        labels: { cluster: pgraft, instance: pgraft-primary }
      - targets: ['10.0.0.2']
        labels: { cluster: pgraft, instance: pgraft-replica1 }
      - targets: ['10.0.0.3']
        labels: { cluster: pgraft, instance: pgraft-replica2 }
    relabel_configs:
      - { source_labels: [__address__], target_label: __address__, replacement: '$1:8008' }

  # PostgreSQL: each machine's exporter asks only the server there, which it knows by its address
  - job_name: pgraft-postgres
    metrics_path: /probe
    static_configs: *machines
    relabel_configs:
      - { source_labels: [__address__], target_label: __param_target }
      - { source_labels: [__address__], target_label: __address__, replacement: '$1:9187' }

  # each machine's disk
  - job_name: pgraft-disk
    static_configs: *machines
    relabel_configs:
      - { source_labels: [__address__], target_label: __address__, replacement: '$1:9187' }
