#!/bin/sh
# Starts Lockstep with the first supported Node.js found: bundled in the release archive, on the PATH, or installed by
# npm.
# Early Node 24 releases and Node 25 are not supported, because they cannot import cryptographic keys in raw formats.
here=$(dirname "$(readlink -f "$0")")/..
export UV_THREADPOOL_SIZE="${UV_THREADPOOL_SIZE:-16}"
# The heap sizes of development nodes and benchmarks; see runtime-options.ts in packages/dev-cluster.
heap='--initial-old-space-size=128 --max-semi-space-size=16'
# shellcheck disable=SC2086
for node in "$here/node/bin/node" node "$here"/node_modules/node-linux-*/bin/node; do
  case $("$node" --version 2>/dev/null) in
  v24.2[1-9].* | v24.[3-9][0-9].* | v2[6-9].* | v[3-9][0-9].*) exec "$node" $heap "$here/node_modules/@lockstep/cli/src/main.js" "$@" ;;
  esac
done
echo 'lockstep: Node 24.21 or later (but not 25) is required, and none was found' >&2
exit 1
