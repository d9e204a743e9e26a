#!/usr/bin/env bash
# Usage: create.sh PROGRAM PROTOCOL
# Has a released program write the files that README.md describes, next to this script. Needs SoftHSM2, OpenSC, jq and user namespaces.
set -euo pipefail

# The files contain the names of the host and the user.
if [ "$(hostname)" != fixture ]; then
	exec unshare --map-root-user --uts sh -c 'hostname fixture && exec "$@"' sh "$0" "$@"
fi
program=$(realpath "$1")
protocol=$2
out=$(dirname "$(realpath "$0")")/protocol$protocol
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
	"$@"
}
covered() { on "$1" coverage -o json | jq -e --arg name "$2" --argjson nodes "$3" 'any(.key.label == $name and ([.nodes[] | select(. == "present")] | length) == $nodes)'; }
serve() {
	"$program" serve --config "node$1/keyferry.toml" 2>>"node$1/keyferry.log" &
	daemon[$1]=$!
}
stop() {
	kill "${daemon[$1]}"
	wait "${daemon[$1]}"
}
create_key() { token "$1" --keypairgen --key-type EC:prime256v1 --label "$2" --id "$3" --usage-sign --extractable >/dev/null; }

# The files contain these ports: see peerPort in the test.
"$program" demo --dir . --port-base $((31500 + 10 * protocol)) --ready ready.json >demo.log 2>&1 &
demo=$!
await test -s ready.json
PIN=$(jq -r .pin demo.json)
export PIN
create_key 1 early 01
await covered 1 early 3
kill "$demo"
wait "$demo"

for n in 1 2 3; do serve $n; done
for n in 1 2 3; do await sh -c 'echo "$PIN" | "$@"' sh "$program" --socket "$work/node$n/keyferry.sock" slots activate demo-ca; done
await on 3 people add anna --role auditor

# Node3 misses a key, an application and a refusal.
stop 3
await on 2 apps add ca --slot demo-ca
if on 1 apps add other --slot none; then exit 1; fi
create_key 2 late 02
await covered 1 late 2

# The follower is killed, and the leader then stores an entry that it cannot commit.
leader=$(on 1 status -o json | jq -er '.leader | ltrimstr("node")')
kill -KILL "${daemon[3 - leader]}"
if timeout 3 "$program" --socket "$work/node$leader/keyferry.sock" apps add uncommitted --slot demo-ca; then exit 1; fi
stop "$leader"

mkdir -p "$out"
tar -czf "$out/nodes.tar.gz" --owner=0 --group=0 --sort=name node{1,2,3}/{data,tokens}

# Without a majority, each node reports the state that it has stored.
for n in 1 2 3; do
	serve $n
	await on $n status -o json
	on $n audit --limit 1 -o json >audit.json
	on $n cluster compare -o json | jq --arg name node$n --slurpfile audit audit.json \
		'.nodes[] | select(.node == $name) | {($name): {index, state: .hash, audit: $audit[0][0].hash}}' >>stopped.json
	stop $n
done
jq -s '{time: (now | floor | todate), code: env.PIN, stopped: add}' stopped.json >"$out/facts.json"
