name: shop
x-box: &box {image: postgres, command: busybox httpd -f -h /etc, stop_signal: SIGKILL}
services:
  db:
    extends: {file: ../project-data/programs.yaml, service: postgres}
    volumes: ['data:/data']
    deploy: {placement: {constraints: [node.hostname==node3]}}
  migrate:
    image: postgres
    command: psql -h db -U postgres -c 'create table if not exists t (n int); create table if not exists runs (name text)'
    depends_on: {db: {condition: service_healthy}}
  once:
    image: postgres
    restart: 'no'
    profiles: [tools]
    command: psql -h db -U postgres -c "insert into runs values ('once')"
  app:
    <<: *box
    scale: 3
    environment: {VERSION: '${VERSION:-1}', HOST: '${BRIDGE}'}
  web:
    <<: *box
    ports: ['8080:80']
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {placement: {constraints: [node.hostname==node1]}}
volumes:
  data:
