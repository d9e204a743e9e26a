package hsm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// SchemeOwner has no package key: each key is wrapped in its maker's format, under a key that the owner has put on the devices.
// It is not among Schemes, because it needs that choice.
const SchemeOwner = "owner-wrapping-key"

// The families of devices that copy keys by SchemeOwner. The names are in packages and backups.
const (
	FamilyYubiHSM      = "yubihsm"
	FamilySmartCardHSM = "sc-hsm"
)

// FamilyOf returns the family in the name of a wrapping key.
func FamilyOf(name string) string {
	family, _, _ := strings.Cut(name, ":")
	return family
}

// DevicesOf names the devices that can have a wrapping key.
func DevicesOf(name string) string {
	if i := slices.IndexFunc(profiles, func(p Profile) bool { return p.Family != "" && p.Family == FamilyOf(name) }); i >= 0 {
		return profiles[i].Name
	}
	return "device"
}

// A FoundKey is a wrapping key on a token.
type FoundKey struct {
	Name   string // the family, a colon, and its number or check value: "yubihsm:0010"
	Label  string
	Handle uint // changes when the key is replaced, unless Name does
}

// A WrappingKey is identified by a test key: tokens share it if they can sign with that.
type WrappingKey struct {
	Name         string // as in FoundKey
	Public, Blob []byte // of the test key
}

// The operations of SchemeOwner.
const (
	OpWrappingKeys    = "wrapping-keys"     // TokenArgs -> FoundReply
	OpTestWrappingKey = "test-wrapping-key" // UnderArgs -> WrappingKey
	OpBeginUnder      = "begin-under"       // UnderArgs -> OpenedReply: an export or import
)

// Their arguments and replies.
type (
	FoundReply struct{ Keys []FoundKey }
	UnderArgs  struct {
		Serial string
		Key    WrappingKey
	}
)

// WrappingKeys lists the wrapping keys that the owner has put on the token.
func (t *Token) WrappingKeys(ctx context.Context) ([]FoundKey, error) {
	r, err := once[FoundReply](ctx, t.module, OpWrappingKeys, TokenArgs{t.Serial}, listDeadline)
	return r.Keys, err
}

// NeedsWrappingKey reports whether an error is that of a limited login, on a device that can copy keys by SchemeOwner anyway.
func (t *Token) NeedsWrappingKey(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.RV == rvFunctionRejected && t.Profile().Family != ""
}

// TestWrappingKey has the token unwrap the test key, sign with it and remove it. If k has only a name, the result has a new test key.
func (t *Token) TestWrappingKey(ctx context.Context, k WrappingKey) (WrappingKey, error) {
	return once[WrappingKey](ctx, t.module, OpTestWrappingKey, UnderArgs{t.Serial, k}, makeDeadline)
}

// ExportUnder begins an export by SchemeOwner, which needs no address. Close the result.
func (t *Token) ExportUnder(ctx context.Context, k WrappingKey) (*Export, error) {
	l, session, err := t.beginUnder(ctx, k)
	if err != nil {
		return nil, err
	}
	return &Export{lease: l, session: session}, nil
}

// ImportUnder begins an import by SchemeOwner. Finish or close the result.
func (t *Token) ImportUnder(ctx context.Context, name string) (*Import, error) {
	l, session, err := t.beginUnder(ctx, WrappingKey{Name: name})
	if err != nil {
		return nil, err
	}
	i := &Import{lease: l, session: session}
	if t.Profile().OnCard() {
		i.card = &cardImport{token: t}
	}
	return i, nil
}

func (t *Token) beginUnder(ctx context.Context, k WrappingKey) (*lease, uint64, error) {
	if t.domain != "" {
		return nil, 0, &Error{Code: Unprotected, Object: t.name(), Detail: "a slot with a key domain uses no other wrapping key"}
	}
	l, err := t.module.enterJob(ctx)
	if err != nil {
		return nil, 0, err
	}
	r, err := call[OpenedReply](ctx, l, OpBeginUnder, UnderArgs{t.Serial, k}, batchDeadline)
	if err != nil {
		l.leave()
		return nil, 0, err
	}
	return l, r.Session, nil
}

// A cardImport has the keys that were stored on a card behind the back of its module.
type cardImport struct {
	token *Token
	keys  []Incoming
}

// Finish is Close for an import that may have stored keys. The module of a card sees them only after a restart, and takes their
// certificates only then.
func (i *Import) Finish(ctx context.Context) error {
	i.Close()
	if i.card == nil || len(i.card.keys) == 0 {
		return nil
	}
	if err := i.card.token.module.Restart(ctx); err != nil {
		return err
	}
	for _, k := range i.card.keys {
		if err := i.card.token.StoreCertificates(ctx, k.Certificates); err != nil {
			return fmt.Errorf("storing the certificates of key %s: %w", k.Name(), err)
		}
	}
	return nil
}

// SignsProof reports whether a key may itself make the signature that proves a copy, as SchemeOwner requires.
func (k Key) SignsProof() bool {
	m, _, err := ProofInput(k, []byte("any"))
	return k.Class == PrivateKey && k.Usage&UseSign != 0 && err == nil && k.Allows(m)
}
