#!/bin/sh
# Starts Lockstep on the Node of the archive, or on an installed Node 24 or later, or on the Node that npm installed with the package.
here=$(dirname "$(readlink -f "$0")")/..
export UV_THREADPOOL_SIZE="${UV_THREADPOOL_SIZE:-16}"
for node in "$here/node/bin/node" node "$here"/node_modules/node-linux-*/bin/node; do
  case $("$node" --version 2>/dev/null) in
  v2[4-9].* | v[3-9][0-9].*) exec "$node" "$here/node_modules/@lockstep/cli/src/main.js" "$@" ;;
  esac
done
echo 'lockstep: Node 24 or later is required, and none was found' >&2
exit 1
