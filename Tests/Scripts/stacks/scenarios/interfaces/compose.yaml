# Small imitations of programs that rely on what a container has under Compose.
x-box: &box {image: 'box:1', stop_signal: SIGKILL}
x-first: &first {placement: {constraints: [node.hostname==node1]}}
x-second: &second {placement: {constraints: [node.hostname==node2]}}
# A cluster's member is healthy once it reaches the other one.
x-member: &member
  <<: *box
  command: busybox httpd -f -h /etc
  restart: unless-stopped
  healthcheck: {test: 'timeout 2 wget -qO- http://$$PEER/hostname', interval: 1s}
# Like most servers, it exits with 0 when it is told to stop.
x-polite: &polite
  image: box:1
  command: sh -c 'trap "exit 0" TERM; sleep 9999 & wait'
  deploy: *second
services:
  # It listens on its hostname alone, and answers with the client's address.
  web:
    <<: *box
    command:
      - sh
      - -c
      - |
        mkdir -p /www/cgi-bin
        printf '#!/bin/sh\necho; echo $$REMOTE_ADDR' > /www/cgi-bin/client
        chmod +x /www/cgi-bin/client
        exec httpd -f -h /www -p $$(hostname -i):80
    restart: unless-stopped
    ports: ['8080:80']
    expose: [90-91]
    deploy: *second
  left: {<<: *member, environment: {PEER: right}, deploy: *first}
  right: {<<: *member, environment: {PEER: left}, deploy: *second, networks: [default, other]}
  stranger: {<<: *box, command: sleep 9999, networks: [other], deploy: *second}
  plain:
    <<: *box
    command: sleep 9999
    deploy: {labels: {waggle.interfaces: all}}
  # Like a VPN's gateway, it masquerades on eth0; like dnsmasq, it takes UDP only there.
  gateway: {<<: *box, command: sleep 9999, restart: always, ports: ['5353:53/udp']}
  sick:
    <<: *box
    command: busybox httpd -f -h /etc
    restart: 'no'
    healthcheck: {test: 'test ! -e /ill', interval: 1s, retries: 1}
  server: {<<: *polite, restart: on-failure}
  once: *polite
networks:
  other:
