version: "3.8"
services:
  prometheus:
    image: prometheus
    command: prometheus --config.file=/prometheus.yml --storage.tsdb.path=/tmp
    ports: ["9090:9090"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    configs: [{source: prometheus, target: /prometheus.yml}]
    deploy:
      placement: {constraints: [node.role == manager]}
  exporter:
    image: busybox
    command: sh -c 'echo "stock 1" > /etc/metrics; httpd -f -h /etc'
    labels: [scrape=yes]
    deploy: {mode: global}
networks:
  default: {name: metrics, external: true}
configs:
  prometheus: {file: prometheus.yml}
