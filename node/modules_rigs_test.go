package node

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// rigSlot is the slot of tests with rigs.
const rigSlot = "ca"

// A rig starts a module, and returns the code of its token. If the device needs its maker's tools for that, it gets a token.
type rig func(t testing.TB) (cfg hsm.Config, code string)

// emptyRig is a module that has no token yet.
func emptyRig(module func(testing.TB, string) hsm.Config) rig {
	return func(t testing.TB) (hsm.Config, string) { return module(t, t.TempDir()), hsmtest.Code }
}

func openCryptokiRig(t testing.TB) (hsm.Config, string) {
	return hsmtest.OpenCryptoki(t, "existing"), hsmtest.OpenCryptokiCode
}

// A rigNode has its token of rigSlot on a rig, and its identity on SoftHSM.
type rigNode struct {
	*Member
	newToken bool // Keyferry has created it
	tested   []hsm.Ability
}

// rigTests are the self-tests of this process, by library and code: the code can choose a login with other rights.
var rigTests sync.Map

// rigCluster founds a cluster with a node for each rig. Keys are copied only by hand.
func rigCluster(t *testing.T, rigs ...rig) []rigNode {
	t.Helper()
	var codes []string
	members := newCluster(t, len(rigs), func(c *Config) {
		cfg, code := rigs[len(codes)](t)
		codes = append(codes, code)
		c.Modules = append(c.Modules, ModuleConfig{Name: "device", Path: cfg.Path, Env: cfg.Env, InitArgs: cfg.InitArgs})
		softHSM := c.SelfTest
		c.SelfTest = func(library string, test func() ([]hsm.Ability, error)) ([]hsm.Ability, error) {
			if known, ok := rigTests.Load([2]string{library, code}); ok {
				return known.([]hsm.Ability), nil
			}
			found, err := softHSM(library, test)
			if err == nil {
				rigTests.Store([2]string{library, code}, found)
			}
			return found, err
		}
	})

	var nodes []rigNode
	for i, m := range members {
		nodetest.CatchUp(t, members[max(i-1, 0)], m)
		nodes = append(nodes, joinRig(t, m, codes[i]))
	}
	return nodes
}

// joinRig creates the slot on a new token, or else on the one that the device has.
func joinRig(t *testing.T, m *Member, code string) rigNode {
	t.Helper()
	n := slots.NewSlot{Label: rigSlot, Module: "device", Mode: model.Manual, Code: []byte(code), Sync: model.ByHand}
	refused := m.Slots.Create(t.Context(), console, n)
	if refused != nil {
		for _, v := range m.Modules.List(t.Context(), true) {
			if v.Name == n.Module && len(v.Tokens) > 0 {
				n.Serial = v.Tokens[0].Serial
				n.Code = []byte(code)
			}
		}
		if err := m.Slots.Create(t.Context(), console, n); err != nil {
			t.Fatalf("a new token: %v; token %q: %v", refused, n.Serial, err)
		}
	}

	allowSoftware(t, m, rigSlot)
	node := rigNode{Member: m, newToken: refused == nil}
	await.Until(t, 5*time.Minute, "the self-test on "+m.Name(), func() bool { // that of NSS is slow on a busy machine
		m.Modules.Wake()
		found, _ := m.Modules.SlotTest(rigSlot)
		node.tested = found.Abilities
		return len(node.tested) > 0
	})
	return node
}

// A rigKey is the fingerprint of a key of rigSlot.
type rigKey string

// createRigKey creates a key as people do.
func createRigKey(t *testing.T, m rigNode, n issuing.NewKey) rigKey {
	t.Helper()
	created, err := m.Issuing.Create(t.Context(), console, rigSlot, n)
	if err != nil {
		t.Fatal(err)
	}
	return rigKey(created.Fingerprint)
}

// selfSign makes the key a root, and returns its certificate as PEM.
func (k rigKey) selfSign(t *testing.T, m rigNode) string {
	t.Helper()
	order := issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Example Root CA"}}
	if _, err := m.Issuing.Certify(t.Context(), console, rigSlot, string(k), order); err != nil {
		t.Fatal(err)
	}
	status, err := m.Issuing.Status(t.Context(), rigSlot, string(k))
	if err != nil || len(status.Chain) != 1 {
		t.Fatalf("%+v, %v", status, err)
	}
	return status.Chain[0].PEM
}

