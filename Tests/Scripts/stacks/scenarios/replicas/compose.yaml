name: shop
x-box: &box
  image: box:1
  restart: unless-stopped
  command: [sh, -c, 'trap "echo reloaded" HUP; trap "exit 0" TERM; trap "exit 1" USR2; httpd -h /etc; echo started; while :; do sleep 999 & wait; done']
x-first: &first {placement: {constraints: [node.hostname==node1]}}
x-second: &second {placement: {constraints: [node.hostname==node2]}}
services:
  app: {<<: *box, scale: '${SCALE:-3}', networks: [default, open]}
  db: {<<: *box, container_name: mydb, volumes: ['data:/data'], deploy: *second}
  web: {<<: *box, volumes: ['files:/files'], ports: ['[::1]:8004:80'], deploy: *first}
networks:
  open: {attachable: '${ATTACHABLE:-true}'}
volumes:
  data:
  files:
