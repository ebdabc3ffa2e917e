#!/bin/bash
# Does for the guides in docs/start what a systemd unit does on a real host. It runs the application with the variables
# in the agent's folder for the service and with its relays, and starts it again on SIGHUP, even after a crash.
#
# usage: serve.sh HOST_FOLDER
files=$1/run/shop-production-orders
pid_file=$1/orders.pid
agent_config=$1/agent.yaml

stop() {
  kill "$application" 2> /dev/null
  wait "$application"
}
start() {
  (
    set -a
    . "$files/env"
    [ -s "$files/relays" ] || exec node server.mjs
    exec lockstep run --service shop-production-orders --only-relays --agent-config "$agent_config" -- node server.mjs
  ) &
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
