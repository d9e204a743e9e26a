# shellcheck shell=bash
# The steps of the test, in their order. Each builds on those before it.
# shellcheck disable=SC2016 # the machines expand what is in single quotes
# shellcheck disable=SC2154 # "run" sets the paths

nodes=(node1 node2 node3)
manual_code=correct-horse-4711

# expect TEXT COMMAND... requires that a command succeeds and prints the text.
expect() {
	local output
	output=$("${@:2}" 2>&1) && [[ $output == *"$1"* ]] && echo "$output" && return
	printf 'expected success and "%s" from: %s\n%s\n' "$1" "${*:2}" "$output" >&2
	return 1
}

# fails COMMAND... requires that a command fails. "!" would not stop the test.
fails() {
	if "$@"; then
		echo "expected to fail: $*"
		return 1
	fi
}

# typed NODE COMMAND [ARGUMENTS] runs and counts a command of the guide. ARGUMENTS are those that differ between clusters.
typed() {
	grep -qF -- "$2" "$guides/set-up-a-cluster.md" || { echo "the guide does not say: $2" && return 1; }
	echo "$1# $2" >>"$machines/typed"
	on "$1" "$2 ${3:-}"
}

# from_guide NODE GUIDE PATH installs the file that a guide prints below a comment with its path.
from_guide() {
	local text
	text=$(sed -n "\\,^[#/]* $3\$,,/^\`\`\`/p" "$guides/$2" | sed '$d')
	[ "$text" ] || { echo "$2 does not print $3" && return 1; }
	put "$1" "$3" <<<"$text"
}

# settings NODE adds sections to the configuration, and top_settings NODE what belongs before them.
settings() { on "$1" 'cat >>/etc/keyferry/keyferry.toml'; }
top_settings() { on "$1" 'text=$(cat - /etc/keyferry/keyferry.toml); echo "$text" >/etc/keyferry/keyferry.toml'; }

main_pid() { on "$1" "systemctl show --value --property=MainPID ${2:-keyferry}"; }

# slot_is NODE SLOT STATE
slot_is() {
	on "$1" "keyferry slots -o json | jq -e 'any(.here[]; .label == \"$2\" and .state == \"$3\")'"
}

# new_key_travels FROM SLOT LABEL shows that all three nodes work, with their HSMs.
new_key_travels() {
	await on "$1" "keyferry status -o json | jq -e '.quorum and all(.nodes[]; .answers)'"
	on "$1" "keyferry keys create $2 --label $3 --no-certificate"
	on "$1" "keyferry wait --slot $2 --label $3 --nodes 3 --timeout 180s"
}

boot_three_machines() {
	local node
	for node in "${nodes[@]}"; do
		create "$node" "$tarball"
		cp "$package" "$machines/$node/root"
	done
	boot "${nodes[@]}"
	say "      $(on node1 'systemctl --version | sed -n 1p')"
}

set_up_a_cluster() {
	local node invitation began=$SECONDS
	for node in "${nodes[@]}"; do
		typed "$node" 'apt install ./keyferry_*.deb' --yes
		fails on "$node" 'systemctl is-active keyferry || systemctl is-enabled keyferry'
		typed "$node" 'keyferry configure' '--module softhsm'
		typed "$node" 'keyferry serve --check'
		typed "$node" 'systemctl enable --now keyferry'
	done
	typed node1 'keyferry init'
	for node in node2 node3; do
		invitation=$(typed node1 'keyferry nodes invite' $node)
		sed -n 's/^Invitation code *//p' <<<"$invitation" |
			typed $node 'keyferry join' "$(sed -n 's/.*keyferry join//p' <<<"$invitation")"
	done
	await on node3 "keyferry status -o json | jq -e '[.nodes[] | select(.answers and .voter)] | length == 3'"
	say "      a cluster of three nodes: $(wc -l <"$machines/typed") commands, $(date -ud @$((SECONDS - began)) +'%-M min %-S s') without the typing"
}

# console_answers CLIENT NODE, with a certificate that the cluster's owner has issued for that name.
console_answers() {
	await expect Keyferry on "$1" "curl -fsSL --cacert /var/lib/keyferry/owner.pem https://$2.$domain/"
}

console_on_port_443() {
	console_answers node2 node1
	console_answers node1 node3
	expect keyferry on node1 "ps -o user= -p $(main_pid node1)"
}

