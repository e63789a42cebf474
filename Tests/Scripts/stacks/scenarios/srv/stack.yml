version: "3.8"
services:
  web:
    image: busybox
    command: sh -c 'echo "stock 1" > /etc/metrics; httpd -f -h /etc'
    stop_signal: SIGKILL
    ports: ["8080:80"]
    deploy:
      replicas: 2
      labels: [waggle.port.metrics=80]
  prometheus:
    image: prometheus
    command: prometheus --config.file=/prometheus.yml --storage.tsdb.path=/tmp
    ports: ["9090:9090"]
    configs: [{source: prometheus, target: /prometheus.yml}]
  haproxy:
    image: haproxy
    command: haproxy -f /haproxy.cfg
    ports: ["8000:80"]
    configs: [{source: haproxy, target: /haproxy.cfg}]
configs:
  prometheus: {file: prometheus.yml}
  haproxy: {file: haproxy.cfg}
