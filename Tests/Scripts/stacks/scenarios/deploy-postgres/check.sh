# shellcheck shell=bash
# A project with PostgreSQL goes from Compose to one node, and then to three, with every row.
load 1 postgres
rows=100000
sql() { docker exec "$1" psql -h db -U postgres -Atc "$2"; }
# Each client adds a row, so an older copy of the data does not pass.
have_rows() {
    local slot
    for slot; do
        check "client $slot finds all rows" prints "^$rows$" sql "shop_client.$slot" 'select count(*) from orders'
        check "it adds one" sql "shop_client.$slot" 'insert into orders values (0)'
        rows=$((rows + 1))
    done
}

check "Compose runs the project" docker compose up --wait
check "the table is filled" sql shop-client-1 "create table orders as select generate_series(1, $rows)"
check "Compose ends" docker compose down
check "a deploy needs a swarm" refuses "run 'docker swarm init'" waggle_on 1 deploy
check "the swarm is created" docker swarm init --advertise-addr 192.0.2.1
check "the project is deployed" waggle_on 1 deploy
have_rows 1

for n in 2 3; do check "node$n joins" on "$n" swarm join --token "$(docker swarm join-token -q manager)" 192.0.2.1:2377; done
eventually "all have described themselves" prints '^3$' sh -c 'docker node inspect node1 node2 node3 | grep -c NanoCPUs'
export CLIENTS=3
check "it grows to three nodes" prints 'shop_client +running +node1, node2, node3' waggle_on 1 deploy
have_rows 1 2 3
check "another manager is refused" refuses 'on node1; deploy from there' waggle_on 2 deploy
check "the database moves" waggle_on 1 volume move shop_db.1 node3
CLIENTS=2 check "that manager takes over" prints 'shop_db +running +node3' waggle_on 2 deploy --take-over
have_rows 1 2
