name: near
x-box: &box
  image: box:1
  command: sleep 9999
  stop_signal: SIGKILL
  scale: 2
  environment: {DATABASE: '${BRIDGE}:5432', VERSION: '${VERSION:-1}'}
services:
  client: *box
  free: {<<: *box, environment: {DATABASE: '${BRIDGE}0:5432'}}
  placed: {<<: *box, deploy: {placement: {constraints: [node.hostname==node2]}}}
