package escrow

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/keyferry/keyferry/syncpkg"
)

// NewMaster says which master escrow key to create.
type NewMaster struct {
	Slot   string `json:"slot"`
	Label  string `json:"label"`
	Active bool   `json:"active"` // from now on new keys are wrapped for it
}

// CreateMaster creates a master escrow key on this node's token. It is synchronized and backed up like any key of its slot.
func (e *Escrow) CreateMaster(ctx context.Context, caller callers.Caller, n NewMaster) (issuing.Created, error) {
	if s, there := e.h.State().Slots[n.Slot]; there {
		if err := s.Refuses(caller.Actor, model.UseEscrow); err != nil {
			return issuing.Created{}, acts.Refusing(err)
		}
	}

	spec, err := e.masterSpec(n)
	if err != nil {
		return issuing.Created{}, err
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageEscrow, Name: "escrow.create",
		Detail:  fmt.Sprintf("master escrow key %q on node/%s", n.Label, e.h.Name()),
		Outcome: fmt.Sprintf("ID %x", spec.ID)} // random, so an approval cannot cover it
	return e.deps.Issuing.Generate(ctx, n.Slot, act, spec, func(ctx context.Context, token *hsm.Token, key hsm.Key) error {
		add := &commands.AddMaster{Key: keyforms.Fingerprint(key), Slot: n.Slot, Label: n.Label, Active: n.Active}
		h := masterKey{token: token, key: key, public: key.Public}
		if key.Type == pubkey.RSA {
			add.RSA = key.Public
		} else {
			point, err := pointOf(key)
			if err != nil {
				return err
			}
			add.Public = point
			h.public = point
		}

		if err := h.selfTest(ctx); err != nil {
			return acts.Refuse("the HSM of slot %q cannot use such a key, because it does not derive keys or unwrap with them (%v): "+
				"choose a slot on another HSM", n.Slot, err)
		}
		return e.h.Apply(ctx, add, caller)
	})
}

// masterSpec describes a master escrow key that the token can use: on P-521, or an RSA key where it has only RSA-OAEP.
func (e *Escrow) masterSpec(n NewMaster) (hsm.KeySpec, error) {
	spec := hsm.KeySpec{Type: pubkey.EC, Curve: "P-521", ID: make([]byte, 8), Label: n.Label, Usage: hsm.UseDerive, Extractable: true}
	rand.Read(spec.ID)
	s := e.h.State()
	switch schemes := coverage.Schemes(s.Slots[n.Slot].Seats[e.h.Name()].Sends); {
	case schemes == nil:
		return spec, acts.Refuse("the HSM of slot %q is being tested: try again in a minute", n.Slot)
	case slices.Contains(schemes, hsm.Scheme):
		return spec, nil
	case !slices.Contains(schemes, hsm.SchemeRSA):
		return spec, acts.Refuse("the HSM of slot %q cannot use a master escrow key, which takes ECDH or RSA-OAEP on its own: choose a slot on another HSM", n.Slot)
	}

	spec.Type = pubkey.RSA
	spec.Curve = ""
	spec.Bits = masterBits
	spec.Usage = hsm.UseUnwrap
	return spec, nil
}

// masterBits is the size of RSA master escrow keys, as of transport keys.
const masterBits = 3072

func pointOf(key hsm.Key) ([]byte, error) {
	public, err := key.PublicKey()
	if err != nil {
		return nil, err
	}
	ec, is := public.(*ecdsa.PublicKey)
	if !is {
		return nil, fmt.Errorf("a key of the type %s", key.Kind())
	}
	return ec.Bytes()
}

// hasFingerprint reports whether the transport key of a master escrow key has that fingerprint. Users compare the fingerprint, and
// keys are wrapped for the transport key.
func hasFingerprint(transport []byte, fingerprint string) bool {
	der := transport
	if rewrap.SchemeOf(transport) == hsm.Scheme {
		public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P521(), transport)
		if err != nil {
			return false
		}
		if der, err = x509.MarshalPKIXPublicKey(public); err != nil {
			return false
		}
	} else if k, err := pubkey.Parse(der); err != nil || k.Type != pubkey.RSA || k.Bits < masterBits {
		return false
	}
	return syncpkg.Key{Public: der}.Fingerprint() == fingerprint
}

// selfTest checks that the master escrow key opens a new package key that is wrapped for it.
func (h masterKey) selfTest(ctx context.Context) error {
	exp, err := h.token.ExportBy(ctx, rewrap.SchemeOf(h.public))
	if err != nil {
		return err
	}
	defer exp.Close()

	w := wrapped{ID: syncpkg.NewID()}
	p, err := w.address(h.cluster, h.public).Wrap(ctx, exp)
	if err != nil {
		return err
	}

	w.Ephemeral = p.Ephemeral
	w.PackageKey = p.PackageKey
	w.Bond = p.Bond
	opened, err := h.open(ctx, w)
	if err == nil {
		opened.Close()
	}
	return err
}

// Activate makes a master escrow key the only active one of its slot.
func (e *Escrow) Activate(ctx context.Context, caller callers.Caller, name string) error {
	fp, err := e.master(name)
	if err != nil {
		return err
	}
	return e.h.Apply(ctx, &commands.ActivateMaster{Key: fp}, caller)
}

// RemoveMaster takes a key off the list of master escrow keys. It stays on its tokens as an ordinary key.
func (e *Escrow) RemoveMaster(ctx context.Context, caller callers.Caller, name string) error {
	fp, err := e.master(name)
	if err != nil {
		return err
	}
	return e.h.Apply(ctx, &commands.RemoveMaster{Key: fp}, caller)
}

// master finds a master escrow key by its fingerprint or label.
func (e *Escrow) master(name string) (fp string, err error) {
	fp, several := named(e.h.State().Escrow.Masters, func(m model.MasterKey) string { return m.Label }, name)
	switch {
	case several:
		return "", acts.Refuse("several master escrow keys have the label %q: use the fingerprint", acts.Clipped(name))
	case fp == "":
		return "", acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no master escrow key %q", acts.Clipped(name))})
	}
	return fp, nil
}

// named finds a key by its fingerprint or label, and reports whether several have that label.
func named[K any](keys map[string]K, label func(K) string, name string) (fp string, several bool) {
	if _, is := keys[name]; is {
		return name, false
	}
	for other, k := range keys {
		if label(k) == name {
			fp, several = other, fp != ""
		}
		if several {
			break
		}
	}
	return fp, several
}

// UseSlot selects the slot whose active master escrow key is used for new keys.
func (e *Escrow) UseSlot(ctx context.Context, caller callers.Caller, slot string) error {
	return e.h.Apply(ctx, &commands.SetEscrowSlot{Slot: slot}, caller)
}
