name: app
services:
  web:
    image: "box:1"
    command: sleep 9999
    stop_signal: KILL
    restart: ${RESTART}
    volumes: ["/run/app/sockets:/sockets"]
    mem_limit: 64m
    memswap_limit: 64m
  restore:
    image: "box:1"
    command: sh -c 'trap "exit 0" USR1; echo run; sleep 9999 & wait'
  broken:
    image: "box:1"
    command: sh -c 'echo run; exit 1'
    profiles: [tools]
