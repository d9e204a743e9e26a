package node

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/hpke"
	"crypto/mlkem"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/domainkey"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/miekg/pkcs11"
)

// TestDomainAgainstAThief gives a thief a node's data directory, access to its HSM, all packages and all backups, but not the recovery
// code. The files of SoftHSM are outside the claim: only the test reads them, to learn what to search for.
func TestDomainAgainstAThief(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	code := recoveryCode(t, a)
	newSlot(t, members, "plain", model.Generated)

	for _, m := range members { // by hand, so that the packages stay
		nodetest.CatchUp(t, a, m)
		if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: vault, Mode: model.Generated, Domain: true}); err != nil {
			t.Fatal(err)
		}
	}

	keys := map[string]hsm.Key{}
	copies := loot{}
	for _, slot := range []string{"plain", vault} {
		keys[slot] = newKey(t, a, slot, ecKey(slot))
		waitFor(t, a, slot, "node2", coverage.Missing)
		job, err := b.Sync.Import(t.Context(), console, ship(t, a, b, slot).SHA256)
		if _, err := finish(t, b, job, err); err != nil {
			t.Fatal(err)
		}
		waitFor(t, b, slot, "node2", coverage.Present)
	}

	saved := map[string][]byte{"backup of node1": downloaded(t, a), "backup of node2": downloaded(t, b)}
	domain := b.State().Slots[vault].Domain.ID
	domainKey := hsmtest.DomainKeys(t, b.node.cfg.Modules[0].Env)[domain]
	secrets := map[string][]byte{"the domain key": domainKey, "the SO PIN of node1": officerCode(t, a, code), "the SO PIN of node2": officerCode(t, b, code)}

	copies.add(t, a.node.cfg.Dir) // the sender's side, too
	thief := rob(t, b)
	maps.Copy(thief.has, copies)
	maps.Copy(thief.has, saved)
	thief.openFiles()
	thief.openState()
	if thief.reads(keys["plain"]) == nil {
		t.Error("the thief does not read the key of the ordinary slot")
	}
	if thief.reads(keys[vault]) != nil {
		t.Error("the thief reads the key of the domain")
	}
	thief.unwrapOnToken(domain)

	thief.known = [][]byte{domainKey} // shows that it had the right file, and what was missing
	private := thief.reads(keys[vault])
	if private == nil {
		t.Fatal("the domain key does not open the key in the package")
	}

	secrets["the private key"] = need(private.Bytes())(t)
	for name, file := range saved {
		thief.has.addOpened(t, name, file, code)
	}

	for name, secret := range secrets {
		if in := thief.has.find(secret); len(in) > 0 {
			t.Errorf("%s is in %q", name, in)
		}
	}

	if len(thief.has.find(b.State().Slots[vault].Domain.Sealed.Key)) < 3 {
		t.Error("the search does not find the wrapped domain key in the log, the state and the backups")
	}
}