func (k rigKey) on(t *testing.T, m rigNode) (*hsm.Token, hsm.Key, bool) {
	t.Helper()
	token, err := m.Slots.Token(rigSlot)
	if err != nil {
		t.Fatal(err)
	}
	keys := objectsOf(t, token).Keys
	if i := slices.IndexFunc(keys, func(key hsm.Key) bool { return keyforms.Fingerprint(key) == string(k) }); i >= 0 {
		return token, keys[i], true
	}
	return token, hsm.Key{}, false
}

// works has a node's token prove that it has the key.
func (k rigKey) works(t *testing.T, m rigNode) {
	t.Helper()
	token, key, found := k.on(t, m)
	if !found {
		t.Fatalf("%s does not have the key %s", m.Name(), string(k))
	}
	if key.Class == hsm.SecretKey {
		return // its fingerprint is a check value that the token has computed with it
	}
	challenge := []byte("a challenge of thirty-two bytes!")
	proof, err := token.Prove(key, challenge)
	if err = cmp.Or(err, hsm.VerifyProof(key.Public, challenge, proof)); err != nil {
		t.Fatalf("%s on %s: %v", key.Name(), m.Name(), err)
	}
}

// copy carries a package from one node to another, and says why the key is not there afterwards.
func (k rigKey) copy(t *testing.T, from, to rigNode) error {
	t.Helper()
	if err := from.Keys.Look(t.Context(), rigSlot); err != nil {
		return err
	}

	nodetest.CatchUp(t, to.Member, from.Member)
	job, err := from.Sync.Build(t.Context(), console, rigSlot, []string{to.Name()})
	built, err := finish(t, from.Member, job, err)
	if err != nil {
		return err
	}

	s, err := from.Sync.Get(built.Result)
	if err != nil {
		return err
	}

	f, err := from.Sync.File(s)
	if err != nil {
		return err
	}
	defer f.Close()

	nodetest.CatchUp(t, from.Member, to.Member)
	staged, err := to.Sync.Stage(t.Context(), console.Actor, f)
	if err != nil {
		return err
	}

	job, err = to.Sync.Import(t.Context(), console, staged.SHA256)
	imported, err := finish(t, to.Member, job, err)
	if _, _, found := k.on(t, to); !found {
		return errors.Join(err, fmt.Errorf("the import has not brought the key: %+v", imported.Report))
	}
	k.works(t, to)
	return nil
}

// mustCopy is copy with patience: a node may still be creating the key that receives packages.
func (k rigKey) mustCopy(t *testing.T, from, to rigNode) {
	t.Helper()
	var err error
	if !await.Within(2*time.Minute, func() bool { err = k.copy(t, from, to); return err == nil }) {
		t.Fatalf("from %s to %s: %v", from.Name(), to.Name(), err)
	}
}

// restores creates a backup, destroys keys, and restores them. It reports false, and destroys nothing, if the
// backup says that it has no key of the slot.
func restores(t *testing.T, m rigNode, code string, keys ...rigKey) bool {
	t.Helper()
	if err := m.Keys.Look(t.Context(), rigSlot); err != nil {
		t.Fatal(err)
	}

	manifest, file, err := m.Backups.Download(t.Context(), console)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	if !slices.ContainsFunc(manifest.Parts, func(p backup.Part) bool { return p.Slot == rigSlot && p.Keys > 0 }) {
		i := slices.IndexFunc(manifest.LeftOut, func(l backup.LeftOut) bool { return l.Slot == rigSlot })
		if i < 0 {
			t.Fatalf("the backup neither has the keys nor says so: %+v", manifest.LeftOut)
		}
		t.Logf("not in the backup: %s", manifest.LeftOut[i].Why)
		return false
	}

	var choice restore.Choice
	for _, k := range keys {
		token, key, _ := k.on(t, m)
		if changed, err := token.DestroyKeys(t.Context(), []hsm.Key{key}); err != nil || changed[0].Err != nil {
			t.Fatal(changed, err)
		}
		choice.Keys = append(choice.Keys, string(k))
	}

	size, err := file.Seek(0, io.SeekEnd)
	if err = errors.Join(err, m.Keys.Look(t.Context(), rigSlot)); err != nil {
		t.Fatal(err)
	}

	opened, err := m.Restores.Open(t.Context(), console, file, size, []byte(code), nil, rigSlot)
	if err != nil {
		t.Fatal(err)
	}

	choice.ID = opened.ID
	if report, err := restoreKeys(t, m.Member, choice); err != nil || report.Imported != len(keys) {
		t.Fatalf("restored: %+v, %v", report, err)
	}

	for _, k := range keys {
		k.works(t, m)
	}
	return true
}
