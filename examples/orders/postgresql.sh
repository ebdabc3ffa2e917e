#!/bin/bash
# Runs a PostgreSQL server for the guides, with the databases dev, staging and production. It leaves others alone.
set -euo pipefail
cd "$(dirname "$0")"
example=$PWD
port=5440

for folder in /usr/lib/postgresql/*/bin /usr/pgsql-*/bin; do PATH=$folder:$PATH; done
[ -n "$(command -v initdb)" ] || { echo 'initdb was not found; install the PostgreSQL server' >&2; exit 1; }

# PostgreSQL refuses to run as root. Root runs it as nobody, who cannot open root's home, so the data is elsewhere.
as_owner=()
[ $UID != 0 ] || as_owner=(setpriv --reuid 65534 --regid 65534 --clear-groups)
[ -e .postgresql ] || ln -sfn "$("${as_owner[@]}" mktemp -d "${TMPDIR:-/var/tmp}/orders-postgresql-XXXXXX")" .postgresql
cd -P .postgresql

control() { "${as_owner[@]}" pg_ctl --silent --pgdata data "$@"; }
is_running() { pg_isready --quiet --host "$PWD" --port $port; }

case ${1:-} in
  start)
    [ -d data ] || control init -o '--username postgres --auth-local trust --auth-host scram-sha-256 --locale C --encoding UTF8'
    is_running || control start --log log -o "-h 127.0.0.1 -p $port -k $PWD" || { tail log >&2; exit 1; }
    for name in dev staging production; do
      [ -e $name.created ] || psql -X --quiet --host "$PWD" --port $port --set name=$name --file "$example/setup.sql" postgres postgres
      touch $name.created
    done
    echo "PostgreSQL listens on 127.0.0.1:$port, with the databases dev, staging and production."
    ;;
  delete)
    if is_running; then control stop; fi
    rm -r "$PWD" "$example/.postgresql"
    echo 'Stopped PostgreSQL, and deleted its data.'
    ;;
  *) echo "usage: $0 start|delete" >&2; exit 1 ;;
esac
