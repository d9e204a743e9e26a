# shellcheck shell=bash disable=SC2154 # run and machines.sh set the other variables
# The steps of the test. Dogtag runs in the machine "ca". That has the agent's sockets of node1, so Dogtag is a program on that node.
# The nodes run beside it, on the loopback of the test's namespace.

manual=$here/../../docs/reference/program-settings.md
work=/run/test # in the test's own /run, so that the paths of sockets are short
pin=
codes= # of node1
password=Secret.123 # of Debian's example configuration
demo=

# recipe TEXT prints the block of the manual that has a text.
recipe() {
	awk -v text="$1" '
		/^ *```/ { if (inside && index(block, text)) { printf "%s", block; found = 1; exit } inside = !inside; block = ""; next }
		inside { sub(/^ +/, ""); block = block $0 "\n" }
		END { exit !found }' "$manual"
}

# keyferry NUMBER ARGUMENT... runs a command on a node.
keyferry() {
	KEYFERRY_SOCKET=$(jq -r ".nodes[$1 - 1].socket" $work/ready.json) "$bin/keyferry" "${@:2}"
}

boot_the_machine() {
	local root=$machines/ca libraries link
	create ca "$tarball"
	rm "$root/etc/systemd/network/10-host0.network" # it needs only its own loopback

	# The machine's C library is older than the one here, so the module is linked against it. Absolute links would lead the linker out.
	libraries=$root/usr/lib/$(gcc -print-multiarch)
	find "$root"/lib* "$libraries" -maxdepth 1 -lname '/*' | while read -r link; do
		ln -sfnr "$root$(readlink "$link")" "$link"
	done
	"$here/../../pkcs11/build" "$root/usr/lib/keyferry/keyferry-node-pkcs11.so" -DON_NODE --sysroot="$root" -B"$libraries" -L"$libraries"

	mkdir "$root/srv/codes"
	mount --bind "$codes" "$root/srv/codes"
	boot ca
	on ca 'mkdir /run/keyferry; ln -s /srv/codes /run/keyferry/codes'
}

start_three_nodes() {
	ip link set lo up
	mkdir $work
	"$bin/keyferry" demo --dir $work/demo --ready $work/ready.json &
	demo=$!
	await test -e $work/ready.json
}

connect_dogtag() {
	local command
	keyferry 1 clients remove demo-client --yes # its token has the same label

	read -ra command < <(recipe 'clients create dogtag')
	pin=$(keyferry 1 "${command[@]:1}" --yes -o json | jq -r .pin)
	codes=$(readlink $work/demo/node1/codes)
}

create_the_directory_server() {
	put ca ds.inf <<-END
		[general]
		full_machine_name = ca.$domain
		[slapd]
		instance_name = ca
		root_password = $password
		self_sign_cert = False
	END
	on ca 'dscreate from-file ds.inf'
}

install_dogtag() {
	# The manual's lines go into the section DEFAULT of Debian's example.
	recipe pki_hsm_enable | sed "s/=PIN$/=$pin/" | put ca dogtag.cfg
	on ca 'grep -vxF "[DEFAULT]" /usr/share/pki/server/examples/installation/ca.cfg >>dogtag.cfg'
	on ca 'pkispawn -s CA -f dogtag.cfg'

	on ca "openssl pkcs12 -in .dogtag/pki-tomcat/ca_admin_cert.p12 -passin pass:$password -nodes" >$work/admin.pem
	on ca 'pki-server cert-export ca_signing --cert-file ca.pem >&2; cat ca.pem' >$work/ca.pem
}

all_nodes_have_its_keys() {
	local key
	for key in ca_signing ca_ocsp_signing ca_audit_signing sslserver subsystem; do
		await is_on_all_nodes $key
	done
}

is_on_all_nodes() {
	keyferry 1 keys list | grep -E " $1 .*( +present){3}"
}

# issue NAME has Dogtag sign a request, and verifies the certificate. Its TLS key is in the cluster too.
issue() {
	openssl req -new -key $work/host.key -subj "/CN=$1" -out $work/request.pem
	nsenter --net --target "${leader[ca]}" curl --silent --show-error --fail --max-time 60 --noproxy '*' \
		--resolve "ca.$domain:8443:127.0.0.1" --cacert $work/ca.pem --cert $work/admin.pem --output $work/answer.xml \
		--data profileId=caAgentServerCert --data cert_request_type=pkcs10 --data xmlOutput=true --data-urlencode cert_request@$work/request.pem \
		"https://ca.$domain:8443/ca/ee/ca/profileSubmitSSLClient"
	grep -q '<b64>' $work/answer.xml || { cat $work/answer.xml && false; }

	tr -d '\r\n' <$work/answer.xml | sed -E 's/&#13;//g; s|.*<b64>(.*)</b64>.*|\1|' | base64 -d | openssl x509 -inform DER -out $work/issued.pem
	openssl verify -CAfile $work/ca.pem -verify_hostname "$1" $work/issued.pem
}

issue_20_certificates_while_its_node_is_killed() {
	local number victim killer
	victim=$(jq '.nodes[0].pid' $work/ready.json)
	openssl genpkey -algorithm RSA -out $work/host.key

	for number in $(seq 20); do
		if [ "$number" = 9 ]; then
			(sleep 0.2 && kill -9 "$victim") & # during a request
			killer=$!
		fi
		issue "host$number.$domain"
	done

	wait "$killer"
	if keyferry 1 status; then
		echo "node1 still answers"
		return 1
	fi
}

restart_dogtag_without_that_node() {
	on ca 'systemctl restart pki-tomcatd@pki-tomcat'
	await issue "later.$domain"
}

show_logs() {
	cat $work/demo/agents.log
	[ -z "${leader[ca]:-}" ] || on ca 'journalctl --no-pager --lines=200; tail -n 200 /var/log/pki/*.log /var/log/pki/pki-tomcat/ca/debug*'
}

stop_cluster() {
	[ -z "$demo" ] || { kill "$demo" && wait "$demo"; }
	umount "$machines/ca/srv/codes"
}
