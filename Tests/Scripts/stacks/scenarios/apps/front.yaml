# nginx resolves its upstream once, and Traefik reads Docker's socket through a proxy.
name: front
x-app: &app {image: apps, restart: always, init: true, stop_grace_period: 3s}
services:
  nginx: {<<: *app, command: nginx -c /nginx, configs: [nginx], ports: ['8083:80'], networks: [outer]}
  sock: {<<: *app, command: haproxy -f /sock, configs: [sock], volumes: ['/var/run/docker.sock:/var/run/docker.sock']}
  traefik:
    <<: *app
    command: traefik --providers.docker.endpoint=tcp://sock:2375 --providers.docker.exposedByDefault=false
    ports: ['8084:80']
    networks: [default, outer]
networks: {outer: {name: '${WAY}-outer', external: true}}
configs:
  nginx:
    content: 'daemon off; events {} http { server { location / { proxy_pass http://blog; proxy_connect_timeout 2s; } } }'
  sock:
    content: |
      defaults
        mode http
        timeout connect 2s
        timeout client 1h
        timeout server 1h
      listen socket
        bind :2375
        http-request deny unless METH_GET
        server docker /var/run/docker.sock
