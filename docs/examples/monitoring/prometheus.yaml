# For a Prometheus on each master, because the agent listens only on the loopback interface.
# In agent mode, it forwards the samples to your central server.
global:
  external_labels:
    master: host1 # different on each master
scrape_configs:
- job_name: triarch
  scrape_interval: 15s
  static_configs:
  - targets: ["127.0.0.1:7645"]
remote_write:
- url: https://prometheus.example/api/v1/write
