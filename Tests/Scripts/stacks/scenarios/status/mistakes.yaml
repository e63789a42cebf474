name: mistakes
x-box: &box {image: 'box:1', stop_signal: SIGKILL, deploy: {placement: {constraints: [node.hostname==node1]}}}
services:
  absent: {<<: *box, command: busybox httpd -f -h /etc, ports: ['${ADDRESS:-192.0.2.77}:8080:80']}
  desktop:
    <<: *box
    command: sh -c "while sleep 3; do busybox ping -c 1 -w 1 host.docker.internal; done"
    extra_hosts: ['${HOST:-other}:host-gateway']
  stranger: {<<: *box, command: 'sh -c "while sleep 3; do nslookup -type=a ${ASKED:-api}; done"'}
  forked: {<<: *box, command: 'busybox httpd ${FOREGROUND:-} -h /etc', ports: ['8081:80']}
  hidden: {<<: *box, command: 'busybox httpd -f -h /etc -p ${LISTEN:-127.0.0.1}:80', expose: [80]}
  six: {<<: *box, command: 'busybox httpd -f -h /etc -p ${LISTEN:-[::]}:80', ports: ['8082:80'], sysctls: {net.ipv6.bindv6only: 1}}
  fine-loopback: {<<: *box, command: busybox httpd -f -h /etc, ports: ['127.0.0.7:8083:80']}
  fine-admin: {<<: *box, command: 'sh -c "busybox httpd -p 127.0.0.1:81; exec busybox httpd -f"', expose: [81]}
  fine-worker: {<<: *box, command: sleep 9999, expose: [80]}
  fine-once: {<<: *box, command: sleep 1}
  fine-tool: {<<: *box, command: sleep 1, ports: ['8084:80'], profiles: [tools]}
