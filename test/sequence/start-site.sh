#!/bin/bash
# The first process of a site's namespaces. It provides what the guides ask of a reader: DNS names, PostgreSQL with an account for
# Lockstep, and Python with psycopg on the machines.
set -euo pipefail
cd "$SITE"
ip link set lo up
echo '127.0.0.1 localhost db.example.com' > hosts
for number in 1 2 3; do echo "127.0.0.1$number node-$number.example.com"; done >> hosts
mount --bind hosts /etc/hosts

mkdir -p image/{etc,opt,usr/local/bin}
cp /etc/ld.so.cache image/etc
cp -RL "$1" image/opt/python
printf '#!/bin/sh\nPYTHONPATH=/opt/python exec /usr/bin/python3 "$@"\n' | install /dev/stdin image/usr/local/bin/python3

install -d -o nobody database
programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -n 1)
PATH=$programs:$PATH setpriv --reuid nobody --regid nogroup --clear-groups bash -e > database.log <<END
cd database
initdb -D . -U postgres --auth-local=trust --auth-host=scram-sha-256 --encoding=UTF8 --no-sync
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=db.example.com \
  -addext subjectAltName=DNS:db.example.com -keyout server.key -out server.crt 2>&1
pg_ctl start -D . -l log -o "-c ssl=on -c fsync=off -k $SITE/database"
psql -h $SITE/database -U postgres -c "CREATE DATABASE shop" -c "CREATE ROLE lockstep LOGIN CREATEROLE PASSWORD '$DB_PASSWORD'" \
  -c 'CREATE ROLE shop_owner ADMIN lockstep' -c 'CREATE ROLE shop_app ADMIN lockstep'
END
cp database/server.crt ~/db-ca.pem

echo ready
# All processes of the site end with this one.
sleep 4h &
wait
