version: "3.8"
services:
  etcd:
    image: etcd
    command: etcd
    hostname: etcd{{.Task.Slot}}
    environment:
      ETCD_NAME: etcd{{.Task.Slot}}
      ETCD_DATA_DIR: /data
      ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: '{{printf "http://etcd%s:2380" .Task.Slot}}'
      ETCD_ADVERTISE_CLIENT_URLS: '{{printf "http://etcd%s:2379" .Task.Slot}}'
      ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
    volumes: [data:/data]
    healthcheck:
      test: [CMD, etcdctl, endpoint, health]
      interval: 2s
      start_period: 2m
    deploy: {replicas: 3}
volumes:
  data: {name: "etcd-{{.Task.Slot}}"}
