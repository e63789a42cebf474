name: shop
services:
  db:
    image: postgres
    restart: unless-stopped
    command:
      - sh
      - -c
      - |
        cd /usr/lib/postgresql/*/bin && chown nobody /data /tmp
        [ -e /data/PG_VERSION ] || su -s /bin/sh nobody -c './initdb -U postgres -A trust /data'
        echo 'host all all all trust' > /data/pg_hba.conf
        exec start-stop-daemon -S -c nobody -x "$$PWD/postgres" -- -D /data -k /tmp -h '*'
    environment: [CLIENTS]
    stop_signal: SIGINT
    volumes: [data:/data]
    healthcheck: {test: pg_isready -h db, interval: 1s, retries: 60}
  client:
    image: postgres
    command: sleep 9999
    stop_signal: SIGKILL
    scale: ${CLIENTS:-1}
    depends_on: {db: {condition: service_healthy}}
volumes:
  data:
