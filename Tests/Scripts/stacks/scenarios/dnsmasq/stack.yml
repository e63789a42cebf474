version: "3.8"
services:
  dnsmasq:
    image: dnsmasq
    command: dnsmasq --no-daemon --address=/home.test/192.0.2.77
    ports: ["53:53/udp", "53:53/tcp"]
