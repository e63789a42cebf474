global: {scrape_interval: 1s}
scrape_configs:
  - job_name: swarm
    dockerswarm_sd_configs: [{host: "unix:///var/run/docker.sock", role: tasks, refresh_interval: 1s}]
    relabel_configs: [{source_labels: [__meta_dockerswarm_service_name], regex: watch_exporter, action: keep}]
  - job_name: docker
    docker_sd_configs: [{host: "unix:///var/run/docker.sock", refresh_interval: 1s}]
    relabel_configs: [{source_labels: [__meta_docker_container_label_scrape], regex: "yes", action: keep}]
