version: "3.8"
services:
  web:
    image: ${IMAGE}
    command: [/bin/busybox, httpd, -f, -h, /www]
    stop_signal: SIGKILL
    ports: [{ mode: host, published: 8080, target: 80 }]
    deploy:
      mode: global
      labels: ["${LABEL:-team=shop}"]
      update_config: { parallelism: 0, monitor: 1s }
      rollback_config: { parallelism: 0, monitor: 1s }
