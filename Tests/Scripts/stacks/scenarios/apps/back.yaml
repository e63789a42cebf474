name: back
services:
  blog:
    image: apps
    command: busybox httpd -f -h /etc
    stop_signal: SIGKILL
    expose: [80]
    labels: {traefik.enable: true}
    networks: [outer]
networks: {outer: {name: '${WAY}-outer', external: true}}
