# Scrape configuration of Prometheus for a cluster named pgraft with three servers on one machine; docs/guide/monitoring.md says how to use it.
# With `hosts`, use prometheus-hosts.yml.
#
# The addresses are those of the cluster's network (pgraft-network), on which Prometheus runs. Elsewhere on this machine write 127.0.0.1:8008, 127.0.0.1:8009
# and 127.0.0.1:8010 for those of the servers (healthPort: 8008), and 127.0.0.1:9187 for pgraft-exporter:9187. Names without a port stay: the alerts match
# a server's metrics of both jobs by `instance`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # roles, Raft and failover: each server's own word, also while PostgreSQL is stopped
  - job_name: pgraft
    scrape_interval: 5s
    static_configs:
      - targets: ['pgraft-primary:8008']
        labels: { cluster: pgraft, instance: pgraft-primary }
      - targets: ['pgraft-replica1:8008']
        labels: { cluster: pgraft, instance: pgraft-replica1 }
      - targets: ['pgraft-replica2:8008']
        labels: { cluster: pgraft, instance: pgraft-replica2 }

  # PostgreSQL: the exporter asks the server that is named
  - job_name: pgraft-postgres
    metrics_path: /probe
    static_configs:
      - targets: [pgraft-primary, pgraft-replica1, pgraft-replica2]
        labels: { cluster: pgraft }
    relabel_configs:
      - { source_labels: [__address__], target_label: __param_target }
      - { source_labels: [__address__], target_label: instance }
      - { target_label: __address__, replacement: 'pgraft-exporter:9187' }

  # the disk that all servers share
  - job_name: pgraft-disk
    static_configs:
      - targets: ['pgraft-exporter:9187']
        labels: { cluster: pgraft }
