x-box: &box {image: "box:1", stop_signal: SIGKILL}
services:
  db:
    <<: *box
    command: busybox httpd -f -h /bin
    restart: always
    volumes: ["data:/data"]
    healthcheck: {test: "busybox wget -qO /dev/null http://127.0.0.1/sh", interval: 1s}
  migrate:
    <<: *box
    command: busybox wget -qO /dev/null http://db/sh
    depends_on: {db: {condition: service_healthy}}
  web:
    <<: *box
    command: sh -c 'echo $VERSION > /version; exec busybox httpd -f -h /'
    restart: always
    ports: ["8080:80"]
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes:
  data:
