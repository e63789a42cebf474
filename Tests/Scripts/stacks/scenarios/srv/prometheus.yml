global: {scrape_interval: 1s}
scrape_configs:
  - job_name: web
    dns_sd_configs: [{names: [_metrics._tcp.web], refresh_interval: 1s}]
