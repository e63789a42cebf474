version: "3.8"
services:
  etcd:
    image: etcd
    hostname: etcd{{.Task.Slot}}
    # etcd reads the records once, so it waits for all three.
    command:
      - sh
      - -c
      - |
        targets() { nslookup -type=srv _etcd-server-ssl._tcp.etcd. | awk '/service =/ { print $$NF }'; }
        until [ -d /data/member ] || [ "$$(targets | wc -l)" = 3 ]; do sleep 0.2; done
        exec etcd --discovery-srv etcd --initial-advertise-peer-urls "https://$$(targets | grep -e "-$$SLOT.etcd"):2380"
    environment:
      SLOT: "{{.Task.Slot}}"
      ETCD_NAME: etcd{{.Task.Slot}}
      ETCD_DATA_DIR: /data
      ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
      ETCD_PEER_AUTO_TLS: "true"
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: '{{printf "http://etcd%s:2379" .Task.Slot}}'
    volumes: [data:/data]
    healthcheck:
      test: [CMD, etcdctl, endpoint, health]
      interval: 1s
      start_period: 2m
    deploy:
      replicas: 3
      labels: [waggle.port.etcd-server-ssl=2380]
      update_config: {monitor: 1s}
volumes:
  data: {name: "kv-{{.Task.Slot}}"}
