version: "3.8"
services:
  web:
    image: box:1
    command: [sh, -c, "sleep 9999 # ${TOKEN}"]
    stop_signal: SIGKILL
    environment: ["TOKEN=${TOKEN}"]
    deploy:
      replicas: ${REPLICAS}
      resources: { reservations: { memory: "${MEMORY}" } }
  db:
    image: box:1
    command: [sleep, "9999"]
    stop_signal: SIGKILL
    volumes: [data:/data]
    deploy:
      labels: { waggle.volumes: failover }
      placement: { constraints: ["node.hostname==${NODE}"] }
  cache:
    image: box:1
    command: [sleep, "9999"]
    stop_signal: SIGKILL
volumes:
  data:
