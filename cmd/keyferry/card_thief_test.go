package main

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hpke"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	curves "github.com/cloudflare/circl/group"
	"github.com/cloudflare/circl/secretsharing"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"golang.org/x/crypto/argon2"
)

// A thief has guessed the passphrases of all custodians, and has an old copy of a node's disk. This is written from the stored
// formats, without package custody. That its codes open the tokens before the change to cards shows that it is right.
type thief struct {
	t    *testing.T
	old  *state.State
	keys map[string]hpke.PrivateKey // of the custodians
}

func sure[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// stolenState reads the replicated state from a copy of the disk of a node that does not run.
func stolenState(t *testing.T, n *cardNode) *state.State {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(n.data(), "cluster"))); err != nil {
		t.Fatal(err)
	}
	copied, err := cluster.Open(cluster.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer copied.Close()
	return copied.State()
}

// steal stops a node, and gives its disk to a thief.
func (c *cardCluster) steal(n *cardNode) *thief {
	c.t.Helper()
	n.daemon.stop()
	th := &thief{c.t, stolenState(c.t, n), map[string]hpke.PrivateKey{}}
	for _, k := range c.custodians() {
		stored := th.old.Custodians[k.name]
		var memory, passes uint32
		var threads uint8
		var rest string
		if _, err := fmt.Sscanf(stored.Sealed, "$argon2id$v=19$m=%d,t=%d,p=%d$%s", &memory, &passes, &threads, &rest); err != nil {
			c.t.Fatalf("the custodian key of %s: %v", k.name, err)
		}
		salt, box, _ := strings.Cut(rest, "$")
		key := argon2.IDKey([]byte(k.passphrase()), sure(base64.RawStdEncoding.DecodeString(salt)), passes, memory, threads, 32)
		name := fmt.Appendf(nil, "keyferry custodian v1\ncluster %s, account %s, key %s", th.old.Cluster.ID, k.name, stored.Key)
		seed := sure(sure(cipher.NewGCMWithRandomNonce(sure(aes.NewCipher(key)))).Open(nil, nil, sure(base64.RawStdEncoding.DecodeString(box)), name))
		th.keys[k.name] = sure(hpke.MLKEM1024P384().NewPrivateKey(seed))
	}

	return th
}

func (th *thief) nameOf(slot string, generation int) string {
	return fmt.Sprintf("cluster %s, slot %q, generation %d", th.old.Cluster.ID, slot, generation)
}

// shares returns the shares of a split that the passphrases open.
func (th *thief) shares(slot string, p model.Split) (list []secretsharing.Share) {
	for _, share := range p.Shares {
		info := fmt.Appendf(nil, "keyferry share v1\n%s, split %s, index %d, account %s", th.nameOf(slot, p.Generation), p.ID, share.Index, share.Account)
		plain, err := hpke.Open(th.keys[share.Account], hpke.HKDFSHA512(), hpke.AES256GCM(), info, share.Sealed)
		//lint:ignore SA1019 shares use only the field of this curve
		field := curves.P521
		if value := field.NewScalar(); err == nil && value.UnmarshalBinary(plain) == nil {
			list = append(list, secretsharing.Share{ID: field.NewScalar().SetUint64(uint64(share.Index)), Value: value})
		}
	}
	return list
}

// opens reports whether the secret in the old state opens a node's token as it is now, with the code of either generation.
func (th *thief) opens(slot string, n *cardNode) bool {
	th.t.Helper()
	p, _ := th.old.Slots[slot].Newest()
	secret := sure(sure(secretsharing.Recover(uint(p.Threshold-1), th.shares(slot, p))).MarshalBinary())
	dir := th.t.TempDir() // a copy, so that the real token sees no wrong code
	soft := hsmtest.SoftHSM(th.t, dir)
	if err := os.CopyFS(filepath.Join(dir, "tokens"), os.DirFS(filepath.Join(n.dir, "softhsm", "tokens"))); err != nil {
		th.t.Fatal(err)
	}

	for _, generation := range []int{p.Generation, p.Generation + 1} {
		code := sure(hkdf.Key(sha512.New, secret, nil, fmt.Sprintf("keyferry code v1\n%s, node %s", th.nameOf(slot, generation), n.name), tokens.MaxGenerated))
		for i := range code {
			code[i] = acts.CodeAlphabet[code[i]&31]
		}
		cmd := exec.Command(hsmtest.Tool(th.t, "pkcs11-tool"), "--module", soft.Path, "--token-label", slot,
			"--login", "--pin", "env:PIN", "--list-objects", "--type", "privkey")
		cmd.Env = append(os.Environ(), "SOFTHSM2_CONF="+soft.Env["SOFTHSM2_CONF"], "PIN="+string(code))
		out, err := cmd.CombinedOutput()
		if err == nil {
			return true
		}
		if !bytes.Contains(out, []byte("CKR_PIN_INCORRECT")) {
			th.t.Fatalf("trying a code on the token of %s: %v\n%s", n.name, err, out)
		}
	}

	return false
}

