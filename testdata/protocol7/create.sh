#!/usr/bin/env bash
# Usage: create.sh TREE
# Has the released programs write the files that README.md describes, next to this script. TREE is the source of cc8d90b7, after
# "make build". Needs Go, SoftHSM2, OpenSC, pcscd, vsmartcard-vpcd, OpenSSL, curl and jq, and user namespaces.
set -euo pipefail

# The files contain the names of the host and the user.
if [ "$(hostname)" != fixture ]; then
	exec unshare --map-root-user --uts sh -c 'hostname fixture && exec "$@"' sh "$0" "$@"
fi
tree=$(realpath "$1")
out=$(dirname "$(realpath "$0")")
program=$tree/bin/keyferry
work=$(mktemp -d)
cd "$work"
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work"' EXIT

mkdir -p "$tree/record"
cp "$out/record.go" "$tree/record"
cp "$out/card.go" "$tree/record/card_test.go"
go test -C "$tree" -c -vet=off -buildvcs=false -o "$work/card" record/card_test.go
go build -C "$tree" -buildvcs=false -o "$work/record" record/record.go

on() { "$program" --socket "$work/node$1/keyferry.sock" "${@:2}"; }
token() { SOFTHSM2_CONF=node$1/softhsm2.conf pkcs11-tool --module /usr/lib/softhsm/libsofthsm2.so --token-label demo-ca --login --pin env:PIN "${@:2}"; }
client() { pkcs11-tool --module "$tree/bin/keyferry-pkcs11.so" --login --pin "$client_pin" "$@"; }
await() {
	for _ in $(seq 240); do
		"$@" >/dev/null 2>&1 && return
		sleep 0.5
	done
	echo "not in two minutes: $*" >&2
	"$@"
}
listed() { token "$1" --list-objects | grep "$2"; }
everywhere() { for n in 1 2 3; do await listed $n "$1"; done; }
certificate() { token "$1" --read-object --type cert --id "$2" | sha256sum; }
same() { [ "$(certificate 1 "$1")" = "$(certificate 2 "$1")" ] && [ "$(certificate 1 "$1")" = "$(certificate 3 "$1")" ]; }
pack() {
	tar -czf "$out/$1" --owner=0 --group=0 --sort=name --exclude=keyferry.log --exclude='*.toml' --exclude='*.conf' --exclude='*.sock' -C "${@:2}"
}
force() { echo "FORCE NODE1 TO RULE WITHOUT NODE2 AND NODE3" | on 1 cluster recover --force; }
activate() { echo "$PIN" | on "${2:-1}" slots activate "$1"; }
serve() {
	"$program" serve --config "node$1/keyferry.toml" 2>>"node$1/keyferry.log" &
	node=$!
	await on "$1" status -o json
}
proved() { on 1 slots wrapping-key card -o json | jq -e '.tokens[0].proved'; }
copies() { on 1 coverage --slot "$1" -o json | jq -e "any(.[]; $2)"; }
agent() {
	"$tree/bin/keyferry-client" agent "$@" --socket agent.sock 2>>agent.log &
	agent=$!
	await test -S agent.sock
}
enroll() {
	on 1 clients create "$1" --slot programs --pkcs11 "${@:2}" | grep -o 'kfc_\w*' | "$tree/bin/keyferry-client" enroll --dir "$1" --pin-file pin
	agent --dir "$1"
}
person() {
	on 1 people create "$1" --role "$2" -o json |
		jq --arg name "$1" --arg new "$password" '{account: $name, password: .temporary_password, new_password: $new}' |
		curl -sS --fail-with-body --unix-socket node1/keyferry.sock --json @- http://localhost/api/v1/account/password
}
stop() {
	kill "$@"
	wait "$@"
}

# The files contain these ports, and the tests reserve them: see releasedPorts. Without a module next to it, the demo adds no client.
cp "$program" "$program-hsm-worker" .
./keyferry demo --dir . --port-base 31440 --ready ready.json &
demo=$!
await test -s ready.json
PIN=$(jq -r .pin demo.json)
user=$(jq -r .admin.user ready.json)
password=$(jq -r .password demo.json)
client_pin="the PIN of the fixture"
export PIN KEYFERRY_CLIENT_SOCKET=$work/agent.sock

