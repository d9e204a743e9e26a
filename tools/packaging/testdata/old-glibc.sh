#!/bin/sh
# For TestReleaseOnGlibc228: old-glibc.sh EMPTY-DIRECTORY SYSROOT SYSTEMS NODE-RPM CLIENT-RPM, in new namespaces.
set -eux
root=$1
ip link set lo up
cp -a "$2/lib64" "$2/etc" "$root"
mkdir -p "$root/nss" "$root/proc" "$root/dev" "$root/tmp" "$root/run/keyferry" "$root/data/nss"
mount --bind "$3/lib" "$root/nss"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
bsdtar --no-same-owner -C "$root" -xf "$4"
bsdtar --no-same-owner -C "$root" -xf "$5"
cat >"$root/etc/keyferry/keyferry.toml" <<END
name = "node1"
data_dir = "/data/node"
peer = { listen = "127.0.0.1:7443", address = "127.0.0.1:7443" }
webconf = { listen = "127.0.0.1:8443", url = "https://127.0.0.1:8443" }
[[module]]
name = "nss"
path = "/nss/libsoftokn3.so"
init_args = "configdir='sql:/data/nss' certPrefix='' keyPrefix='' secmod='secmod.db' flags="
END
inside() { /usr/sbin/chroot "$root" "$@"; }
inside /lib64/libc.so.6
inside keyferry-client --version
inside keyferry serve 2>"$root/log" &
await() {
	for _ in $(seq 60); do
		"$@" && return
		sleep 1
	done
	cat "$root/log"
	return 1
}
await inside keyferry status
inside keyferry init >/dev/null
await grep 'self-test.*export and import EC P-256' "$root/log"
inside keyferry status
grep program= "$root/log"
