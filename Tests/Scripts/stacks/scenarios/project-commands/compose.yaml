name: shop
x-first: &first {placement: {constraints: [node.hostname==node1]}}
x-second: &second {placement: {constraints: [node.hostname==node2]}}
# It notes whether it reaches the service that it needs, at its start and at its end.
x-server: &server
  image: box:1
  command:
    - sh
    - -c
    - |
      look() { timeout 2 wget -qO- "http://$${NEEDS:-127.0.0.1}/hostname" > /dev/null && echo "$$1 in order" || echo "$$1 alone"; }
      trap 'sleep 1; look stopped; exit 0' TERM
      [ -n "$$NEEDS" ] || sleep 1
      httpd -h /etc; look started; sleep 9999 & wait $$!
services:
  db:
    <<: *server
    container_name: database
    environment: {VERSION: '${VERSION:-1}'}
    volumes: ['data:/data', /anonymous]
    healthcheck: {test: 'wget -qO- 127.0.0.1/hostname', interval: 1s}
    networks: [back]
    deploy: *second
  migrate:
    image: box:1
    command: sh -c 'echo run >> /files/runs'
    volumes: ['files:/files']
    depends_on: {db: {condition: service_healthy}}
    deploy: *first
  web:
    <<: *server
    build: .
    image: shop-web
    environment: {NEEDS: db, VERSION: '${VERSION:-1}'}
    ports: ['8080:80']
    volumes: ['files:/files', 'outside:/outside']
    secrets: [key]
    networks: [default, back]
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: *first
  tool:
    image: box:1
    command: sleep 9999
    stop_signal: SIGKILL
    profiles: [tools]
networks:
  back: {name: backend}
volumes:
  data:
  files:
  outside: {external: true}
secrets:
  key: {environment: KEY}