# Keys of Keyferry and of another program, renamed and renewed on different nodes.
on 1 keys create demo-ca --type ec-p384 --label root --id 01 --use ca
on 1 keys certify demo-ca root --name "Fixture Root"
token 2 --keypairgen --key-type EC:prime256v1 --label web --id 02 --usage-sign --extractable
token 3 --keygen --key-type aes:32 --label secret --id 03 --sensitive --extractable
token 1 --keypairgen --key-type EC:prime256v1 --label local --id 05 --usage-sign
on 2 keys create demo-auto --label automatic --no-certificate
for label in root web secret; do everywhere "label: *$label"; done
await same 01
await on 2 keys certify demo-ca web --use tls --host www.example.com --ca root
await same 02
await on 3 keys rename demo-ca web --label web-renamed
everywhere "label: *web-renamed"
await on 1 keys certify demo-ca web-renamed --replace --days 30 --ca root
await same 02
on 1 keys accept demo-ca local --reason "Only for tests"
on 1 slots policy demo-ca --certificates on

# A PKCS#11 client creates a key, and stores a certificate for it.
echo "$client_pin" >pin
on 1 signing add program --slot demo-ca --pkcs11 --rights sign,decrypt,create,create-single,certificates,rename,delete |
	grep -o 'kfc_\w*' | "$tree/bin/keyferry-client" enroll --dir machine --pin-file pin
agent --dir machine
client --keypairgen --key-type rsa:2048 --label program --id 10 --usage-sign --usage-decrypt
everywhere "label: *program"
client --read-object --type pubkey --id 10 --output-file program.der
openssl pkey -pubin -inform DER -in program.der -out program.pem
openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out issuer.pem
for name in program next last; do
	openssl x509 -new -subj /CN=$name -force_pubkey program.pem -key issuer.pem -days 365 -outform DER -out $name.crt
done
client --write-object program.crt --type cert --id 10 --label program
await same 10
seq 500 >message # pkcs11-tool signs this much in parts
client --sign --mechanism SHA256-RSA-PKCS --id 10 --input-file message --output-file signature
stop "$agent"

# Escrow, a destroyed key, and a slot whose token is removed.
on 1 slots create vault
on 1 slots uses vault --allow escrow --accounts all
on 1 escrow create vault --label master --activate
on 1 escrow slot vault
on 1 escrow add demo-ca web-renamed
on 2 slots create archive
on 2 keys create archive --label archived --no-certificate
on 2 slots remove archive --yes
on 3 keys create demo-auto --label destroyed --no-certificate
await on 3 keys destroy demo-auto destroyed --confirm destroyed --reason Replaced

# People, programs and refusals.
on 1 people add anna --role auditor
echo "$password" | on 2 tokens create ansible --account "$user" --role crypto-officer=demo-ca >/dev/null
echo "$password" | on 1 tokens create deploy --account "$user" --file deploy.token
await "$program" --url https://127.0.0.1:31440 --ca-file node1/data/owner.pem --token-file deploy.token apps add ca --slot demo-ca
on 3 signing add release --slot demo-ca --key web-renamed >/dev/null
on 3 signing change release --per-minute 60
if on 3 apps add other --slot none; then exit 1; fi
if on 2 people add anna --role auditor; then exit 1; fi

# The recovery code is typed back.
coproc paper { on 1 backup code; }
typed=$paper_PID
read -r recovery <&"${paper[0]}"
echo "$recovery" >&"${paper[1]}"
wait "$typed"

# A key domain, whose keys a client for replicas uses.
echo "$PIN" | on 1 slots create guarded --mode manual --domain
await on 1 keys create guarded --type rsa-2048 --label protected --id 30 --purpose other
on 1 keys create guarded --type aes-256 --label unseal --id 31
mkdir replicas
on 1 clients create replicas --slot guarded --replicas --purpose other --rights sign,aes |
	grep -o 'kfc_\w*' | "$tree/bin/keyferry-client" credential create replicas/credential.json --pin-file pin
agent --credential replicas/credential.json
await client --sign --mechanism SHA256-RSA-PKCS --id 30 --input-file message --output-file signature
stop "$agent"

# A revocation list, and a revocation that is in no list yet.
on 1 keys crl enable demo-ca root --public
for name in listed pending; do
	openssl req -new -subj /CN=$name -addext subjectAltName=DNS:$name.example.com -key issuer.pem -out $name.csr
	on 1 keys sign-request demo-ca root $name.csr --purpose tls >$name.pem
done
on 1 keys crl revoke demo-ca root --file listed.pem --reason key-compromise
on 1 keys crl sign demo-ca root
on 1 keys crl revoke demo-ca root --file pending.pem --reason superseded
on 1 keys crl download demo-ca root --file root.crl

# An isolated slot with a policy of its own.
on 1 slots create team
on 1 keys create team --label hidden --no-certificate
for name in ida jonas; do person $name crypto-officer=team; done
on 1 people create karl --role crypto-officer
on 1 slots isolation team --on
on 1 policies set key.destroy --slot team --needs 1

# The spare code of the domain is typed back.
coproc paper { on 1 domains spare guarded; }
typed=$paper_PID
read -r spare <&"${paper[0]}"
printf '%s\n' "$spare" "$recovery" >&"${paper[1]}"
wait "$typed"

