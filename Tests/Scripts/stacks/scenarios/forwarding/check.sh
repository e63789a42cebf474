# shellcheck shell=bash
# Waggle keeps no reply longer than Unbound does, and answers each query of a burst.
declare work

load 1 unbound
cat > "$work/unbound.conf" << 'END'
server:
  interface: 192.0.2.1@5302
  access-control: 192.0.2.0/24 allow
  module-config: iterator
  username: ""
  directory: /
  do-ip6: no
forward-zone:
  name: .
  forward-addr: 192.0.2.254
END
check "Unbound starts" docker run -d --network host -v "$work/unbound.conf:/conf" unbound unbound -d -c /conf
eventually "and answers" dig +time=1 -p 5302 @192.0.2.1 localhost
for port in 5300 5301; do
    check "a sandbox listens at $port" waggle_on 1 sandbox add "at$port" --listen "192.0.2.1:$port" --network mynet \
        --allow 192.0.2.0/24 --upstream 192.0.2.254
done
./compare.py
