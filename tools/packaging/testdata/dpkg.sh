#!/bin/sh
# For TestDpkg: dpkg.sh EMPTY-DIRECTORY PACKAGE LATER-PACKAGE, in a new mount namespace.
set -eu
mount -t tmpfs tmpfs "$1"
mkdir "$1/upper" "$1/work" "$1/root"
root=$1/root
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$root"
mount -t tmpfs tmpfs "$root/run"
mount --rbind /dev "$root/dev"
cp "$2" "$root/first.deb"
cp "$3" "$root/next.deb"
chroot "$root" sh -eux <<'END'
dpkg() { command dpkg --no-triggers "$@" </dev/null; }
is() { [ "$(stat -c '%U:%G %a' "$1")" = "$2" ]; }
kept() { sha256sum --quiet -c /sums && is /var/lib/keyferry/node.key "$1"; }
config=/etc/keyferry/keyferry.toml
link=/etc/systemd/system/multi-user.target.wants/keyferry.service

dpkg --install /first.deb
is $config 'root:keyferry 640'
is /var/lib/keyferry 'keyferry:keyferry 700'
[ ! -L $link ]
systemctl enable keyferry
[ -L $link ]
echo 'name = "node1"' >>$config
runuser -u keyferry -- sh -c 'umask 077; cd; echo key >node.key; mkdir backups; echo backup >backups/1'
echo secret >/etc/keyferry/passphrase
sha256sum /var/lib/keyferry/node.key /var/lib/keyferry/backups/1 /etc/keyferry/passphrase >/sums

dpkg --install /next.deb
kept 'keyferry:keyferry 600'
is $config 'root:keyferry 640'
[ -L $link ]

dpkg --remove keyferry
kept 'keyferry:keyferry 600'
grep -q '^name = "node1"' $config

dpkg --purge keyferry
kept 'keyferry:keyferry 600'
[ ! -e $config ]
[ ! -L $link ]

# A node that was installed by hand, and runs as root.
chown -R root: /var/lib/keyferry
(umask 077; echo 'name = "by-hand"' >$config)
echo '[Service]' >/etc/systemd/system/keyferry.service
sha256sum $config /etc/systemd/system/keyferry.service >>/sums
dpkg --force-confold --install /first.deb
kept 'root:root 600'
is $config 'root:root 600'
is /var/lib/keyferry 'root:root 700'
END
