services:
  web:
    image: busybox
    command: httpd -f -h /etc
    stop_signal: SIGKILL
    hostname: web
    networks: [default, shop]
    ports: ["8080:80"]
    depends_on: [db]
  db:
    image: busybox
    command: httpd -f -h /etc
    stop_signal: SIGKILL
    hostname: db
networks:
  shop: {external: true}
