version: "3.8"
services:
  app:
    image: busybox
    command: httpd -f -h /etc
    stop_signal: SIGKILL
    hostname: upstream
    deploy:
      placement: {constraints: [node.role == worker]}
  nginx:
    image: nginx
    # `docker stack deploy` creates services in any order, some milliseconds apart.
    command: sh -c 'sleep 1; mkdir -p /var/lib/nginx; exec nginx -g "daemon off;"'
    ports: ["8080:80"]
    configs: [{source: nginx, target: /etc/nginx/nginx.conf}]
    deploy:
      placement: {constraints: [node.role == manager]}
      restart_policy: {condition: none}
configs:
  nginx: {file: nginx.conf}
