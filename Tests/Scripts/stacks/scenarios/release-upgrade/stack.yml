services:
  notes:
    image: box:1
    command: sleep 9999
    stop_signal: SIGKILL
    volumes: ['data:/data']
    deploy: {placement: {constraints: [node.hostname==node3]}}
  pages:
    image: box:1
    command: busybox httpd -f -h /pages
    stop_signal: SIGKILL
    volumes: ['${FOLDER}:/pages:ro']
    deploy: {placement: {constraints: [node.hostname==node2]}}
volumes:
  data:
