name: chain
x-link: &link
  image: box:1
  stop_signal: SIGKILL
  restart: always
  deploy: {placement: {constraints: [node.hostname==node2]}}
  healthcheck: {test: busybox wget -qO- http://127.0.0.1/hostname, interval: 1s, start_period: 60s}
services:
  db: {<<: *link, command: 'sh -c "sleep 6; exec busybox httpd -f -h /etc"'}
  api:
    <<: *link
    depends_on: {db: {condition: service_healthy}}
    command: sh -c "busybox wget -qO /dev/null http://db/hostname && echo in order; sleep 3; exec busybox httpd -f -h /etc"
  web:
    <<: *link
    depends_on: {api: {condition: service_healthy}}
    command: sh -c "busybox wget -qO /dev/null http://api/hostname && echo in order; exec busybox httpd -f -h /etc"
