services:
  store:
    image: box:1
    command: busybox httpd -f -h /data
    stop_signal: SIGKILL
    volumes: ['data:/data']
    secrets: [password]
    configs: [settings]
    networks: [front]
    deploy: {placement: {constraints: [node.hostname==node3]}}
  web:
    image: box:1
    command: busybox httpd -f -h /etc
    stop_signal: SIGKILL
    ports: ['8080:80']
    networks: [front]
    deploy: {replicas: 3}
networks:
  front: {attachable: true}
secrets:
  password: {external: true}
configs:
  settings: {external: true}
volumes:
  data:
