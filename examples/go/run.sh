#!/bin/sh
# Issues a certificate through each of the given nodes with a client that is generated from protos/.
# Usage: run.sh CA_FILE TOKEN ROLE NODE [NODE...]      NODE is a gRPC address, such as 127.0.0.1:8202
# Needs Go 1.25 or later, a Go module proxy, and buf from `npm run setup`. The stubs are generated in api/.
set -eu
if [ $# -lt 4 ]; then
  sed -n 's/^# \(Usage.*\)/\1/p' "$0" >&2
  exit 1
fi
here=$(cd "$(dirname "$0")" && pwd)
(cd "$here" && ../../node_modules/.bin/buf generate && go build -o issue .)
exec "$here/issue" "$here/../../protos/service-config.json" "$@"
