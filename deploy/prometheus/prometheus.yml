# Scrapes a cluster with TLS and sign-in. docs/how-to/monitor.md says how to make ca.pem and hearth.token.
# Paths are relative to this file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: hearth
    scheme: https
    tls_config:
      ca_file: ca.pem
    authorization:
      credentials_file: hearth.token
    static_configs:
      - targets: ["10.0.0.1:7403", "10.0.0.2:7403", "10.0.0.3:7403"]
