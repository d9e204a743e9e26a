#!/usr/bin/env bash
# Usage: create-offline.sh TREE
# Has the released programs write the directory "offline" next to this script. TREE is as for create.sh. Needs SoftHSM2, curl and
# jq, and user namespaces.
set -euo pipefail

# The files contain the names of the host and the user.
if [ "$(hostname)" != fixture ]; then
	exec unshare --map-root-user --uts sh -c 'hostname fixture && exec "$@"' sh "$0" "$@"
fi
program=$(realpath "$1")/bin/keyferry
out=$(dirname "$(realpath "$0")")/offline
work=$(mktemp -d)
cd "$work"
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work"' EXIT

softhsm=/usr/lib/softhsm/libsofthsm2.so
code=mq4zt7vkxw2h
password=r8hv2nqc6wzk4tyd9bxe
card_pin=738204

on() { "$program" --socket "$work/keyferry.sock" "$@"; }
await() {
	for _ in $(seq 240); do
		"$@" >/dev/null 2>&1 && return
		sleep 0.5
	done
	echo "not in two minutes: $*" >&2
	"$@"
}
tokens() {
	mkdir -p "$1/tokens"
	echo "directories.tokendir = $work/$1/tokens" >"$1/softhsm2.conf"
}
present() { echo "$card_pin" | SOFTHSM2_CONF=$1/softhsm2.conf on "${@:2}" --module $softhsm; }
check() { on backup cards -o json | jq -r ".cards.cards[$1].check"; }
pack() { tar -czf "$out/$1" --owner=0 --group=0 --sort=name -C "${@:2}"; }

# Software cards, each in a reader of its own.
for name in original spare; do
	tokens $name
	SOFTHSM2_CONF=$name/softhsm2.conf softhsm2-util --init-token --free --label $name --so-pin 12345678 --pin $card_pin
	present $name card prepare
done

# The files contain these ports, and the tests reserve them: see releasedPorts.
tokens node
cat >keyferry.toml <<END
name = "node1"
data_dir = "$work/node/data"
socket = "$work/keyferry.sock"

[peer]
listen = "127.0.0.1:31443"
address = "127.0.0.1:31443"

[webconf]
listen = "127.0.0.1:31440"
url = "https://127.0.0.1:31440"

[[module]]
name = "softhsm"
path = "$softhsm"
env = { SOFTHSM2_CONF = "$work/node/softhsm2.conf" }
END
"$program" serve --config keyferry.toml 2>keyferry.log &
node=$!
await on status -o json

on init --name offline --offline
for name in olga paul; do
	on people create $name --role security-officer -o json |
		jq --arg name $name --arg new $password '{account: $name, password: .temporary_password, new_password: $new}' |
		curl -sS --fail-with-body --unix-socket keyferry.sock --json @- http://localhost/api/v1/account/password
done

# The recovery code is typed back.
coproc paper { on backup code; }
typed=$paper_PID
read -r recovery <&"${paper[0]}"
echo "$recovery" >&"${paper[1]}"
wait "$typed"

echo $code | on slots create root --mode manual
on keys create root --type ec-p384 --label root --id 01 --purpose ca
on keys certify root root --name "Fixture Offline Root"

# The backup is older than the spare, so the spare opens it only with its file.
present original backup cards add Olga --reader
on backup cards use Olga --need 1 --yes
await on backup create --file backup.tar
present spare backup cards add Olga --reader
present original backup cards copy "$(check 0)" "$(check 1)" --reader
on backup cards download "$(check 1)" --file spare.json

# A later backup is carried away.
await on backup create --file carried.tar
printf '%s\n' "$recovery" $card_pin |
	SOFTHSM2_CONF=original/softhsm2.conf on backup drill carried.tar --reader --module $softhsm --kept-at "Safe in room 12"

on policies set two-person
on coverage -o json >coverage.json
on slots deactivate root
sleep 3
kill "$node"
wait "$node"

mkdir -p "$out"
install -m 644 backup.tar spare.json "$out"
pack node.tar.gz node data tokens
pack spare.tar.gz spare tokens
jq --arg time "$(date -u +%FT%TZ)" --arg code $code --arg password $password --arg recovery "$recovery" --arg card_pin $card_pin '{
	time: $time, password: $password, code: $code, recovery: $recovery, card_pin: $card_pin,
	keys: [.[] | {slot, label: .key.label, id: .key.id, fingerprint: .key.fingerprint}]}' coverage.json >"$out/facts.json"
