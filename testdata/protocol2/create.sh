#!/usr/bin/env bash
# Usage: create.sh PROGRAM
# Has a released program write the files that README.md describes, next to this script. Needs SoftHSM2, OpenSC and jq.
set -euo pipefail
program=$(realpath "$1")
out=$(dirname "$(realpath "$0")")
work=$(mktemp -d)
cd "$work"
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work"' EXIT

on() { "$program" --socket "$work/node$1/keyferry.sock" "${@:2}"; }
token() { SOFTHSM2_CONF=node$1/softhsm2.conf pkcs11-tool --module /usr/lib/softhsm/libsofthsm2.so --token-label demo-ca --login --pin env:PIN "${@:2}"; }
await() {
	for _ in $(seq 240); do
		"$@" >/dev/null 2>&1 && return
		sleep 0.5
	done
	echo "not in two minutes: $*" >&2
	return 1
}
listed() { token "$1" --list-objects | grep -q "$2"; }
everywhere() { for n in 1 2 3; do await listed $n "$1"; done; }
pack() { tar -czf "$out/$1" --owner=0 --group=0 --sort=name --exclude=keyferry.log --exclude='*.toml' --exclude='*.conf' --exclude='*.sock' -C "${@:2}"; }
force() { echo "FORCE NODE1 TO RULE WITHOUT NODE2 AND NODE3" | on 1 cluster recover --force; }
serve() { "$program" serve --config node1/keyferry.toml 2>>node1/keyferry.log & }

# The files contain these ports, and the tests reserve them: see releasedPorts.
"$program" demo --dir . --port-base 31440 --ready ready.json &
demo=$!
await test -s ready.json
PIN=$(jq -r .pin demo.json)
export PIN

# Keys of another program, renamed and removed on different nodes.
token 1 --keypairgen --key-type EC:secp384r1 --label root --id 01 --usage-sign --extractable
token 2 --keypairgen --key-type rsa:2048 --label web --id 02 --usage-sign --extractable
token 3 --keygen --key-type aes:32 --label secret --id 03 --sensitive --extractable
token 3 --keypairgen --key-type EC:prime256v1 --label removed --id 04 --usage-sign --extractable
token 1 --keypairgen --key-type EC:prime256v1 --label local --id 05 --usage-sign
for label in root web secret removed; do everywhere "label: *$label"; done
await on 1 keys rename demo-ca web --label web-renamed
await on 3 keys remove demo-ca removed --confirm removed

# People, applications and refusals.
on 1 people add anna --role auditor
on 2 apps add ca --slot demo-ca
if on 3 apps add other --slot none; then exit 1; fi
if on 2 people add anna --role auditor; then exit 1; fi

rm -f "$out/audit.jsonl"
on 1 audit export -o "$out/audit.jsonl"
sleep 5
kill "$demo"
wait "$demo"

# Without a majority the state of node1 stays as its log has it.
serve
await on 1 status -o json
compared=$(on 1 cluster compare -o json)
kill $!
wait $!
pack log.tar.gz node1/data/cluster log.db committed

# A node that continues alone writes a snapshot. Entries follow it.
serve
await on 1 status -o json
await force
await on 1 apps add later --slot demo-auto
echo "$PIN" | on 1 slots activate demo-ca
sleep 3
on 1 coverage -o json >coverage.json
kill $!
wait $!
pack node.tar.gz node1 data tokens

jq -n --slurpfile demo demo.json --argjson compared "$compared" --slurpfile coverage coverage.json '{
	time: (now | floor | todate), password: $demo[0].password, code: $demo[0].pin,
	log: ($compared.nodes[] | select(.node == "node1") | {index, hash}),
	keys: [$coverage[0][] | select(.nodes.node1 == "present") | {slot, label: .key.label, id: .key.id, fingerprint: .key.fingerprint}]}' >"$out/facts.json"
chmod 644 "$out/audit.jsonl"
