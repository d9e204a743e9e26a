#!/bin/sh
# For TestClientDpkg: dpkg-client.sh EMPTY-DIRECTORY CLIENT-PACKAGE NODE-PACKAGE, in a new mount namespace.
set -eu
mount -t tmpfs tmpfs "$1"
mkdir "$1/upper" "$1/work" "$1/root"
root=$1/root
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$root"
mount -t tmpfs tmpfs "$root/run"
mount --rbind /dev "$root/dev"
cp "$2" "$root/client.deb"
cp "$3" "$root/node.deb"
chroot "$root" sh -eux <<'END'
dpkg() { command dpkg --no-triggers "$@" </dev/null; }
data=/var/lib/keyferry-client
service=/etc/systemd/system/multi-user.target.wants/keyferry-client.service
socket=/etc/systemd/system/sockets.target.wants/keyferry-client.socket

dpkg --install /client.deb
[ "$(stat -c '%U:%G %a' $data)" = 'keyferry-client:keyferry-client 711' ]
[ -L $service ]
[ -L $socket ]
p11-kit list-modules | grep -F /usr/lib/keyferry/keyferry-pkcs11.so
runuser -u nobody -- keyferry-client status | grep '^1. This machine is not enrolled'
dpkg --install /node.deb

# An upgrade keeps the enrollment, and does not enable what was disabled.
echo '{}' >$data/enrollment.json
systemctl disable keyferry-client
dpkg --install /client.deb
[ ! -L $service ]
systemctl enable keyferry-client

# A further slot.
further=/etc/systemd/system/sockets.target.wants/keyferry-client@12.socket
mkdir $data.12
echo '{}' >$data.12/enrollment.json
runuser -u nobody -- keyferry-client status | grep -F 'systemctl enable --now keyferry-client@12'
systemctl enable keyferry-client@12
[ -L $further ]

dpkg --remove keyferry-client
[ -e $data/enrollment.json ]
dpkg --purge keyferry-client
[ ! -e $data ]
[ ! -e $data.12 ]
[ ! -L $further ]
[ ! -L $service ]
[ ! -L $socket ]
keyferry --version
END
