name: shop
x-box: &box {image: 'box:1', stop_signal: SIGKILL, command: sleep 9999, deploy: {placement: {constraints: ['node.hostname==${PLACE:-node1}']}}}
services:
  db: {<<: *box, restart: 'no', healthcheck: {test: 'test ! -e /ill', interval: 1s, retries: 1}}
  web: {<<: *box, depends_on: {db: {condition: service_healthy}}, environment: {VERSION: '${VERSION:-1}'}}
