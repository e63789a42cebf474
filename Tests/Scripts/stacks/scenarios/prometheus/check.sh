# shellcheck shell=bash
# Prometheus scrapes a task that it finds by the swarm's API, and containers that it finds by the engine's.

load 1 prometheus busybox
load 2 busybox
check "a network is created" docker network create -d overlay --attachable metrics
deploy watch
check "a standalone container runs" docker run -d --network metrics --expose 80 --label scrape=yes busybox \
    sh -c 'echo "stock 1" > /etc/metrics; httpd -f -h /etc'
counts() { get -G --data-urlencode "query=count(stock{job='$1'})" http://192.0.2.2:9090/api/v1/query; }
eventually "it scrapes the tasks of both nodes" prints '"2"]' counts swarm
eventually "it scrapes the task and the container of its own node" prints '"2"]' counts docker
