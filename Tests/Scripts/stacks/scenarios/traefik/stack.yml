version: "3.8"
services:
  traefik:
    image: traefik
    command:
      - traefik
      - --providers.swarm=true
      - --providers.swarm.exposedByDefault=false
      - --providers.swarm.refreshSeconds=1s
      - --entrypoints.web.address=:80
      - --global.checkNewVersion=false
    ports: ["80:80"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    deploy:
      placement: {constraints: [node.role == manager]}
  shop:
    image: busybox
    command: httpd -f -h /etc
    stop_signal: SIGKILL
    hostname: ${VERSION:-first}
    deploy:
      placement: {constraints: [node.role == worker]}
      labels:
        - traefik.enable=true
        - traefik.http.routers.shop.rule=Host(`shop.test`)
        - traefik.http.services.shop.loadbalancer.server.port=80
