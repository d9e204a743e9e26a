package main

import (
	"bytes"
	"crypto/aes"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/config"
)

// TestBackupKeyNotInDaemon searches the memory of the daemon while backups are created and keys are restored, with the recovery code
// alone and with a smart card. Anyone who has the code or the key of the card can compute the share and the backup key, so the test
// knows what to look for.
func TestBackupKeyNotInDaemon(t *testing.T) {
	t.Parallel()
	needRoot(t)
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm"))
	ca := certificateAuthority{t, soft}
	n := configured(t, dir, "node1", soft, func(*config.File, int) {})
	n.start()
	n.must("", "init", "--name", "pki")
	n.must(caCode+"\n", "slots", "create", "payments", "--mode", "manual")
	ca.token("--keypairgen", "--key-type", "EC:prime256v1", "--label", "ca-2026", "--id", "ca26", "--usage-sign", "--extractable")
	n.wait("the key is known", func() bool { return strings.Contains(n.must("", "coverage"), "ca-2026") })
	in, typed := io.Pipe()
	shown := &paper{typed: typed}
	if err := newApp(in, shown, io.Discard).run(t.Context(), []string{"--socket", n.socket, "backup", "code"}); err != nil {
		t.Fatal(err)
	}
	code, _, _ := strings.Cut(shown.all.String(), "\n")
	byCode, byCard := filepath.Join(dir, "code.tar"), filepath.Join(dir, "card.tar")
	n.must("", "backup", "now", "--file", byCode)
	typedCode, err := backup.ParseCode([]byte(code))
	if err != nil {
		t.Fatal(err)
	}
	scalar, err := typedCode.Share()
	if err != nil {
		t.Fatal(err)
	}
	ofCode, err := ecdh.P521().NewPrivateKey(scalar)
	if err != nil {
		t.Fatal(err)
	}
	ofCard, err := ecdh.P521().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	anna := []holder{{t: t, name: "Anna", known: ofCard}}
	if _, err := n.carried("", anna, "backup", "cards", "add", "Anna"); err != nil {
		t.Fatal(err)
	}
	n.must("", "backup", "cards", "use", "--need", "1", "Anna", "--yes")
	n.must("", "backup", "now", "--file", byCard)
	needles := append(backupSecrets(t, byCode, ofCode), backupSecrets(t, byCard, ofCard)...)

	done, scans := make(chan struct{}), make(chan int)
	go func() {
		count := 0
		for more := true; more; count++ {
			select {
			case <-done:
				more = false // once more, after all of it
			default:
			}
			if found, err := memoryHas(n.daemon.cmd.Process.Pid, needles); err != nil || found {
				t.Errorf("the share or the backup key is in the daemon: %v, %v", found, err)
				more = false
			}
		}
		scans <- count
	}()
	for _, file := range []string{byCode, byCard, byCard} {
		n.must("", "backup", "now", "--file", filepath.Join(dir, "next.tar"))
		ca.token("--delete-object", "--type", "privkey", "--id", "ca26")
		n.wait("the key is gone", func() bool { return !strings.Contains(n.must("", "coverage"), "ca-2026") })
		restore := []string{"backup", "restore", file, "--slot", "payments", "--deleted"}
		if file == byCode {
			n.must(code+"\n", restore...)
		} else if out, err := n.carried(code+"\n", anna, restore...); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	close(done)
	t.Logf("%d scans", <-scans)
	if found, err := memoryHas(n.daemon.cmd.Process.Pid, [][]byte{[]byte(caCode)}); err != nil || !found {
		t.Errorf("the search does not even find the code of the slot, which must be there: %v", err)
	}
}

// backupSecrets opens the lock of a backup as FORMAT.md describes it, and returns pieces of what no daemon may have.
func backupSecrets(t *testing.T, file string, key *ecdh.PrivateKey) (needles [][]byte) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(file)
	must(err)
	f, err := backup.Read(bytes.NewReader(b), int64(len(b)))
	must(err)
	var lock hsm.Lock
	must(json.Unmarshal(f.Manifest.Lock, &lock))
	holder := lock.Shares[0].Holders[0]
	with, err := ecdh.P521().NewPublicKey(holder.Ephemeral)
	must(err)
	agreed, err := key.ECDH(with)
	must(err)
	share := unwrapped(t, hsm.SubKey(agreed, hsm.HolderContext(lock.Public, 0, holder)), holder.Wrapped)
	der := unwrapped(t, hsm.SubKey(share, hsm.BoxContext(lock.Public, []int{0}, 0)), lock.Boxes[0].Blob)
	private, err := x509.ParsePKCS8PrivateKey(der)
	must(err)
	raw := private.(interface{ Bytes() ([]byte, error) })
	number, err := raw.Bytes()
	must(err)
	for _, secret := range [][]byte{share, number[2:]} { // the first bytes of a number on P-521 are nearly always the same
		reversed := bytes.Clone(secret)
		slices.Reverse(reversed)
		needles = append(needles, secret[:16], secret[16:32], reversed[:16], reversed[16:32])
	}
	return needles
}

// unwrapped is RFC 5649.
func unwrapped(t *testing.T, kek, blob []byte) []byte {
	t.Helper()
	block, err := aes.NewCipher(kek)
	if err != nil {
		t.Fatal(err)
	}
	r, n := bytes.Clone(blob), len(blob)/8-1
	var b [16]byte
	for step := 6 * n; step > 0; step-- {
		at := r[8*((step-1)%n+1):][:8]
		binary.BigEndian.PutUint64(b[:], binary.BigEndian.Uint64(r)^uint64(step))
		copy(b[8:], at)
		block.Decrypt(b[:], b[:])
		copy(r, b[:8])
		copy(at, b[8:])
	}
	size := int(binary.BigEndian.Uint32(r[4:]))
	if !bytes.Equal(r[:4], []byte{0xa6, 0x59, 0x59, 0xa6}) || size > 8*n {
		t.Fatal("it does not open")
	}
	return r[8 : 8+size]
}
