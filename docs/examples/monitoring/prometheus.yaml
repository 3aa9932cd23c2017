# Scrapes the agents of one cluster, which must have `metrics: 0.0.0.0:7645`. List the masters, not the VIP.
# For a second cluster, add a job whose name also begins with "triarch".
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
- /usr/share/triarch/prometheus-alerts.yaml
alerting:
  alertmanagers:
  - static_configs:
    - targets: ["127.0.0.1:9093"]
scrape_configs:
- job_name: triarch
  static_configs:
  - {targets: ["172.18.0.154:7645"], labels: {instance: host1}}
  - {targets: ["172.18.0.155:7645"], labels: {instance: host2}}
  - {targets: ["172.18.0.156:7645"], labels: {instance: host3}}