# A slot that node1 removes, and a key that is made non-extractable.
on 1 slots create retired
on 1 keys create retired --label forgotten --no-certificate
await copies retired '.nodes.node1 == "present"'
on 1 slots remove retired --yes
on 1 slots create sealing --node all
on 1 slots sync sealing --non-extractable --yes
on 2 keys create sealing --label sealed --no-certificate
await copies sealing '.stays and (.holders | length == 3)'

# Two clients ask for a non-extractable key. Only the first has the right to get one.
on 1 slots create programs --node all
enroll sealer --rights sign,create,non-extractable
await ./record generate "$tree/bin/keyferry-pkcs11.so" "$client_pin" ordered
stop "$agent"
enroll plain --rights sign,create
await ./record generate "$tree/bin/keyferry-pkcs11.so" "$client_pin" unmet
stop "$agent"

# A client whose uses are recorded is opened, signs, and is closed.
on 1 keys create programs --label release --id 42 --no-certificate --purpose other
await copies programs '.key.label == "release" and (.holders | length == 3)'
enroll build --key release --closed --record
on 1 clients open build --for 30m --reason "Release 2.4"
await client --sign --mechanism ECDSA-SHA256 --signature-format openssl --id 42 --input-file message --output-file "$out/use.sig"
stop "$agent"
on 1 clients close build --reason "The release is done"

# A key is given to another system. That wraps a key for an import key, and nobody imports it yet.
on 1 slots create exchange
on 1 keys create exchange --label given --no-certificate
await copies exchange '.nodes.node1 == "present"'
openssl genpkey -algorithm rsa -pkeyopt rsa_keygen_bits:3072 | openssl pkey -pubout -out recipient.pem
on 1 keys open-export exchange given --recipient successor --public-key recipient.pem --for 168h
on 1 keys export exchange given --hash sha1 --file given.wrapped
on 1 keys prepare-import exchange --for 720h --file import.pem
openssl pkey -in issuer.pem -pubout -out "$out/import.pub"
openssl pkcs8 -topk8 -nocrypt -in issuer.pem -outform DER -out issuer.der
openssl rand -out aes.bin 32
openssl pkeyutl -encrypt -pubin -inkey import.pem -in aes.bin -pkeyopt rsa_padding_mode:oaep >"$out/import.wrapped"
openssl enc -id-aes256-wrap-pad -iv A65959A6 -K "$(od -An -v -tx1 aes.bin | tr -d ' \n')" -in issuer.der >>"$out/import.wrapped"

# A slot and its officers, for a set of policies.
on 1 slots create paired
for name in lena mia; do person $name crypto-officer=paired; done
person nils security-officer

# node3 imports a package and signs a receipt. node1 does not get it yet.
on 2 slots create files --node all --sync files
on 2 keys create files --label carried --no-certificate
await copies files '.nodes.node1 == "missing" and .nodes.node3 == "missing"'
await on 2 sync create files --file package.keyferry
on 3 sync import package.keyferry
package=$(sha256sum package.keyferry | cut -d' ' -f1)
await on 3 sync export "$package" --receipt --file receipt.jws
install -m 644 package.keyferry receipt.jws "$out"

# The nodes start again without the demo, and node1 gets a card with its owner's wrapping key.
stop "$demo"
./card &
await test -s card.env
# shellcheck source=/dev/null
. ./card.env
printf '\n[[module]]\nname = "opensc"\npath = "%s"\nenv = { PCSCLITE_CSOCK_NAME = "%s" }\n' "$card_module" "$card_socket" >>node1/keyferry.toml
nodes=()
for n in 1 2 3; do
	serve $n
	nodes+=("$node")
done
for n in 1 2 3; do await activate demo-ca $n; done
await activate guarded
echo "$card_pin" | on 1 slots create card --module opensc --serial "$card_serial" --mode stored --open-alone --send-keys
wrapping_key=$(on 1 slots wrapping-key card -o json | jq -r '.found[0].name')
on 1 slots wrapping-key card --name "$wrapping_key" --holders "Ann and Bob"
on 1 keys create card --label wrapped --no-certificate
await copies card '.nodes.node1 == "present"'
await proved

