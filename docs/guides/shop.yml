# A shop behind HTTPS, with its database and a nightly backup; example.md explains it.
services:
  proxy:
    image: traefik:v3
    command:
      - --providers.swarm.exposedByDefault=false
      - --providers.swarm.network=shop_front
      - --entrypoints.http.address=:80
      - --entrypoints.http.http.redirections.entrypoint.to=https
      - --entrypoints.https.address=:443
      - --entrypoints.https.http.tls.certresolver=acme
      - --certificatesresolvers.acme.acme.tlschallenge=true
      - --certificatesresolvers.acme.acme.storage=/certificates/acme.json
      - --certificatesresolvers.acme.acme.caserver=${ACME_SERVER:-https://acme-v02.api.letsencrypt.org/directory}
    ports: ["80:80", "443:443"]
    networks: [front]
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - certificates:/certificates
    deploy:
      labels: {waggle.volumes: failover}
      placement: {constraints: [node.role == manager]}

  app:
    image: shop-app
    environment: {PGHOST: db, PGUSER: postgres}
    secrets: [password]
    networks: [front, back]
    healthcheck: {test: "wget -qO /dev/null http://127.0.0.1:8080/", interval: 5s}
    deploy:
      replicas: 2
      update_config: {order: start-first, failure_action: rollback}
      labels:
        waggle.after: db
        traefik.enable: "true"
        traefik.swarm.lbswarm: "true"
        traefik.http.routers.shop.rule: Host(`${DOMAIN:?set DOMAIN to the name of the shop}`)
        traefik.http.services.shop.loadbalancer.server.port: "8080"

  db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    networks: [back]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: "pg_isready -h 127.0.0.1", interval: 5s, start_period: 10m}
    stop_grace_period: 2m
    deploy:
      labels: {waggle.volumes: pinned}

  backup:
    image: postgres:17
    command:
      - sh
      - -ec
      - |
        PGPASSWORD=$$(cat /run/secrets/password) pg_dump -h db -U postgres -f /backups/partial
        mv /backups/partial /backups/$$(date +%A).sql
    secrets: [password]
    networks: [back]
    volumes: ["backups:/backups"]
    deploy:
      mode: replicated-job
      labels: {waggle.schedule: "0 3 * * *", waggle.volumes: pinned}

networks:
  front: {}
  back: {internal: true}
secrets:
  password: {external: true}
volumes:
  certificates: {}
  data: {}
  backups: {}
