# shellcheck shell=bash
# Debian machines with systemd as PID 1, in systemd-nspawn. They reach each other and the caller, and nothing else.
# The caller must be root, in network and mount namespaces of its own.

domain=pki.example
subnet=192.0.2 # node1 is .1, and so on
declare -A supervisor leader

# What the test uses besides Keyferry. The machines cannot download anything.
tools=systemd,systemd-sysv,dbus,polkitd,iproute2,procps,curl,ca-certificates,openssl,softhsm2,opensc,p11-kit,p11-kit-modules,swtpm,adduser,pcscd,jq,openssh-server

# build_root SUITE TARBALL
build_root() {
	[ ! -e "$2" ] || return 0
	mkdir -p "$(dirname "$2")"
	mmdebstrap --quiet --variant=apt --format=tar --include=$tools "$1" "$2.new"
	mv "$2.new" "$2"
}

# prepare_host DIRECTORY
prepare_host() {
	machines=$1
	mount -t tmpfs tmpfs /run # for the state of systemd-nspawn
	ip link add br0 type bridge
	ip address add $subnet.254/24 dev br0
	ip link set br0 up

	# Each systemd needs a control group of its own. They go below ours, in the hierarchies that systemd uses.
	local unified legacy
	unified=$(sed -n 's/^0:://p' /proc/self/cgroup)
	legacy=$(sed -n 's/^[0-9]*:name=systemd://p' /proc/self/cgroup)
	if [ -e /sys/fs/cgroup/cgroup.procs ]; then
		cgroups=("/sys/fs/cgroup$unified/keyferry-test-$$")
	else
		cgroups=("/sys/fs/cgroup/unified$unified/keyferry-test-$$" "/sys/fs/cgroup/systemd$legacy/keyferry-test-$$")
	fi
	mkdir "${cgroups[@]}"
}

# create NODE TARBALL
create() {
	local root=$machines/$1 n
	mkdir "$root"
	tar -xf "$2" -C "$root"
	echo "$1" >"$root/etc/hostname"
	{
		echo "127.0.0.1 localhost"
		echo "127.0.1.1 $1.$domain $1" # as Debian's installer writes it
		for n in 1 2 3 4; do
			[ "node$n" = "$1" ] || echo "$subnet.$n node$n.$domain node$n"
		done
	} >"$root/etc/hosts"
	printf '[Match]\nName=host0\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\n' "$(address "$1")" >"$root/etc/systemd/network/10-host0.network"
	systemctl --root="$root" --quiet enable systemd-networkd
}

address() { echo "$subnet.${1#node}"; }

# boot NODE...
boot() {
	local node group
	for node; do
		(
			for group in "${cgroups[@]}"; do
				mkdir -p "$group/$node"
				echo $BASHPID >"$group/$node/cgroup.procs"
			done
			exec systemd-nspawn --boot --directory="$machines/$node" --network-bridge=br0 --register=no --keep-unit \
				--console=read-only --link-journal=no --resolv-conf=off --timezone=off
		) >>"$machines/$node.console" 2>&1 </dev/null &
		supervisor[$node]=$!
	done
	for node; do
		await pgrep --parent "${supervisor[$node]}" --exact systemd
		leader[$node]=$(pgrep --parent "${supervisor[$node]}" --exact systemd)
		await on "$node" 'systemctl is-system-running | grep -xE "running|degraded"'
	done
}

# power_off NODE...
power_off() {
	local node
	for node; do
		kill -s RTMIN+4 "${leader[$node]}"
	done
	for node; do
		wait "${supervisor[$node]}"
		unset "supervisor[$node]" "leader[$node]"
		ip link delete "vb-$node" 2>/dev/null || true # the kernel may not have got to it yet
		remove_cgroups "$node"
	done
}

# on NODE SCRIPT runs shell commands as root of that machine.
on() {
	nsenter --all --target "${leader[$1]}" env -i HOME=/root LANG=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive \
		bash -euo pipefail -c "cd; $2"
}

# put NODE PATH [MODE] writes standard input to a file of that machine.
put() {
	on "$1" "mkdir -p $(dirname "$2"); cat >$2; chmod ${3:-644} $2"
}

# await COMMAND... repeats a command until it succeeds, and shows its last output if it never does.
await() {
	local output deadline=$((SECONDS + 180))
	until output=$("$@" 2>&1); do
		if ((SECONDS > deadline)); then
			printf 'not within three minutes: %s\n%s\n' "$*" "$output" >&2
			return 1
		fi
		sleep 0.5
	done
}

# remove_cgroups [NODE]
remove_cgroups() {
	await find "${cgroups[@]/%//${1:-}}" -depth -type d -delete
}

destroy_machines() {
	local node
	for node in "${!supervisor[@]}"; do
		pkill -KILL --parent "${supervisor[$node]}" || true
		wait "${supervisor[$node]}" || true
	done
	remove_cgroups
	rm -rf --one-file-system "$machines"
}
