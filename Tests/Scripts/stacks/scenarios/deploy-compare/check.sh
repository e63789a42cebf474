# shellcheck shell=bash
# Containers see the same under `docker compose up` and `waggle deploy`. Of SEEDS, the even ones use Compose 2.
declare root waggle work

for seed in ${SEEDS:-1 2 3 4 5 6}; do
    plugins=$root/.build-tools/bin
    ((seed % 2)) || plugins=$root/.build-tools/compose2/bin
    check "Compose is there" "$plugins/docker-compose" version
    echo "{\"cliPluginsExtraDirs\": [\"$plugins\"]}" > "$work/config.json"
    check "the project of seed $seed is the same" ./compare.py "$seed" "$waggle" "$work"
    cat "$work/output"
done
