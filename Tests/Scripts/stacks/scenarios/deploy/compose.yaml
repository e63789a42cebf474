x-quick: &quick {stop_signal: SIGKILL, restart: always}
services:
  db:
    <<: *quick
    image: 192.0.2.254:5000/db:1
    command: busybox httpd -f -h /
    volumes: ["data:/data"]
    healthcheck: {test: "busybox wget -qO- http://db/version", interval: 1s}
  migrate:
    image: box:1
    command: sh -c 'cat /run/secrets/token; exit ${CODE:-0}'
    secrets: [token]
    depends_on: {db: {condition: service_healthy}}
  web:
    <<: *quick
    build: .
    command: busybox httpd -f -h /
    ports: ["8080:80", "127.0.0.1:8081:80"]
    volumes: ["./uploads:/uploads"]
    depends_on: {migrate: {condition: service_completed_successfully}}
  once:
    image: box:1
    command: sh -c 'echo ran >> /uploads/runs'
    volumes: ["./uploads:/uploads"]
  far:
    <<: *quick
    image: 192.0.2.254:5000/db:1
    command: sleep 9999
    profiles: [more]
    depends_on: [once]
    deploy: {placement: {constraints: [node.hostname==node2]}}
volumes:
  data:
secrets:
  token: {environment: TOKEN}
