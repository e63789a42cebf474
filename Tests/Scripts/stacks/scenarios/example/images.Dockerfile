# Debian's and conda-forge's programs, started as the official images start them.
FROM traefik AS proxy
COPY acme.pem /
ENV LEGO_CA_CERTIFICATES=/acme.pem
ENTRYPOINT ["traefik", "--global.checkNewVersion=false"]

FROM postgres AS db
COPY --chmod=755 <<'END' /start
#!/bin/sh -e
data=/var/lib/postgresql/data
mkdir -p /var/run/postgresql
chown nobody $data /var/run/postgresql
cd /usr/lib/postgresql/*/bin
if [ ! -e $data/PG_VERSION ]; then
    su -s /bin/sh nobody -c "./initdb -U postgres -A trust --pwfile $POSTGRES_PASSWORD_FILE $data"
    echo 'host all all all scram-sha-256' >> $data/pg_hba.conf
fi
exec start-stop-daemon -S -c nobody -x "$PWD/postgres" -- -D $data -h '*'
END
STOPSIGNAL SIGINT
CMD ["/start"]

# Each request adds an order, and gets their number.
FROM postgres AS app
COPY acme.pem /www/index.html
COPY --chmod=755 <<'END' /www/cgi-bin/order
#!/bin/sh
echo
PGPASSWORD=$(cat /run/secrets/password) psql -qAtc \
    'create table if not exists orders (id serial); insert into orders default values; select count(*) from orders'
END
STOPSIGNAL SIGKILL
CMD ["httpd", "-f", "-p", "8080", "-h", "/www"]