rm -f "$out/backup.tar" "$out"/*.jsonl
await on 1 backup now --file drilled.tar
echo "$recovery" | on 1 backup drill drilled.tar
await on 1 backup now --file "$out/backup.tar"
on 1 audit export -o "$out/audit.jsonl"
sleep 5
stop "${nodes[@]}"

# With the set, a forced recovery would need approvers in a browser. So that begins from a copy without it.
cp -a node1 unpaired
nodes=()
for n in 1 2 3; do
	serve $n
	nodes+=("$node")
done
await on 1 policies set two-person --slot paired
sleep 5
stop "${nodes[@]}"

# Without a majority the state of node1 stays as its log has it.
serve 1
compared=$(on 1 cluster compare -o json)
stop "$node"
pack log.tar.gz node1/data/cluster log.db committed
pack member.tar.gz node1 --exclude=log.db --exclude=committed --exclude=backups data tokens

# A node that continues alone writes a snapshot, revokes all API tokens and suspends all clients. Entries follow it.
rm -r node1
mv unpaired node1
serve 1
await force
await on 1 apps add later --slot demo-auto
for slot in demo-ca guarded; do await activate $slot; done
api_token=$(echo "$password" | on 1 tokens create later --account "$user")
for name in program replicas sealer plain; do on 1 clients resume $name; done
code=$(on 1 signing new-code program | grep -o 'kfc_\w*')
sleep 3
on 1 coverage -o json >coverage.json
stop "$node"
time=$(date -u +%FT%TZ)
pack node.tar.gz node1 data tokens
pack client.tar.gz . machine replicas sealer plain
for id in 01 02 10; do token 1 --read-object --type cert --id $id | base64 -w0 >cert-$id; done

# The calls begin in the state that was just packed. Those that create a key come last, because its handle is random.
serve 1
for slot in demo-ca guarded; do await activate $slot; done
agent --dir machine
await client --sign --mechanism SHA256-RSA-PKCS --id 10 --input-file message --output-file signature
./record module proxy.sock agent.sock >>"$out/calls.jsonl" &
await test -S proxy.sock
KEYFERRY_CLIENT_SOCKET=$work/proxy.sock
echo secret | openssl pkeyutl -encrypt -pubin -inkey program.pem -pkeyopt rsa_padding_mode:oaep -out ciphertext
head -c 32 message >digest
client --list-mechanisms --generate-random 8 --output-file random
client --sign --mechanism SHA256-RSA-PKCS --id 10 --input-file message --output-file signature
client --sign --mechanism RSA-PKCS-PSS --hash-algorithm SHA256 --salt-len 0 --id 10 --input-file digest --output-file signature
client --decrypt --mechanism RSA-PKCS-OAEP --hash-algorithm SHA-1 --mgf MGF1-SHA1 --id 10 --input-file ciphertext --output-file plaintext
client --read-object --type cert --id 10 --output-file read.crt
client --write-object next.crt --type cert --id 10 --label program
client --delete-object --type cert --id 10
client --type privkey --id 10 --set-id 11
./record read machine/enrollment.json "$client_pin" >>"$out/calls.jsonl"
client --keypairgen --key-type EC:prime256v1 --label generated --id 20
stop "$agent"
./record change machine/enrollment.json "$client_pin" "$code" >>"$out/calls.jsonl"

agent --credential replicas/credential.json
./record module replica.sock agent.sock >>"$out/replica-calls.jsonl" &
await test -S replica.sock
KEYFERRY_CLIENT_SOCKET=$work/replica.sock
client --sign --mechanism SHA256-RSA-PKCS --id 30 --input-file message --output-file signature
client --encrypt --mechanism AES-CBC --iv 000102030405060708090a0b0c0d0e0f --id 31 --input-file digest --output-file ciphertext
./record replica replicas/credential.json "$client_pin" >>"$out/replica-calls.jsonl"

jq -n --slurpfile demo demo.json --arg time "$time" --arg recovery "$recovery" --arg api_token "$api_token" --argjson compared "$compared" \
	--arg domain "$(on 1 domains show guarded -o json | jq -r .check)" --arg crl "$(base64 -w0 root.crl)" \
	--arg spare "$spare" --arg wrapping_key "$wrapping_key" \
	--arg recipient "$(openssl pkey -pubin -in recipient.pem -outform DER | sha256sum | cut -d' ' -f1)" \
	--slurpfile coverage coverage.json --rawfile root cert-01 --rawfile web cert-02 --rawfile program cert-10 '{
		time: $time, password: $demo[0].password, code: $demo[0].pin, recovery: $recovery, api_token: $api_token, domain: $domain, crl: $crl,
		spare: $spare, wrapping_key: $wrapping_key, recipient: $recipient,
		log: ($compared.nodes[] | select(.node == "node1") | {index, hash}),
		keys: [$coverage[0][] | select(.nodes.node1 == "present") | {slot, label: .key.label, id: .key.id, fingerprint: .key.fingerprint}],
		certificates: {"root": $root, "web-renamed": $web, "program": $program}}' >"$out/facts.json"
chmod 644 "$out/backup.tar" "$out/audit.jsonl"
