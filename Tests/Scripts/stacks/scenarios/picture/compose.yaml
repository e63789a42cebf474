name: shop
x-server: &server
  command: busybox httpd -f -h /etc
  stop_signal: SIGKILL
services:
  web:
    <<: *server
    image: nginx:1.27
    ports: ["80:80"]
    deploy: {replicas: 3, resources: {reservations: {cpus: "0.25", memory: 256M}}}
  api:
    <<: *server
    image: shop-api:2.4
    networks: [default, back]
    deploy: {replicas: 3, resources: {reservations: {cpus: "0.5", memory: 512M}}}
  admin:
    <<: *server
    image: shop-admin:2.4
    command: busybox httpd -f -p 127.0.0.1:3000
    ports: ["3000:3000"]
  db:
    <<: *server
    image: postgres:17
    networks: [back]
    volumes: ["data:/data"]
    deploy: {resources: {reservations: {cpus: "0.5", memory: 1G}}}
  cache:
    <<: *server
    image: redis:7.4
    networks: [back]
networks:
  back: {internal: true}
volumes:
  data:
