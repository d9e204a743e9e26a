#!/bin/sh
# For TestReleaseOnArm64: arm64.sh ROOT PROGRAMS QEMU, in new namespaces. Linux 6.7 and later give those their own binfmt_misc.
set -eux
root=$1
ip link set lo up
mkdir -p "$root/proc" "$root/dev" "$root/tmp" "$root/opt" "$root/binfmt"
mount -t binfmt_misc none "$root/binfmt"
printf ':arm64:M:18:\\xb7\\x00::%s:F' "$3" >"$root/binfmt/register" # the machine in an ELF header
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
mount -t tmpfs tmpfs "$root/tmp"
mount --bind "$2" "$root/opt"
inside() { /usr/sbin/chroot "$root" "$@"; }
await() {
	for _ in $(seq 300); do
		"$@" && return
		sleep 1
	done 2>/dev/null
	"$@"
}
inside /opt/keyferry-client --version
inside /opt/keyferry demo --dir /tmp/demo --ready /tmp/ready.json >/dev/null &
await test -s "$root/tmp/ready.json"

# on N ARGUMENT... runs pkcs11-tool on the token of a node. A key that is created on the first must sign on the last.
fact() { jq -r "$1" "$root/tmp/ready.json"; }
on() {
	node=".nodes[$1]"
	shift
	SOFTHSM2_CONF=$(fact "$node.env.SOFTHSM2_CONF") inside pkcs11-tool --module "$(fact "$node.module")" --token-label demo-ca \
		--pin "$(fact '.slots[] | select(.label == "demo-ca").pin')" --id 0a "$@"
}
on 0 --keypairgen --key-type EC:prime256v1 --label arm --extractable
on 0 --read-object --type pubkey -o /tmp/public.der
echo hello >"$root/tmp/message"
openssl dgst -sha256 -binary -out "$root/tmp/digest" "$root/tmp/message"
await on 2 --sign -m ECDSA --signature-format openssl -i /tmp/digest -o /tmp/signature
openssl dgst -sha256 -keyform der -verify "$root/tmp/public.der" -signature "$root/tmp/signature" "$root/tmp/message"
