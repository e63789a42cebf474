services:
  postgres:
    image: postgres
    restart: always
    command:
      - sh
      - -c
      - |
        cd /usr/lib/postgresql/*/bin && chown nobody /data /tmp && chmod 700 /data
        [ -e /data/PG_VERSION ] || su -s /bin/sh nobody -c './initdb -N -U postgres -A trust /data'
        echo 'host all all all trust' > /data/pg_hba.conf
        exec start-stop-daemon -S -c nobody -x "$$PWD/postgres" -- -D /data -k /tmp -h '*'
    stop_signal: SIGINT
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, retries: 60}
  redis:
    image: redis
    restart: always
    # It saves only when it stops, and takes 40 ms for each key.
    command: redis-server --dir /data --save 9999 1 --rdb-key-save-delay 40000
  sqlite:
    image: sqlite
    restart: always
    command: sleep 9999
    stop_signal: SIGKILL
