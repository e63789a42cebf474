# Programs that keep an address or a name, or that mean "this machine".
name: kept
x-app: &app {image: apps, restart: always, init: true, stop_grace_period: 3s}
x-redis: &redis
  <<: *app
  command: redis-server --protected-mode no --dir /data --cluster-enabled yes --cluster-node-timeout 5000
# Each start has a fresh file, and so a new id.
x-sentinel: &sentinel
  <<: *app
  command: sh -c 'cp /sentinel /tmp/sentinel.conf; exec redis-sentinel /tmp/sentinel.conf'
  configs: [sentinel]
  depends_on: [master]
services:
  r1: {<<: *redis, volumes: ['r1:/data']}
  r2: {<<: *redis, volumes: ['r2:/data']}
  r3: {<<: *redis, volumes: ['r3:/data']}
  master: {<<: *app, command: redis-server --protected-mode no}
  s1: *sentinel
  s2: *sentinel
  s3: *sentinel
  app:
    <<: *app
    scale: 3
    command: sh -c 'echo "$${VERSION} from $$(hostname -i)"; exec busybox httpd -f -h /etc'
    environment: {VERSION: '${WAY}'}
    depends_on: [syslog]
    logging: {driver: syslog, options: {syslog-address: 'udp://127.0.0.1:5514'}}
  haproxy: {<<: *app, command: haproxy -f /haproxy, configs: [haproxy], depends_on: [app]}
  syslog: {<<: *app, command: rsyslogd -n -iNONE -f /syslog, configs: [syslog], ports: ['5514:514/udp']}
  relay:
    <<: *app
    command: >
      sh -c 'postconf -e "mynetworks = 127.0.0.0/8 172.16.0.0/12 192.168.0.0/16" myhostname=relay.test inet_protocols=ipv4
      inet_interfaces=all maillog_file=/dev/stdout; postconf -F "*/*/chroot = n"; exec postfix start-fg'
  client: {<<: *app, command: sleep infinity}
volumes: {r1: {}, r2: {}, r3: {}}
configs:
  sentinel:
    content: |
      protected-mode no
      sentinel resolve-hostnames yes
      sentinel monitor main master 6379 2
  haproxy:
    content: |
      defaults
        mode http
        timeout connect 2s
        timeout client 5s
        timeout server 5s
      listen replicas
        bind :80
        use-server one if { hdr(replica) 1 }
        use-server two if { hdr(replica) 2 }
        use-server three if { hdr(replica) 3 }
        server one kept-app-1:80
        server two kept-app-2:80
        server three kept-app-3:80
  syslog:
    content: |
      module(load="imudp")
      input(type="imudp" port="514")
      *.* /tmp/lines
