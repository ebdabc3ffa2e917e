#!/bin/sh
# usage: unshare -n -m -p -f --kill-child --mount-proc isolate.sh COMMAND…
# Runs a command where a kubelet cannot change the machine. A kubelet writes kernel settings and cgroups, which no
# namespace isolates, and uses fixed directories.
set -eu
[ $$ -eq 1 ] || { echo 'run this script under unshare' >&2 && exit 1; }
ip link set lo up

for directory in /var/lib /var/log /run; do mount -t tmpfs -o mode=755 lockstep-isolation "$directory"; done

# With `bind`, a remount changes only this namespace's mount. Without it, it would change the machine's file system.
mount --bind /proc/sys /proc/sys
for tree in /proc/sys $(findmnt --submounts --list --noheadings --output TARGET /sys); do
  mount -o remount,bind,ro "$tree"
done

# The kubelet exits if it cannot give these settings their values.
mkdir /run/sysctl
for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
  file=/run/sysctl/$(basename "${setting%=*}")
  echo "${setting#*=}" >"$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
  mount -o remount,bind,ro "/proc/sys/${setting%=*}"
done

# The shell remains process 1, and reaps orphans.
"$@"
