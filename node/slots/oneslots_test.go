package slots

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hpke"
	"crypto/rand"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

// A machine is a node with an HSM that has slots, and nothing else.
type machine struct {
	*Slots
	t    testing.TB
	cfg  hsm.Config
	deps Deps
	stop func() // ends what runs in the background
}

func newMachine(t testing.TB) *machine {
	t.Helper()
	m := &machine{t: t, cfg: hsmtest.SoftHSM(t, t.TempDir())}
	var running atomic.Pointer[Slots]
	m.cfg.Changed = func(e hsm.Event) {
		if s := running.Load(); s != nil {
			s.ModuleChanged(m.cfg.Name, e)
		}
	}

	h := nodetest.Host(t)
	mod := hsmtest.Start(t, m.cfg)
	key, err := nodekey.Open(t.TempDir(), nodekey.SealConfig{})
	if err != nil {
		t.Fatal(err)
	}

	m.deps = Deps{Module: func(string) (*hsm.Module, error) { return mod, nil }, Sealer: key, Identity: newSigner(t), Changed: func() {},
		Wrapping: func(context.Context, string, string) model.Wrapping { return model.Wrapping{} }, CodeChanged: func(context.Context, string) {}}
	m.Slots = New(h, m.deps)
	running.Store(m.Slots)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { m.Follow(ctx); close(done) }()
	m.stop = func() { cancel(); <-done }
	t.Cleanup(m.stop)
	return m
}

// stored is the code that the node has stored for a slot.
func (m *machine) stored(label string) []byte {
	m.t.Helper()
	rec, err := m.record(label)
	if err != nil {
		m.t.Fatal(err)
	}
	code, err := m.unsealCode(&rec, rec.Code)
	if err != nil {
		m.t.Fatal(err)
	}
	return code
}

// opened waits until a slot is open, and returns it.
func (m *machine) opened(label string) View {
	m.t.Helper()
	nodetest.Eventually(m.t, label+" is open", func() bool {
		v, err := m.One(label)
		return err == nil && v.State == model.Active
	})
	v, err := m.One(label)
	if err != nil {
		m.t.Fatal(err)
	}
	return v
}

// create creates slots that do not exist yet.
func (m *machine) create(mode string, labels ...string) {
	m.t.Helper()
	for _, label := range labels {
		if err := m.Create(m.t.Context(), nodetest.Console, NewSlot{Label: label, Mode: mode, Code: []byte(hsmtest.Code)}); err != nil {
			m.t.Fatal(err)
		}
	}
}

// signer is who the node is.
type signer struct {
	key  *ecdsa.PrivateKey
	seal hpke.PrivateKey
}

func newSigner(t testing.TB) signer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	seal, err := hpke.MLKEM1024P384().GenerateKey()
	if err != nil {
		t.Fatal(err)
	}
	return signer{key, seal}
}

func (signer) Open() bool                          { return true }
func (s signer) Signer() (crypto.Signer, error)    { return s.key, nil }
func (s signer) Sealing() (hpke.PrivateKey, error) { return s.seal, nil }
func (signer) IsOn(module, serial string) bool     { return false }