func need[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// officerCode opens the SO PIN of a node's token with the recovery code, and checks that the token accepts it.
func officerCode(t *testing.T, m *Member, code string) (pin []byte) {
	t.Helper()
	slot := m.State().Slots[vault]
	lock := need(backups.ReadLock(m.State().Backup.KeyLock()))(t)
	open := func(ctx context.Context, o *hsm.Opening) error {
		key := need(o.UnwrapForRewrap(ctx, domainkey.Envelope(domainkey.OfficerFor(m.Name(), lock.Public), slot.Officers[m.Name()].Wrapped())))(t)
		defer key.Close()
		pin = need(domainkey.OfficerCode(ctx, key, slot.Seats[m.Name()].MaxCode))(t)
		return nil
	}
	need(m.Restores.Unlock(t.Context(), restore.Unlocking{Caller: console, Slot: vault, Lock: lock, Code: need(backup.ParseCode([]byte(code)))(t), Use: open}))(t)
	need(tokenIn(t, m, vault).Ceremony(t.Context(), pin))(t).Close()
	return pin
}

// loot holds files, and what was decrypted of them, by name.
type loot map[string][]byte

// add adds the files below a directory.
func (l loot) add(t *testing.T, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			l[path], err = os.ReadFile(path)
		}
		if os.IsNotExist(err) { // a running node has removed it
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// addOpened adds the parts of a backup that the recovery code decrypts without an HSM.
func (l loot) addOpened(t *testing.T, name string, file []byte, typed string) {
	t.Helper()
	f := need(backup.Read(bytes.NewReader(file), int64(len(file))))(t)
	code := need(backup.ParseCode([]byte(typed)))(t)
	if err := f.Believe(code); err != nil {
		t.Fatal(err)
	}

	for _, p := range f.Manifest.Parts {
		if p.Kind == backup.KindKeys {
			signer := func(_, _, _ string) (*ecdsa.PublicKey, error) { return f.Identity.PublicKey.(*ecdsa.PublicKey), nil }
			opener := syncpkg.Opener{Receiver: backups.Receiver, Now: time.Now(), Trust: signer, Private: need(code.Key())(t)}
			l[name+": "+p.Name] = need(json.Marshal(need(syncpkg.Open(f.Raw(p), opener))(t).Content))(t)
		} else if p.Kind != backup.KindReadme {
			l[name+": "+p.Name] = need(io.ReadAll(need(f.Open(p, code))(t)))(t)
		}
	}
}

// find returns the names of what contains a secret: as it is, in hexadecimal, or in base64 at any offset.
func (l loot) find(secret []byte) (names []string) {
	forms := []string{string(secret), hex.EncodeToString(secret), strings.ToUpper(hex.EncodeToString(secret))}
	for offset := range 3 {
		groups := secret[offset:][:(len(secret)-offset)/3*3]
		forms = append(forms, base64.StdEncoding.EncodeToString(groups), base64.URLEncoding.EncodeToString(groups))
	}
	for name, content := range l {
		if slices.ContainsFunc(forms, func(form string) bool { return bytes.Contains(content, []byte(form)) }) {
			names = append(names, name)
		}
	}
	return names
}

// A thief works on a stopped node, with its files and with PKCS#11.
type thief struct {
	t      *testing.T
	node   string
	module hsm.Config
	state  *state.State    // as the data directory has it
	trust  syncpkg.Trust   // public keys
	has    loot            // also all that the thief has decrypted
	code   string          // of the slot with the domain
	seal   hpke.PrivateKey // opens packages

	agree   []ecdh.KeyExchanger // the transport keys of all tokens
	known   [][]byte            // AES keys
	wrapped []syncpkg.Key       // from packages
}

// rob stops a node, decrypts its stored codes, and logs in to all its tokens.
func rob(t *testing.T, m *Member) *thief {
	cfg := m.node.cfg
	th := &thief{t: t, node: m.Name(), state: m.State(), trust: m.Trust.memberKeys(time.Now()), has: loot{},
		module: hsm.Config{Name: cfg.Modules[0].Name, Path: cfg.Modules[0].Path, Env: cfg.Modules[0].Env}}
	m.node.Close()
	th.has.add(t, cfg.Dir)
	th.has["the state"] = need(json.Marshal(th.state))(t)

	nodeKey := need(nodekey.Open(cfg.Dir, nodekey.SealConfig{}))(t)
	db := need(store.Open(cfg.Dir, nil))(t)
	defer db.Close()

	unseal := func(name string, sealed []byte) []byte {
		th.has[name] = need(nodeKey.Open(name, sealed))(t)
		return th.has[name]
	}

	module := hsmtest.Start(t, th.module)
	own := need(store.Get[identityRecord](db, store.Identity, store.Single))(t)
	unseal(sealedLeaf, own.LeafKey)
	admin := th.login(module.Token(own.Serial), unseal(sealedCode, own.Code))
	curve := need(need(identity.EnsureKey(t.Context(), admin, identity.SealID, "P-384", hsm.UseDerive))(t).Exchanger())(t)
	th.seal = need(hpke.NewHybridPrivateKey(need(mlkem.NewDecapsulationKey1024(unseal(sealedMLKEM, own.MLKEM)))(t), curve))(t)
	type seat struct {
		Slot, Module, Serial string
		Code                 []byte
	}

	for _, s := range need(store.All[seat](db, store.Seats))(t) {
		code := unseal("code of slot "+s.Slot+" in module "+s.Module, s.Code)
		th.login(module.Token(s.Serial), code)
		if s.Slot == vault {
			th.code = string(code)
		}
	}
	return th
}

// login collects the keys of a token that can be transport keys.
func (th *thief) login(token *hsm.Token, code []byte) *hsm.Token {
	if err := token.Login(th.t.Context(), code, false); err != nil {
		th.t.Fatal(err)
	}
	for _, k := range objectsOf(th.t, token).Keys {
		if k.Curve == "P-521" && k.Usage&hsm.UseDerive != 0 {
			th.agree = append(th.agree, need(token.Agreement(k))(th.t))
		}
	}
	return token
}

// openFiles tries the node's sealing key on each file, and on each part of a backup.
func (th *thief) openFiles() {
	for name, content := range maps.Clone(th.has) {
		th.openPackage(name, bytes.NewReader(content), th.node)
		if f, err := backup.Read(bytes.NewReader(content), int64(len(content))); err == nil {
			for _, p := range f.Manifest.Parts {
				if th.openPackage(name+": "+p.Name, f.Raw(p), backups.Receiver) {
					th.t.Errorf("the sealing key of the node opens %s of the %s", p.Name, name)
				}
			}
		}
	}
}

func (th *thief) openPackage(name string, file io.Reader, receiver string) bool {
	p, err := syncpkg.Open(file, syncpkg.Opener{Receiver: receiver, Now: time.Now(), Trust: th.trust, Private: th.seal})
	if err != nil {
		return false
	}

	th.has[name+", opened"] = need(json.Marshal(p.Content))(th.t)
	th.wrapped = append(th.wrapped, p.Content.Keys...)
	for _, bundle := range rewrap.Split(p.Content, receiver) {
		opened := th.openKey(func(transport []byte) hsm.Envelope {
			return rewrap.Address{Header: p.Head.Header, Receiver: receiver, Transport: transport}.Envelope(bundle, hsm.Ref{})
		})
		if !opened {
			th.t.Errorf("no transport key opens the package key for slot %s", p.Head.Header.Slot)
		}
	}

	return true
}

// openState tries the transport keys on the domain key and the SO PINs in the replicated state.
func (th *thief) openState() {
	slot := th.state.Slots[vault]
	if th.openKey(func(to []byte) hsm.Envelope {
		return domainkey.Envelope(domainkey.For(slot.Domain.ID, to), slot.Domain.Sealed.Key)
	}) {
		th.t.Error("a transport key opens the domain key")
	}
	for node, o := range slot.Officers {
		if th.openKey(func(to []byte) hsm.Envelope { return domainkey.Envelope(domainkey.OfficerFor(node, to), o.Wrapped()) }) {
			th.t.Errorf("a transport key opens the SO PIN of %s", node)
		}
	}
}

// openKey does in software what a token does with a wrapped package key, with each transport key.
func (th *thief) openKey(envelope func(transport []byte) hsm.Envelope) bool {
	return slices.ContainsFunc(th.agree, func(transport ecdh.KeyExchanger) bool {
		e := envelope(transport.PublicKey().Bytes())
		shared := need(transport.ECDH(need(ecdh.P521().NewPublicKey(e.Ephemeral))(th.t)))(th.t)
		key := unwrapKWP(th.t, hsm.SubKey(shared, e.Context), e.PackageKey)
		if key != nil {
			th.known = append(th.known, key)
			th.has[fmt.Sprint("package key ", len(th.known))] = key
		}
		return key != nil
	})
}

// reads returns a private key in plaintext, if a known key unwraps it from a package.
func (th *thief) reads(want hsm.Key) *ecdsa.PrivateKey {
	for _, k := range th.wrapped {
		for _, kek := range th.known {
			parsed, _ := x509.ParsePKCS8PrivateKey(unwrapKWP(th.t, kek, k.Wrapped))
			if private, is := parsed.(*ecdsa.PrivateKey); is && private.PublicKey.Equal(need(want.PublicKey())(th.t)) {
				return private
			}
		}
	}
	return nil
}

// unwrapOnToken gives the keys of packages to the real domain key. That must unwrap them only with their protection.
func (th *thief) unwrapOnToken(domain string) {
	program := hsmtest.NewForeign(th.t, th.module, vault, th.code)
	for _, k := range th.wrapped {
		for _, as := range []struct {
			class, keyType         uint
			sensitive, wrapTrusted bool
		}{
			{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, true, true},
			{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, true, false},
			{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, false, true},
			{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKK_EC, false, false},
			{pkcs11.CKO_SECRET_KEY, pkcs11.CKK_GENERIC_SECRET, true, true},
		} {
			err := program.TryUnwrap([]byte(hsm.DomainKey+"/"+domain), k.Wrapped, hsmtest.Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_EXTRACTABLE: true,
				pkcs11.CKA_CLASS: as.class, pkcs11.CKA_KEY_TYPE: as.keyType, pkcs11.CKA_SENSITIVE: as.sensitive, pkcs11.CKA_WRAP_WITH_TRUSTED: as.wrapTrusted})
			if allowed := k.Domain == domain && as.class == pkcs11.CKO_PRIVATE_KEY && as.sensitive && as.wrapTrusted; allowed != (err == nil) {
				th.t.Errorf("unwrapping a key of domain %q as %+v: %v", k.Domain, as, err)
			}
		}
	}

	if open := readableOn(program); len(open) > 0 {
		th.t.Errorf("the code can take %q from the token", open)
	}
}

// readableOn returns the labels of the keys on a token that its code can read, or wrap under a key of its own.
func readableOn(program *hsmtest.Foreign) (labels []string) {
	for _, o := range program.Objects() {
		isKey := o[pkcs11.CKA_CLASS] == hsmtest.Number(pkcs11.CKO_PRIVATE_KEY) || o[pkcs11.CKA_CLASS] == hsmtest.Number(pkcs11.CKO_SECRET_KEY)
		if isKey && (o[pkcs11.CKA_VALUE] != "" || (o[pkcs11.CKA_EXTRACTABLE] == hsmtest.Flag(true) && o[pkcs11.CKA_WRAP_WITH_TRUSTED] != hsmtest.Flag(true))) {
			labels = append(labels, o[pkcs11.CKA_LABEL])
		}
	}
	return labels
}

// unwrapKWP is RFC 5649 in software. It returns nil for the wrong key.
func unwrapKWP(t *testing.T, kek, wrapped []byte) []byte {
	block := need(aes.NewCipher(kek))(t)
	r := bytes.Clone(wrapped)
	n := len(wrapped)/8 - 1
	var b [aes.BlockSize]byte
	for step := 6 * n; step > 0; step-- {
		at := r[8*((step-1)%n+1):][:8]
		binary.BigEndian.PutUint64(b[:], binary.BigEndian.Uint64(r)^uint64(step))
		copy(b[8:], at)
		block.Decrypt(b[:], b[:])
		copy(r, b[:8])
		copy(at, b[8:])
	}

	if size := int(binary.BigEndian.Uint32(r[4:])); bytes.HasPrefix(r, []byte{0xa6, 0x59, 0x59, 0xa6}) && size <= 8*n {
		return r[8:][:size]
	}
	return nil
}
