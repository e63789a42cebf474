name: shop
services:
  db:
    extends: {file: ../project-data/programs.yaml, service: postgres}
    container_name: database
    volumes: ['data:/data']
    deploy: {placement: {constraints: ['node.hostname==node${HOME_NODE}']}}
  web:
    image: postgres
    command: sleep 9999
    stop_signal: SIGKILL
    environment: {VERSION: '${VERSION}'}
    depends_on: {db: {condition: service_healthy, restart: true}}
volumes:
  data:
