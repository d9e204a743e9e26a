#!/bin/sh
# For TestReleaseRPMInstalls: rpm.sh EMPTY-DIRECTORY PACKAGES, in a new mount namespace.
# PACKAGES has node.deb, client.deb, node.rpm and client.rpm, and next-node.rpm and next-client.rpm with other default settings.
set -eu
work=$1 packages=$2
mount -t tmpfs tmpfs "$work"
cd "$work"
for format in deb rpm; do
	mkdir -p $format/upper $format/work $format/root
	mount -t overlay overlay -o "lowerdir=/,upperdir=$work/$format/upper,workdir=$work/$format/work" $format/root
	mount -t tmpfs tmpfs $format/root/run
	mount --rbind /dev $format/root/dev
	cp -L "$packages"/*.$format $format/root/run
done

# installed FORMAT describes the accounts, and all files that the installation has written, except the records of dpkg.
installed() {
	chroot "$1/root" getent passwd keyferry keyferry-client | awk -F: '{ sub(/,+$/, "", $5); print $1, ($3 < 1000 ? "system" : "person"), $5, $6, $7 }'
	chroot "$1/root" getent shadow keyferry keyferry-client | awk -F: '{ print $1, ($2 ~ /^[!*]+$/ ? "locked" : "open") }'
	chroot "$1/root" sh -c 'id -Gn keyferry; id -Gn keyferry-client'
	(cd "$1/upper" && find . -path ./var/lib/dpkg -prune -o -path './var/lib/systemd/deb-*' -prune -o -path '*keyferry*' -print0) >names
	chroot "$1/root" xargs -0 stat -c '%N %U:%G %A' <names
	chroot "$1/root" xargs -0 sh -c 'find "$@" -maxdepth 0 -type f -exec sha256sum {} +' sh <names
}

rm -f deb/root/etc/dpkg/dpkg.cfg.d/* # in containers, they leave out the manuals
chroot deb/root dpkg --no-triggers --install /run/node.deb /run/client.deb </dev/null >/dev/null
installed deb >deb.all
grep -v /lintian/ deb.all | sed 's|/zsh/vendor-completions/|/zsh/site-functions/|' | sort >deb.list

# As on RHEL, sh is bash, and Debian's helpers are missing. Debian's rpm knows no installed package, so it cannot check dependencies.
chroot rpm/root sh -eu <<'END'
for name in adduser addgroup deb-systemd-helper deb-systemd-invoke; do
	rm -f /usr/bin/$name /usr/sbin/$name
done
ln -sf bash /bin/sh
END
chroot rpm/root rpm --dbpath /run/rpmdb --nodeps --install /run/node.rpm /run/client.rpm
installed rpm >rpm.all
[ "$(grep -c /LICENSE rpm.all)" = 4 ] # in each RPM, with its checksum; Debian has the text already
grep -v /LICENSE rpm.all | sort | diff deb.list -
echo "$(wc -l <deb.list) lines are the same"

chroot rpm/root sh -eux <<'END'
rpm() { command rpm --dbpath /run/rpmdb --nodeps "$@" </dev/null; }
is() { [ "$(stat -c '%U:%G %a' "$1")" = "$2" ]; }
kept() { sha256sum --quiet -c /sums && is /var/lib/keyferry/node.key 'keyferry:keyferry 600'; }
links() { [ "$(find /etc/systemd/system -name 'keyferry*' -printf '%f\n' | LC_ALL=C sort | xargs)" = "$1" ]; }
config=/etc/keyferry/keyferry.toml
options=/etc/default/keyferry-client
data=/var/lib/keyferry-client

rpm --verify keyferry keyferry-client
is $config 'root:keyferry 640'
is /var/lib/keyferry 'keyferry:keyferry 700'
is $data 'keyferry-client:keyferry-client 711'
links 'keyferry-client.service keyferry-client.socket'
runuser -u keyferry -- keyferry --version
runuser -u nobody -- keyferry-client status | grep '^1. This machine is not enrolled'
p11-kit list-modules | grep -F /usr/lib/keyferry/keyferry-pkcs11.so

echo 'name = "node1"' >>$config
echo 'OPTIONS="--allow-user www-data"' >>$options
sha256sum $config $options >/settings
runuser -u keyferry -- sh -c 'umask 077; cd; echo key >node.key; echo {} >member.json'
echo secret >/etc/keyferry/passphrase
mkdir $data.12
echo '{}' | tee $data/enrollment.json >$data.12/enrollment.json
sha256sum /var/lib/keyferry/* /etc/keyferry/passphrase $data*/enrollment.json >/sums
systemctl enable keyferry keyferry-client@12
systemctl disable keyferry-client

# An upgrade keeps the settings, and neither enables nor disables anything.
rpm --upgrade /run/next-node.rpm /run/next-client.rpm
[ "$(command rpm --dbpath /run/rpmdb --query --queryformat '%{VERSION} ' keyferry keyferry-client)" = '999 999 ' ]
kept
sha256sum --quiet -c /settings
is $config 'root:keyferry 640'
is $config.rpmnew 'root:keyferry 640'
[ -e $options.rpmnew ]
links 'keyferry-client@12.service keyferry-client@12.socket keyferry.service'
systemctl enable keyferry-client

rpm --erase keyferry keyferry-client
kept
links ''
is $config.rpmsave 'root:keyferry 640'
[ ! -e $config ]
[ -z "$(find /usr/bin /usr/lib/keyferry* /usr/lib/systemd /usr/share/doc /usr/share/man -name '*keyferry*' 2>/dev/null)" ]

# The way back that the packages describe.
rpm --install /run/node.rpm /run/client.rpm >/said
cat /said
links ''
sed -n 's/^  1\. \(mv .*\)/\1/p' /said | sh -e
sha256sum --quiet -c /settings
is $config 'root:keyferry 640'
kept

# A node that was installed by hand, and runs as root.
rpm --erase keyferry
chown -R root: /var/lib/keyferry
(umask 077; echo 'name = "by-hand"' >$config)
rpm --install /run/node.rpm
grep -qx 'name = "by-hand"' $config
is $config 'root:root 600'
is /var/lib/keyferry 'root:root 700'
END