// findsNothing requires that a state has only a new secret for a slot, and each share of it only for its custodian's card.
func (th *thief) findsNothing(now *state.State, slot string, custodians []cardCustodian) {
	th.t.Helper()
	old, _ := th.old.Slots[slot].Newest()
	splits := now.Slots[slot].Custody
	if len(splits) != 1 || !splits[0].Cards || splits[0].Generation != old.Generation+1 || len(splits[0].Shares) != len(custodians) {
		th.t.Fatalf("the splits of slot %s: %+v", slot, splits)
	}
	if opened := th.shares(slot, splits[0]); len(opened) > 0 {
		th.t.Errorf("passphrases open %d shares", len(opened))
	}

	for _, k := range custodians {
		share, _ := splits[0].Share(k.name)
		if share.Key != "" || len(share.Sealed) > 0 || len(share.Cards) != 1 || !share.On(k.card.Point()) {
			th.t.Errorf("the share of %s is not for the card alone: %+v", k.name, share)
		}
	}
}

// noPIN requires that something contains no custodian's PIN: not as text, and not encoded as logs and JSON would.
func (c *cardCluster) noPIN(t *testing.T, where string, content []byte) {
	t.Helper()
	for _, k := range c.custodians() {
		pin := []byte(k.card.PIN())
		forms := []string{string(pin), hex.EncodeToString(pin), fmt.Sprintf("%X", pin), fmt.Sprintf("% X", pin), strings.Trim(fmt.Sprint(pin), "[]")}
		for shift := range 3 { // base64 depends on the position
			forms = append(forms, base64.StdEncoding.EncodeToString(pin[shift:shift+6]))
		}
		for _, form := range forms {
			if bytes.Contains(content, []byte(form)) {
				t.Errorf("%s contains the PIN of %s, as %q", where, k.name, form)
			}
		}
	}
}

// noPINStored searches an export of the audit log, and the state, logs and all files of the nodes, which do not run. It must find
// what is there: the cards.
func (c *cardCluster) noPINStored(audit string) {
	t := c.t
	t.Helper()
	search := func(root string, want []byte) {
		t.Helper()
		found := false
		err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			c.noPIN(t, path, content)
			found = found || bytes.Contains(content, want)
			return err
		})
		if err != nil || !found {
			t.Errorf("the search does not find %q in %s: %v", want, root, err)
		}
	}

	point := sure(json.Marshal(c.anna.card.Point()))
	search(audit, []byte(card.Check(c.anna.card.Point())))
	for _, log := range c.logs {
		search(log, []byte("level=INFO"))
	}

	for _, n := range c.nodes {
		search(n.dir, []byte(card.Check(c.anna.card.Point())))
		state := sure(json.Marshal(stolenState(t, n)))
		c.noPIN(t, "the state of "+n.name, state)
		if !bytes.Contains(state, point) {
			t.Errorf("the search does not find the card in the state of %s", n.name)
		}
	}
}

// noPINInProcesses searches a file of /proc for each daemon and its workers. One of them must contain want.
func (c *cardCluster) noPINInProcesses(t *testing.T, file, want string) {
	t.Helper()
	found := false
	for _, n := range c.nodes {
		if !n.running() {
			continue
		}
		for _, pid := range family(n.daemon.cmd.Process.Pid) {
			path := fmt.Sprintf("/proc/%d/%s", pid, file)
			content, _ := os.ReadFile(path) // a worker may have ended
			c.noPIN(t, path, content)
			found = found || bytes.Contains(content, []byte(want))
		}
	}

	if !found {
		t.Errorf("no process has %q in its %s", want, file)
	}
}

// family returns a process and its descendants.
func family(pid int) []int {
	list := []int{pid}
	for _, path := range sure(filepath.Glob("/proc/[0-9]*/stat")) {
		stat, _ := os.ReadFile(path) // it may have ended
		if fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])); len(fields) > 1 && fields[1] == strconv.Itoa(pid) {
			list = append(list, family(sure(strconv.Atoi(filepath.Base(filepath.Dir(path)))))...)
		}
	}
	return list
}
