global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [../prometheus/alerts.yml]

scrape_configs:
  - job_name: seriatim
    static_configs:
      - targets: ["127.0.0.1:9464", "127.0.0.2:9464", "127.0.0.3:9464"]
