global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [../prometheus/alerts.yml]

scrape_configs:
  - job_name: seriatim
    static_configs:
      - targets: ["127.0.0.1:9461", "127.0.0.1:9462", "127.0.0.1:9463", "127.0.0.1:9464"]
