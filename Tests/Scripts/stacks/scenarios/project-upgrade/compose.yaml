name: shop
services:
  db:
    extends: {file: ../project-data/programs.yaml, service: postgres}
    volumes: ['data:/data']
    deploy: {placement: {constraints: [node.hostname==node3]}}
  web:
    image: postgres
    command: busybox httpd -f -h /etc
    stop_signal: SIGKILL
    environment: {VERSION: '${VERSION:-1}'}
    ports: ['8080:80']
    depends_on: {db: {condition: service_healthy}}
    deploy: {placement: {constraints: [node.hostname==node1]}}
volumes:
  data:
