#!/bin/bash
# Turns the base image into a bootable Debian system. It runs in a container of that image.
set -euo pipefail
# The units must use the archive's Node.js.
rm /usr/local/bin/node
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin /usr/sbin/policy-rc.d
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
  systemd-sysv udev dbus kmod openssl curl containerd
systemctl disable containerd apt-daily.timer apt-daily-upgrade.timer

# This kernel has NVMe and ext4 built in, so it needs no initramfs.
cd /tmp
apt-get download "$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends/ { print $2 }')"
dpkg --fsys-tarfile linux-image-*.deb | tar -x --keep-directory-symlink -C /
depmod "$(ls /lib/modules)"

# The second serial port takes one script per line, and answers with its exit status and output. Both are in base64.
cat > /usr/local/bin/serial-shell <<'END'
exec <> /dev/ttyS1 >&0
stty raw -echo
echo ready
while read -r script; do
  timeout 300 bash -euo pipefail -c "$(base64 -d <<< "$script")" < /dev/null > /run/stdout 2> /run/stderr
  echo "$? $(base64 -w 0 /run/stdout) $(base64 -w 0 /run/stderr)"
done
END
cat > /etc/systemd/system/serial-shell.service <<'END'
[Service]
User=root
WorkingDirectory=~
ExecStart=bash /usr/local/bin/serial-shell
END
systemctl add-wants multi-user.target serial-shell.service
