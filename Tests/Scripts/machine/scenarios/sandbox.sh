# shellcheck shell=bash disable=SC2016
# The restrictions of waggle.service leave every feature that touches a container or the kernel.

boot 1
install_package 1
check "a device is allowed" on 1 'echo "{\"engine\": {\"devices\": [\"/dev/zero\"]}}" > /etc/waggle/waggle.json'
make_swarm 1
check "a service of another user is created" on 1 '
    docker network create -d overlay --attachable open
    echo hidden | docker secret create word -
    echo shown | docker config create page -
    docker service create -q --name app --network open --user 1000 --hostname own --host extra:192.0.2.77 --stop-signal KILL \
        --secret source=word,uid=1000,gid=1000,mode=0400 --config source=page,target=/page --label waggle.devices=/dev/zero:/dev/sensor \
        --publish mode=host,published=8081,target=8000 nginx /bin/busybox httpd -f -p 8000 -h /etc'
inside() { on 1 "docker exec app.1 sh -c '$1'"; }
check "it has its secret, config and device" inside 'grep hidden /run/secrets/word && grep shown /page && test -c /dev/sensor'
check "its /etc/hosts has its hostname and the extra host" inside 'grep -w own /etc/hosts && grep -w extra /etc/hosts'
check "its port answers in host mode" answers 192.0.2.1:8081
check "a published port answers over IPv6" on 1 'curl -fs "http://[::1]:8080/hostname"'
check "a standalone container reaches it" on 1 'docker run --rm --network open nginx /bin/busybox wget -qO- http://app:8000/hostname'
check "so does one that is connected later" on 1 '
    docker run -d --name late --stop-signal KILL nginx
    docker network connect open late
    docker exec late /bin/busybox wget -qO- http://app:8000/hostname
    docker network disconnect open late'
check "a query from the task is answered" on 1 'waggle query --from app --short app | grep "^10\."'
check "doctor finds nothing but the guest's missing upstream" on 1 '! waggle doctor | grep Fix | grep -v "upstream DNS"'
check "the service is removed with its secret" on 1 'docker service rm app'
eventually "no file of it is left" on 1 '! grep -rs hidden /run/waggle'
check "nothing was denied" not on 1 'journalctl -u waggle | grep -E "not permitted|not implemented|not supported|ermission denied"'
