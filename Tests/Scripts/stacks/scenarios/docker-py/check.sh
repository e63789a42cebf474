# shellcheck shell=bash
# docker-py's own tests of swarms, services, nodes, networks, secrets and configs.
# `expected.txt` has those that fail, with their reasons.
declare images work

check "node2 leaves" on 2 swarm leave
check "the tests create their own swarms" docker swarm leave --force
for image in alpine:3.10 alpine:latest busybox:latest; do
    docker import -c 'ENV PATH=/bin' -c 'CMD ["sh"]' "$images/busybox.tar" "$image" > /dev/null
done
expected=$(sed -n 's/^\([^# ][^ ]*\).*/\1/p' expected.txt | sort)
cd "$images" || exit
DOCKER_TEST_API_VERSION=1.41 nsenter --net=/run/netns/node1 conda/bin/python -m pytest -q -rf --tb=line -p no:cacheprovider \
    tests/integration/api_{config,network,secret,service,swarm}_test.py \
    tests/integration/models_{networks,nodes,services,swarm}_test.py > "$work/report" || true
tail -n 30 "$work/report"
check "the tests ran" grep -E '1[0-9]{2} passed' "$work/report"
check "only the expected ones fail" diff <(sed -n 's/^FAILED [^ ]*::\([^ ]*\).*/\1/p' "$work/report" | sort) <(echo "$expected")
