# Refused by `waggle deploy`. With the external network, it is what the refusals advise for `docker compose`.
name: shared
x-box: &box {image: 'box:1', stop_signal: SIGKILL}
services:
  vpn: {<<: *box, command: sleep 9999, networks: [outer]}
  torrent: {<<: *box, command: busybox httpd -f -h /etc, network_mode: 'service:vpn'}
  exporter: {<<: *box, command: sh -c 'cat /proc/1/comm > /etc/comm; exec httpd -f -h /etc -p 9100', network_mode: host, pid: host}
networks:
  outer: {name: shop_open, external: true}
