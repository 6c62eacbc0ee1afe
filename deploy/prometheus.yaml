# Prometheus settings for compose.yaml. The alert rules expect the job to be named `watershed`.
# To be notified, add an `alerting` section that names your Alertmanager.
global:
  scrape_interval: 30s
  evaluation_interval: 30s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: watershed
    static_configs:
      - targets: ['watershed:7490']
