#!/bin/bash
# Imports the images on standard input into the guest's containerd. That would take minutes in emulation.
set -euo pipefail
echo 'disabled_plugins = ["cri"]' > /tmp/containerd.toml
containerd --config /tmp/containerd.toml &
until ctr version; do kill -0 $!; done
ctr --namespace k8s.io image import -
kill $!
wait
