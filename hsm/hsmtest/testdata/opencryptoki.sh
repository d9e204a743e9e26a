# Runs openCryptoki's daemon with one soft token, until standard input ends. Its paths are fixed, so it gets a root directory
# in memory. The caller has created user, mount and IPC namespaces.
# Arguments: an empty directory, the newer packages, the directory of the test binary.
set -eu
root=$1 packages=$2
mount -t tmpfs -o mode=755 tmpfs "$root"
cd "$root"
mkdir -p usr proc dev etc/opencryptoki run/opencryptoki var/lock/opencryptoki var/log/opencryptoki var/lib/opencryptoki/swtok/TOK_OBJ
mount --bind "$packages/usr" usr
mount --rbind /proc proc
mount --rbind /dev dev
mount -t tmpfs tmpfs dev/shm
# The last has the test's other directories, where the worker has its journal. Each of them may be in /dev/shm.
for shared in "$2" "$3" "${root%/*}"; do
	mkdir -p ".$shared"
	mount --bind "$shared" ".$shared"
done
ln -s usr/lib usr/lib64 .

echo 'pkcs11:x:0:root,pkcsslotd' >etc/group
install -m 640 "$packages/etc/opencryptoki/strength.conf" etc/opencryptoki
printf 'version opencryptoki-3.27\ndisable-event-support\nslot 0\n{\nstdll = libpkcs11_sw.so\ntokversion = 3.12\n}\n' >etc/opencryptoki/opencryptoki.conf

# A namespace has only one user. The daemon must not be root, and the library wants files that root owns. So each of them
# knows that user under another number.
echo 'pkcsslotd:x:1:0::/:' >etc/passwd
unshare --map-user=1 --map-group=0 --root=. /usr/sbin/pkcsslotd </dev/null >&2
printf '%s:x:0:0::/:\n' root pkcsslotd >etc/passwd
trap 'kill "$(cat run/opencryptoki/pkcsslotd.pid)"' EXIT
echo ready
read -r _ || true
