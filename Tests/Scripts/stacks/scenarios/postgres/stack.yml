services:
  db:
    image: postgres
    command:
      - sh
      - -c
      - |
        cd /usr/lib/postgresql/*/bin && chown nobody /data /tmp
        [ -e /data/PG_VERSION ] || su -s /bin/sh nobody -c './initdb -U postgres -A trust /data'
        exec start-stop-daemon -S -c nobody -x "$$PWD/postgres" -- -D /data -k /tmp
    stop_signal: SIGINT
    volumes: [data:/data]
    deploy:
      update_config: {monitor: 100ms}
      restart_policy: {delay: 1s}
volumes:
  data:
