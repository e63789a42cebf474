name: shop
services:
  db:
    extends: {file: programs.yaml, service: postgres}
    volumes: ['data:/data']
  web:
    image: postgres
    command: busybox httpd -f -h /site
    stop_signal: SIGKILL
    volumes: ['./site:/site']
    ports: ['8080:80']
volumes:
  data:
