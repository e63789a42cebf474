# Real programs, set up as for Compose. The constraints put a cluster's members on different nodes.
name: apps
x-app: &app {image: apps, restart: always, init: true, stop_grace_period: 3s, labels: {version: '${VERSION}'}}
x-first: &first {<<: *app, deploy: {placement: {constraints: [node.hostname==node1]}}}
x-second: &second {<<: *app, deploy: {placement: {constraints: [node.hostname==node2]}}}
x-minio: &minio
  command: minio server http://minio{1...4}/data
  environment: {MINIO_CI_CD: '1'} # Allows data on the root disk.
  healthcheck: {test: 'curl -f http://localhost:9000/minio/health/cluster', interval: 5s, retries: 60}
x-zookeeper: &zookeeper
  command: sh -c 'hostname | tr -d a-z > /data/myid; exec java -Xmx64m -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.quorum.QuorumPeerMain /zoo'
  configs: [zoo]
x-rabbit: &rabbit
  command: /usr/lib/rabbitmq/bin/rabbitmq-server
  environment: {RABBITMQ_ERLANG_COOKIE: test}
  configs: [{source: rabbit, target: /etc/rabbitmq/rabbitmq.conf}]
x-etcd: &etcd
  command: >
    sh -c 'exec etcd --name $$(hostname) --data-dir /data/etcd --initial-cluster etcd1=http://etcd1:2380,etcd2=http://etcd2:2380
    --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://$$(hostname):2380
    --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$$(hostname):2379'
  healthcheck: {test: etcdctl endpoint health, interval: 5s, retries: 60}
x-vpn: &vpn {<<: *app, cap_add: [NET_ADMIN], devices: [/dev/net/tun]}

services:
  node:
    <<: *second
    command: [node, -e, "require('http').createServer((_, reply) => reply.end('node')).listen(3000, process.env.HOSTNAME)"]
    ports: ['3000:3000']
  minio1: {<<: [*first, *minio], hostname: minio1, volumes: ['minio1:/data'], ports: ['9000:9000']}
  minio2: {<<: [*first, *minio], hostname: minio2, volumes: ['minio2:/data']}
  minio3: {<<: [*second, *minio], hostname: minio3, volumes: ['minio3:/data']}
  minio4: {<<: [*second, *minio], hostname: minio4, volumes: ['minio4:/data']}
  zoo1: {<<: [*first, *zookeeper], hostname: zoo1, volumes: ['zoo1:/data']}
  zoo2: {<<: [*second, *zookeeper], hostname: zoo2, volumes: ['zoo2:/data']}
  mongo:
    <<: *second
    command: mongod --replSet rs --bind_ip_all --dbpath /data
    volumes: ['mongo:/data']
    healthcheck:
      test: [CMD, python, -c, "import pymongo; assert pymongo.MongoClient(directConnection=True).is_primary"]
      interval: 10s
      retries: 30
  mongo-init:
    <<: *first
    restart: on-failure
    depends_on: [mongo]
    command:
      - python
      - -c
      - |
        import pymongo
        admin = pymongo.MongoClient('mongo', directConnection=True).admin
        if 'setName' not in admin.command('hello'):
            admin.command('replSetInitiate', {'_id': 'rs', 'members': [{'_id': 0, 'host': 'mongo'}]})
  rabbit1: {<<: [*first, *rabbit], hostname: rabbit1, volumes: ['rabbit1:/var/lib/rabbitmq']}
  rabbit2: {<<: [*second, *rabbit], hostname: rabbit2, volumes: ['rabbit2:/var/lib/rabbitmq']}
  alerts1: {<<: *first, command: 'prometheus-alertmanager --cluster.listen-address=0.0.0.0:9094 --cluster.peer=alerts2:9094', ports: ['9093:9093']}
  alerts2: {<<: *second, command: 'prometheus-alertmanager --cluster.listen-address=0.0.0.0:9094 --cluster.peer=alerts1:9094'}
  proxy: {<<: *first, command: nginx -c /proxy, configs: [proxy], ports: ['8081:80']}
  nginx: {<<: *second, command: nginx -c /nginx, configs: [nginx], depends_on: [proxy]}
  dnsmasq: {<<: *app, command: dnsmasq -k --interface=eth0 --address=/nas.lan/192.0.2.77, ports: ['5353:53/udp', '5353:53']}
  gateway:
    <<: *vpn
    sysctls: {net.ipv4.ip_forward: 1}
    ports: ['51820:51820/udp']
    command: >
      sh -ec 'wireguard-go wg0; echo ${GATEWAY_KEY} > /key; wg set wg0 listen-port 51820 private-key /key peer ${LAPTOP} allowed-ips 10.99.0.2;
      ip address add 10.99.0.1/24 dev wg0; ip link set wg0 up; iptables -t nat -A POSTROUTING -o eth0 -j MASQUERADE; exec sleep infinity'
  etcd1: {<<: [*first, *etcd], hostname: etcd1, volumes: ['etcd1:/data']}
  etcd2: {<<: [*second, *etcd], hostname: etcd2, volumes: ['etcd2:/data']}
  redis: {<<: *first, command: redis-server --protected-mode no}
  replica: {<<: *second, command: redis-server --protected-mode no --replicaof redis 6379}
  nats1: {<<: *first, command: 'nats-server -m 8222 --cluster_name c --cluster nats://0.0.0.0:6222'}
  nats2: {<<: *second, command: 'nats-server --cluster_name c --cluster nats://0.0.0.0:6222 --routes nats://nats1:6222'}
  mosquitto: {<<: *second, command: mosquitto -c /mosquitto, configs: [mosquitto], ports: ['1883:1883']}
  rsync: {<<: *second, command: rsync --daemon --no-detach --config /rsync, configs: [rsync]}
  site: {<<: *app, command: busybox httpd -f -h /etc, expose: [80], networks: [edge], labels: {traefik.enable: true, version: '${VERSION}'}}
  client: {<<: *first, command: sleep infinity}

networks: {edge: {name: edge_default, external: true}}
volumes: {minio1: {}, minio2: {}, minio3: {}, minio4: {}, zoo1: {}, zoo2: {}, mongo: {}, rabbit1: {}, rabbit2: {}, etcd1: {}, etcd2: {}}
configs:
  zoo:
    content: |
      dataDir=/data
      clientPort=2181
      initLimit=5
      syncLimit=2
      admin.enableServer=false
      server.1=zoo1:2888:3888
      server.2=zoo2:2888:3888
  rabbit:
    content: |
      cluster_formation.peer_discovery_backend = classic_config
      cluster_formation.classic_config.nodes.1 = rabbit@rabbit1
      cluster_formation.classic_config.nodes.2 = rabbit@rabbit2
  proxy:
    content: |
      daemon off; events {}
      http { server { location / {
        resolver 127.0.0.11 valid=1s; set $$to nginx; proxy_pass http://$$to; proxy_set_header X-Real-IP $$remote_addr;
      } } }
  nginx:
    content: 'daemon off; events {} http { server { set_real_ip_from proxy; location / { return 200 $$remote_addr; } } }'
  mosquitto:
    content: |
      listener 1883
      bind_interface eth0
      allow_anonymous true
  rsync:
    content: |
      [etc]
      path = /etc
      hosts allow = client