copy_a_key() {
	on node1 'keyferry slots create web --no-backup' # a later step creates the recovery code
	on node1 'keyferry keys create web --type rsa-2048 --label tls --id 01 --no-certificate'
	on node1 'keyferry wait --slot web --label tls --nodes 3 --timeout 180s'
}

# signed NODE requires that the application there has signed with the key that node1 created.
signed() {
	await on "$1" 'systemctl is-active signer'
	on "$1" 'cat /run/signer/signature' | on node1 'openssl dgst -sha256 -verify tls.der -keyform der -signature /dev/stdin /etc/os-release'
}

application_of_another_user_signs() {
	on node2 'adduser --system --group signer'
	from_guide node2 ../reference/program-settings.md /etc/systemd/system/softhsm-web.service
	from_guide node2 applications.md /etc/polkit-1/rules.d/50-keyferry.rules
	put node2 /etc/systemd/system/signer.service <<-'END'
		[Unit]
		Wants=softhsm-web.service
		After=softhsm-web.service
		[Service]
		Type=oneshot
		RemainAfterExit=yes
		User=signer
		RuntimeDirectory=signer
		Environment=P11_KIT_SERVER_ADDRESS=unix:path=/run/softhsm-web/socket
		ExecStart=/usr/local/bin/signer
	END
	put node2 /usr/local/bin/signer 755 <<-'END'
		#!/bin/sh -e
		PIN=$(cat /run/keyferry/codes/signer/web)
		export PIN
		exec pkcs11-tool --module /usr/lib/*/pkcs11/p11-kit-client.so --token-label web --login --pin env:PIN \
			--sign --id 01 --mechanism SHA256-RSA-PKCS --input-file /etc/os-release --output-file /run/signer/signature
	END
	top_settings node2 <<<'restart_units = ["signer.service", "ssh.service"]'
	on node2 'systemctl daemon-reload; systemctl reload keyferry'
	on node2 'keyferry apps add signer --slot web --unit signer.service --codes file --domain=false --owner signer --node node2'
	on node2 'keyferry apps restart signer'
	on node1 'SOFTHSM2_CONF=/etc/keyferry/softhsm2.conf runuser -u keyferry -- pkcs11-tool --module /usr/lib/softhsm/libsofthsm2.so \
		--token-label web --read-object --type pubkey --id 01 >tls.der'
	signed node2

	# A key from another node restarts it.
	local before
	before=$(on node2 'systemctl show --value --property=InvocationID signer')
	new_key_travels node3 web second
	await on node2 "[ \$(systemctl show --value --property=InvocationID signer) != $before ]"
	signed node2

	# It gets its code and its token, and nothing else.
	fails on node2 'runuser -u nobody -- cat /run/keyferry/codes/signer/web'
	fails on node2 'runuser -u nobody -- test -w /run/softhsm-web/socket'
	fails on node2 'runuser -u signer -- keyferry status'
	fails on node2 'runuser -u signer -- ls /var/lib/keyferry'
	on node2 'runuser -u signer -- env P11_KIT_SERVER_ADDRESS=unix:path=/run/softhsm-web/socket \
		pkcs11-tool --module /usr/lib/*/pkcs11/p11-kit-client.so --list-slots >tokens'
	[ "$(on node2 'sed -n "s/.*token label *: //p" tokens')" = web ]

	# polkit allows only the unit in the rule.
	on node2 'keyferry apps add ssh --slot web --unit ssh.service --node node2; keyferry apps restart ssh || true'
	await expect polkit on node2 'keyferry apps show ssh'
	on node2 'keyferry apps remove ssh'
}

# It needs nothing but the package, and leaves nothing for the later steps.
program_on_the_nodes_signs() {
	local agent file=/run/keyferry/codes/clients.d/local.pin
	local sign="runuser -u nobody -- sh -c 'PIN=\$(cat $file) pkcs11-tool --module /usr/lib/keyferry/keyferry-node-pkcs11.so --login --pin env:PIN \
		--sign --id 01 --mechanism SHA256-RSA-PKCS --input-file /etc/os-release'"
	expect "$file" on node1 'keyferry clients create local --slot web --on-nodes --all-keys --owner nobody --yes'
	on node3 "$sign" | on node1 'openssl dgst -sha256 -verify tls.der -keyform der -signature /dev/stdin /etc/os-release'
	fails on node3 "runuser -u daemon -- cat $file"
	fails on node3 'runuser -u nobody -- cat /run/keyferry/codes/clients.d/0.json'

	# The agent outlives the daemon, and systemd replaces one that was killed.
	agent=$(main_pid node3 keyferry-agent)
	on node3 "systemctl stop keyferry; $sign >/dev/null; systemctl start keyferry; $sign >/dev/null"
	[ "$(main_pid node3 keyferry-agent)" = "$agent" ]
	on node3 'systemctl kill --signal=KILL keyferry-agent'
	await on node3 "$sign >/dev/null"
	await slot_is node3 web active

	on node1 'keyferry clients remove local --yes'
	await on node3 "[ ! -e $file ]"
}

# The client runs beside a node, and leaves nothing for the later steps.
client_of_the_cluster_signs() {
	local pin before as='runuser -u nobody --'
	cp "$client_package" "$machines/node3/root"
	expect 'keyferry-client enroll' on node3 'apt install --yes ./keyferry-client_*.deb'
	expect 'not enrolled' on node3 "! $as keyferry-client status"
	pin=$(on node1 'keyferry clients add program --slot web --all-keys --pkcs11 --purpose ca,other -o json | jq -r .enrollment_code' | on node3 'keyferry-client enroll -o json | jq -r .pin')
	local sign="PIN=$pin $as pkcs11-tool --module /usr/lib/keyferry/keyferry-pkcs11.so --login --pin env:PIN --sign --id 01 --mechanism SHA256-RSA-PKCS --input-file /etc/os-release"
	on node3 "$sign" | on node1 'openssl dgst -sha256 -verify tls.der -keyform der -signature /dev/stdin /etc/os-release'
	expect 'Signing works' on node3 "echo $pin | $as keyferry-client status --sign tls"
	expect 'token: web' on node3 "$as p11-kit list-modules"

	# No program fails while the agent is restarted, killed or upgraded.
	before=$(main_pid node3 keyferry-client)
	on node3 "(until [ -e finished ]; do $sign >/dev/null; done) &
		systemctl restart keyferry-client; sleep 1
		systemctl kill --signal=KILL keyferry-client; sleep 1
		dpkg --install keyferry-client_*.deb; sleep 1
		touch finished; wait \$!"
	[ "$(main_pid node3 keyferry-client)" != "$before" ]

	on node3 'echo OPTIONS=--allow-group=audio >/etc/default/keyferry-client; systemctl restart keyferry-client'
	fails on node3 "$sign"
	expect 'may not use the agent' on node3 "! $as keyferry-client status"
	expect 'can be reached' on node3 'runuser -u nobody -g nogroup -G audio -- keyferry-client status'

	expect 'Revoke it' on node3 'apt purge --yes keyferry-client'
	fails on node3 'pgrep --exact keyferry-client'
	on node1 'keyferry clients revoke program'
}

# unprivileged requires that a text with /proc/PID/status and the environment shows no capability and no NOTIFY_SOCKET.
unprivileged() {
	[ "$(grep -cP '^Cap(Inh|Prm|Eff|Amb):\t0+$' <<<"$1")" = 4 ]
	grep -P '^NoNewPrivs:\t1' <<<"$1"
	grep '^INVOCATION_ID=' <<<"$1"
	fails grep NOTIFY_SOCKET <<<"$1"
}

# A restart command runs in the same sandbox as the modules. /dev/zero under another name stands in for an HSM's device.
sandbox() {
	on node3 'addgroup --system hsm; mknod -m 660 /dev/hsm0 c 1 5; chgrp hsm /dev/hsm0
		install -d -o keyferry /opt/vendor /usr/vendor /usr/vendor-logs'
	put node3 /etc/systemd/system/keyferry.service.d/hsm.conf <<-END
		[Service]
		SupplementaryGroups=hsm
		ReadWritePaths=/usr/vendor-logs
	END
	put node3 /etc/keyferry/restart.d/probe 755 <<-'END'
		#!/bin/sh
		{
			cat /proc/$$/status
			env
			head -c 1 /dev/hsm0 >/dev/null && echo x >/dev/hsm0 && echo "uses the device"
			touch /usr/vendor-logs/log && echo "writes where a drop-in allows it"
			touch /usr/vendor/file || echo "cannot write to /usr"
			OPENSC_DEBUG=9 opensc-tool --list-readers 2>&1 | grep -E 'SCard|pcsc_detect'
		} >/opt/vendor/new 2>&1
		mv /opt/vendor/new /opt/vendor/probe
	END
	on node3 'systemctl daemon-reload; systemctl restart keyferry'
	await slot_is node3 web active
	await on node3 'keyferry apps add probe --slot web --command probe --node node3'
	on node3 'keyferry apps restart probe'
	await on node3 'test -e /opt/vendor/probe'
	local probe daemon worker
	probe=$(on node3 'cat /opt/vendor/probe')
	echo "$probe"
	unprivileged "$probe"
	grep 'uses the device' <<<"$probe"
	# A container does not enforce a policy on devices, so ask whether a directive has implied one.
	[ "$(on node3 'systemctl show --property=DevicePolicy,DeviceAllow keyferry')" = DevicePolicy=auto ]
	grep 'writes where a drop-in allows it' <<<"$probe"
	grep 'cannot write to /usr' <<<"$probe"
	grep 'SCardListReaders failed: 0x8010002e' <<<"$probe" # pcscd has admitted it, and has no reader
	on node3 'keyferry apps remove probe'

	daemon=$(main_pid node3)
	worker=$(on node3 "pgrep --oldest --parent $daemon --full ^/usr/bin/keyferry-hsm-worker")
	unprivileged "$(on node3 "cat /proc/$worker/status; tr '\\0' '\\n' </proc/$worker/environ")"
	on node3 "grep -P '^CapEff:\\t0+400\$' /proc/$daemon/status"
	if on node3 "grep 'Max locked memory *unlimited' /proc/$daemon/limits"; then
		on node3 "grep -P '^VmLck:\\s+[1-9]' /proc/$daemon/status && grep -P '^VmLck:\\s+[1-9]' /proc/$worker/status"
	else
		expect infinity on node3 'systemctl show --property=LimitMEMLOCK keyferry'
		say "SKIP  locked memory: this host does not let containers raise the limit"
	fi
}

# stored NODE PATTERN requires that a file of that name exists.
stored() { await on "$1" "ls $2"; }

backups_and_credentials() {
	on node1 'mkfifo typed; keyferry backup code <typed | { read -r code; echo "$code"; cat >&2; } >typed'
	on node1 'install -d -o keyferry -m 700 /srv/backups; ssh-keygen -q -t ed25519 -N "" -f /etc/keyferry/vault'
	on node3 'useradd --create-home --password "*" vault; install -d -o vault /home/vault/keyferry'
	on node1 'cat /etc/keyferry/vault.pub' | put node3 /home/vault/.ssh/authorized_keys
	from_guide node1 configure.md /etc/systemd/system/keyferry.service.d/credentials.conf
	on node1 'systemctl daemon-reload; systemctl restart keyferry; ls -l /run/credentials/keyferry.service'
	settings node1 <<-END
		[[backup]]
		name = "disk"
		directory = "/srv/backups"
		[[backup]]
		name = "vault"
		sftp = "sftp://vault@node3.$domain/~/keyferry"
		key_file = "/run/credentials/keyferry.service/vault"
		host_key = "$(on node3 'cut -d" " -f1,2 /etc/ssh/ssh_host_ed25519_key.pub')"
	END
	on node1 'systemctl reload keyferry'
	await slot_is node1 web active
	on node1 'keyferry backup test; keyferry backup create'
	stored node1 '/srv/backups/*.tar'
	stored node3 '/home/vault/keyferry/*.tar'
}

reload() {
	local before
	before=$(main_pid node1)
	on node1 'keyferry slots create ca --mode manual --node node1' <<<$manual_code
	settings node1 <<-END
		[metrics]
		listen = "127.0.0.1:9443"
	END
	on node1 'systemctl reload keyferry'
	on node1 'curl -fsS http://127.0.0.1:9443/metrics | grep -c ^keyferry_'

	# The file has a valid change and a wrong one.
	on node1 'cp /etc/keyferry/keyferry.toml good.toml; sed -i s/:9443/:9444/ /etc/keyferry/keyferry.toml'
	settings node1 <<<'lisen = "mistyped"'
	fails on node1 'systemctl reload keyferry'
	await expect lisen on node1 'journalctl --no-pager --unit=keyferry'
	on node1 'curl -fsS -o /dev/null http://127.0.0.1:9443/metrics'
	fails on node1 'curl -fsS http://127.0.0.1:9444/metrics'
	expect active on node1 'systemctl is-active keyferry'

	on node1 'cat good.toml >/etc/keyferry/keyferry.toml; systemctl reload keyferry; systemctl kill --kill-whom=main --signal=HUP keyferry'
	on node1 'systemctl reload keyferry'
	[ "$(main_pid node1)" = "$before" ]
	slot_is node1 ca active
}

support_bundle() {
	on node1 'keyferry support-bundle --file bundle.tar.gz'
	expect 'was not reloaded' on node1 'tar -xOzf bundle.tar.gz --wildcards "*journal.log"'
	expect ActiveState=active on node1 'tar -xOzf bundle.tar.gz --wildcards "*unit-state.txt"'
	on node1 'tar -xOzf bundle.tar.gz >bundle.txt'
	fails on node1 'grep -qFf - bundle.txt' <<<"$manual_code"
}

# upgrade NODE installs the same files under a later version.
upgrade() {
	on "$1" 'dpkg-deb --raw-extract keyferry_*.deb next; sed -i "/^Version:/s/\$/+1/" next/DEBIAN/control
		chgrp keyferry next/etc/keyferry/keyferry.toml; dpkg-deb -Znone --build next next.deb; apt install --yes ./next.deb'
}

upgrade_with_a_manual_slot() {
	local before output
	before=$(main_pid node1)
	output=$(expect 'NOT restarted' upgrade node1)
	grep -i 'slot ca' <<<"$output"
	[ "$(main_pid node1)" = "$before" ]
	slot_is node1 ca active
	on node1 'cmp good.toml /etc/keyferry/keyferry.toml'

	# The old daemon can still replace a worker, although its program is gone.
	on node1 "pkill -KILL --parent $before --full hsm-worker"
	await on node1 'keyferry keys create ca --label root --no-certificate'
}

upgrade_without_a_manual_slot() {
	local before
	before=$(main_pid node3)
	expect 'Keyferry was restarted' upgrade node3
	[ "$(main_pid node3)" != "$before" ]
	await slot_is node3 web active
	new_key_travels node3 web upgraded
}

kill_the_daemon() {
	local daemon worker
	daemon=$(main_pid node2)
	worker=$(on node2 "pgrep --oldest --parent $daemon --full hsm-worker")
	on node2 "kill -STOP $worker; kill -KILL $daemon" # a worker that hangs in its module does not leave by itself
	await on node2 "test ! -e /proc/$worker"
	await slot_is node2 web active

	# The application does not need the daemon.
	on node2 'systemctl stop keyferry'
	expect success on node2 'systemctl show --property=Result keyferry'
	fails on node2 'pgrep --full "hsm-[w]orker"'
	on node2 'systemctl restart signer'
	signed node2
	on node2 'systemctl start keyferry'
	await slot_is node2 web active

	# The code file was written once, and has been recognized ever since.
	on node2 "keyferry audit --action app.deliver --result done -o json | jq -e 'length == 1'"
}

# node2 gets a passphrase from a credential, and node3 a TPM, for which swtpm stands in.
protect_the_node_key() {
	local passphrase='twelve characters or more'
	on node2 'keyferry protect passphrase' <<<"$passphrase"
	on node2 'systemctl restart keyferry' # a sealed node is ready, too
	expect 'keyferry unseal' on node2 'systemctl show --property=StatusText keyferry'
	on node2 'keyferry unseal' <<<"$passphrase"
	on node2 'systemd-creds encrypt --name=node-passphrase - /etc/keyferry/node-passphrase.cred' <<<"$passphrase"
	from_guide node2 ../reference/node-key.md /etc/systemd/system/keyferry.service.d/passphrase.conf
	settings node2 <<-END
		[seal]
		passphrase_file = "/run/credentials/keyferry.service/node-passphrase"
	END

	put node3 /etc/systemd/system/swtpm.service <<-'END'
		[Unit]
		Before=keyferry.service
		[Service]
		Type=forking
		StateDirectory=swtpm
		ExecStart=swtpm socket --daemon --tpm2 --tpmstate dir=/var/lib/swtpm --flags not-need-init,startup-clear --server type=unixio,path=/run/tpm
		ExecStartPost=sh -c 'chgrp tss /run/tpm && chmod 660 /run/tpm'
		[Install]
		WantedBy=multi-user.target
	END
	settings node3 <<-END
		[seal]
		tpm = "/run/tpm"
	END
	on node3 'addgroup --system tss; usermod -aG tss keyferry; systemctl enable --now swtpm; systemctl restart keyferry'
	await slot_is node3 web active
	await on node3 'keyferry protect tpm'
}

reboot_all_machines() {
	local node
	power_off "${nodes[@]}"
	boot "${nodes[@]}"
	for node in "${nodes[@]}"; do
		await slot_is "$node" web active
	done
	on node2 "keyferry status -o json | jq -e '.sealing.protector == \"credential\"'"
	on node3 "keyferry status -o json | jq -e '.sealing.protector == \"tpm\"'"
	signed node2 # nobody but Keyferry starts it
	on node2 'keyferry serve --check; systemctl stop keyferry; keyferry serve --check; systemctl start keyferry' # with and without the credential
	console_answers node1 node2
	slot_is node1 ca down
	on node1 'keyferry slots activate ca' <<<$manual_code
	new_key_travels node1 web rebooted
}

# Root has copied the program of the last release, written the configuration and started the daemon by hand.
move_a_node_to_the_package() {
	local key
	create node4 "$tarball"
	boot node4
	cp "$package" "$machines/node4/root"
	put node4 /usr/bin/keyferry 755 <"$old_program"
	put node4 /etc/keyferry/keyferry.toml <<-END
		name = "node4"
		data_dir = "/var/lib/keyferry"
		[peer]
		listen = "0.0.0.0:7443"
		address = "node4.$domain:7443"
		[webconf]
		listen = "0.0.0.0:443"
		url = "https://node4.$domain"
		[[module]]
		name = "softhsm"
		path = "/usr/lib/softhsm/libsofthsm2.so"
	END
	on node4 'systemd-run --unit=by-hand keyferry serve'
	await expect cc8d90b7 on node4 'keyferry status'
	on node4 'keyferry init; keyferry slots create old'
	key=$(on node4 'keyferry keys create old --label root' | sed -n 's/^Fingerprint *//p')
	on node4 'keyferry apps add app --slot old --codes file --owner nobody; keyferry apps show app'
	stored node4 /run/keyferry/codes/app/old
	on node4 'systemctl stop by-hand; apt install --yes -o Dpkg::Options::=--force-confold ./keyferry_*.deb'

	# Root can still run it by hand.
	on node4 'systemd-run --unit=by-hand keyferry serve'
	await slot_is node4 old active
	expect nobody on node4 'stat -c %U /run/keyferry/codes/app/old'
	on node4 'systemctl stop by-hand'

	# The steps of "Move a node to the package" in install.md. Until the last one, the check names the tokens that root has created.
	on node4 'chown -R keyferry: /var/lib/keyferry /run/keyferry; chown root:keyferry /etc/keyferry/keyferry.toml; chmod 640 /etc/keyferry/keyferry.toml'
	fails on node4 'keyferry serve --check >check 2>&1'
	expect /var/lib/softhsm on node4 'cat check'
	on node4 'usermod -aG softhsm keyferry; chown -R keyferry: /var/lib/softhsm/tokens/*'
	on node4 'keyferry serve --check; systemctl enable --now keyferry'
	await slot_is node4 old active
	await expect "${key:?}" on node4 'keyferry keys show old root'
	on node4 'keyferry keys certify old root --name Moved'
	await on node4 'runuser -u nobody -- test -r /run/keyferry/codes/app/old'
	console_answers node4 node4
}

purge() {
	on node1 'systemctl stop keyferry; find /var/lib/keyferry* /srv/backups /etc/keyferry/vault -type f -exec sha256sum {} + >sums
		grep node.key sums'
	on node1 'apt purge --yes keyferry; sha256sum --quiet --check sums; id keyferry'
	fails on node1 'ls /usr/bin/keyferry || ls /etc/keyferry/keyferry.toml || ls /etc/systemd/system/*.wants/keyferry.service'

	# The data is enough to return.
	on node1 'apt install --yes ./keyferry_*.deb; cat good.toml >/etc/keyferry/keyferry.toml; systemctl enable --now keyferry'
	await slot_is node1 web active
	new_key_travels node1 web returned

	# A daemon that runs is stopped.
	on node3 'apt purge --yes keyferry'
	fails on node3 'pgrep --uid keyferry'
}
