name: shop
x-box: &box {image: 'box:1', stop_signal: SIGKILL, deploy: {placement: {constraints: [node.hostname==node2]}}}
services:
  web: {<<: *box, command: 'busybox httpd -f -h /etc -p ${ADDRESS:-127.0.0.1}:80', ports: ['8080:80']}
  api: {<<: *box, command: 'sh -c "while sleep 5; do nslookup db; done"', networks: [front, '${NETWORK:-default}']}
  db: {<<: *box, command: sleep 9999, networks: [back]}
  once: {<<: *box, command: sleep 1}
  resting: {<<: *box, command: busybox httpd -f, ports: ['8079:80']}
networks:
  front:
  back:
