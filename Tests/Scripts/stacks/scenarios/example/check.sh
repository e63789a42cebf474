# shellcheck shell=bash
# The manual's example, docs/guides/shop.yml, with Pebble in place of Let's Encrypt.
declare images root work
declare -a engines

load 1 traefik postgres
mkdir "$work/context"
pem=$work/context/acme.pem
check "the ACME server has a certificate" openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=acme \
    -addext subjectAltName=IP:192.0.2.254 -keyout "$work/acme.key" -out "$pem"
cat > "$work/pebble.json" << END
{"pebble": {"listenAddress": "192.0.2.254:14000", "managementListenAddress": "192.0.2.254:15000",
            "certificate": "$pem", "privateKey": "$work/acme.key", "httpPort": 80, "tlsPort": 443}}
END
echo '192.0.2.2 shop.test' > "$work/hosts"
mount --bind "$work/hosts" /etc/hosts
PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 "$images/pebble" -config "$work/pebble.json" &> "$work/pebble.log" &
engines+=($!)
eventually "it runs" get --cacert "$pem" -o "$work/root.pem" https://192.0.2.254:15000/roots/0
for image in proxy=traefik:v3 db=postgres:17 app=shop-app; do
    check "${image#*=} is built" docker build -q -f images.Dockerfile --target "${image%=*}" -t "${image#*=}" "$work/context"
done

ship() { DOMAIN=shop.test ACME_SERVER=https://192.0.2.254:14000/dir docker stack deploy --detach=true -c "$root/docs/guides/shop.yml" shop; }
order() { get --cacert "$work/root.pem" https://shop.test/cgi-bin/order; }
head -c 24 /dev/urandom | base64 | docker secret create password - > /dev/null
check "the stack is deployed" ship
eventually "the app answers with a valid certificate" get --cacert "$work/root.pem" https://shop.test/
check "HTTP leads there" prints 'Location: https://shop.test' get -i http://shop.test/
for number in 1 2; do check "order $number is stored" prints "^$number\$" order; done

check "the backup starts" waggle_on 1 jobs run shop_backup
eventually "it completes" prints 'shop_backup.*complete' waggle_on 1 jobs
waggle_on 1 volume export shop_backups | tar -xO --wildcards './*day.sql' > "$work/dump"
check "the orders are lost" docker exec shop_db.1 psql -U postgres -c 'drop table orders'
check "the dump is restored" docker exec -i shop_db.1 psql -U postgres < "$work/dump"
check "the next order follows them" prints '^3$' order
