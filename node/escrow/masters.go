package escrow

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// NewMaster says which master escrow key to create.
type NewMaster struct {
	Slot   string `json:"slot"`
	Label  string `json:"label"`
	Active bool   `json:"active"` // from now on new keys are wrapped for it
}

// CreateMaster creates a master escrow key on this node's token. It is synchronized and backed up like any key of its slot.
func (e *Escrow) CreateMaster(ctx context.Context, actor cluster.Actor, n NewMaster) (issuing.Created, error) {
	id := make([]byte, 8)
	rand.Read(id)
	spec := hsm.KeySpec{Type: "EC", Curve: "P-521", ID: id, Label: n.Label, Usage: hsm.UseDerive, Extractable: true}
	if s, there := e.h.State().Slots[n.Slot]; there {
		if err := s.Refuses(actor, cluster.UseEscrow); err != nil {
			return issuing.Created{}, acts.Refusing(err)
		}
	}
	act := acts.Act{Actor: actor, Permission: cluster.MayManageEscrow, Name: "escrow.create", Detail: fmt.Sprintf("master escrow key %q on node/%s", n.Label, e.h.Name()),
		Outcome: fmt.Sprintf("ID %x", id)} // random, so an approval cannot cover it
	return e.around.Issuing.Generate(ctx, n.Slot, act, spec, func(ctx context.Context, token *hsm.Token, key hsm.Key) error {
		point, err := pointOf(key)
		if err != nil {
			return err
		}
		if err := tryMaster(ctx, token, key, point); err != nil {
			return acts.Refuse("the HSM of slot %q cannot use such a key, because it does not derive keys or unwrap with them (%v): choose a slot on another HSM", n.Slot, err)
		}
		_, err = e.h.Cluster.Apply(ctx, &cluster.AddMaster{Key: keyforms.Fingerprint(key), Slot: n.Slot, Label: n.Label, Public: point, Active: n.Active}, actor)
		return err
	})
}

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

// hasFingerprint reports whether a point is the public key with that fingerprint. People compare the fingerprint, and keys are wrapped
// for the point.
func hasFingerprint(point []byte, fingerprint string) bool {
	public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P521(), point)
	if err != nil {
		return false
	}
	der, err := x509.MarshalPKIXPublicKey(public)
	return err == nil && syncpkg.Key{Public: der}.Fingerprint() == fingerprint
}

// tryMaster has a new master escrow key open what is wrapped for it.
func tryMaster(ctx context.Context, token *hsm.Token, key hsm.Key, point []byte) error {
	exp, err := token.Export(ctx)
	if err != nil {
		return err
	}
	defer exp.Close()
	bound := syncpkg.Header{ID: syncpkg.NewID()}.Context(receiver, point, exp.Ephemeral)
	wrapped, err := exp.Address(ctx, hsm.Receiver{Transport: point, Context: bound[:]})
	if err != nil {
		return err
	}
	opened, err := token.Rewrap(ctx, hsm.Envelope{Transport: key.Ref, Ephemeral: exp.Ephemeral, Context: bound[:], PackageKey: wrapped})
	if err == nil {
		opened.Close()
	}
	return err
}

// Activate has new keys wrapped for a master escrow key, and for no other one of its slot.
func (e *Escrow) Activate(ctx context.Context, actor cluster.Actor, name string) error {
	fp, err := e.master(name)
	if err != nil {
		return err
	}
	_, err = e.h.Cluster.Apply(ctx, &cluster.ActivateMaster{Key: fp}, actor)
	return err
}

// RemoveMaster takes a key off the list of master escrow keys. It stays on its tokens as an ordinary key.
func (e *Escrow) RemoveMaster(ctx context.Context, actor cluster.Actor, name string) error {
	fp, err := e.master(name)
	if err != nil {
		return err
	}
	_, err = e.h.Cluster.Apply(ctx, &cluster.RemoveMaster{Key: fp}, actor)
	return err
}

// master finds a master escrow key by its fingerprint or label.
func (e *Escrow) master(name string) (fp string, err error) {
	fp, several := named(e.h.State().Escrow.Masters, func(m cluster.MasterKey) string { return m.Label }, name)
	switch {
	case several:
		return "", acts.Refuse("several master escrow keys have the label %q: use the fingerprint", acts.Clipped(name))
	case fp == "":
		return "", acts.Refusing(&cluster.Error{Code: cluster.NotFound, Message: fmt.Sprintf("there is no master escrow key %q", acts.Clipped(name))})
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

// UseSlot says whose active master escrow key new keys are wrapped for.
func (e *Escrow) UseSlot(ctx context.Context, actor cluster.Actor, slot string) error {
	_, err := e.h.Cluster.Apply(ctx, &cluster.SetEscrowSlot{Slot: slot}, actor)
	return err
}
