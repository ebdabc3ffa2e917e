#!/bin/bash
# Does for the guides in docs/start what a systemd unit does on a real host. It runs the application with the variables
# and the certificate in the agent's folder for the service, and starts it again on SIGHUP, even after a crash.
#
# usage: serve.sh HOST_FOLDER
files=$1/run/shop-orders
pid_file=$1/orders.pid

stop() {
  kill "$application" 2> /dev/null
  wait "$application"
}
start() {
  (set -a; . "$files/env"; TLS_FILE=$files/tls.pem; exec node server.mjs) &
  application=$!
}

cd "$(dirname "$0")" || exit
trap 'stop; start' HUP
trap 'stop; rm -f "$pid_file"; exit' INT TERM
echo $$ > "$pid_file"
start
while true; do
  sleep 1 &
  wait $!
done
