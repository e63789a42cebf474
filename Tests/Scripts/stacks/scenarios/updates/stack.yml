x-server: &server
  image: busybox
  command: sh -c 'trap "sleep 0.2; exit" TERM; httpd -h /etc; while :; do sleep 0.1; done'
  hostname: "{{.Node.Hostname}}"
  healthcheck: {test: wget -qO- localhost/hostname, interval: 1s}
services:
  traefik:
    image: traefik
    command: traefik --providers.swarm=true --entrypoints.web.address=:80 --global.checkNewVersion=false
    ports: ["80:80"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    deploy:
      placement: {constraints: [node.role == manager]}
  routed:
    <<: *server
    deploy:
      replicas: 2
      labels:
        - traefik.enable=true
        - traefik.http.routers.shop.rule=PathPrefix(`/`)
        - traefik.http.services.shop.loadbalancer.server.port=80
  local:
    <<: *server
    ports: ["81:80"]
    deploy: {mode: global, labels: {waggle.balance: local}}
  plain:
    <<: *server
    ports: ["82:80"]
    deploy: {replicas: 2}
