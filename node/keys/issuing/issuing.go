// Package issuing creates keys in the slots of a node and gets them certified.
package issuing

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/importkeys"
)

// Issuing creates keys on this node's tokens, and certificates for them.
type Issuing struct {
	h     *acts.Host
	slots Slots

	Escrow Escrow // stores keys in escrow on request

	ImportKeys *importkeys.Keeper // opens the files of other systems

	Changed func(slot, what string) // called after a key or certificate was put on a token

	CheckRollback func(context.Context) error // called before a revocation list is signed; may be nil

	Tested func(slot string) []hsm.Ability // returns the last self-test of a slot's token; may be nil

	mu sync.Mutex // serializes creation and certification, so that two users cannot take one name

	cacheMu sync.Mutex
	seed    maphash.Seed
	bySlot  map[string]slotCertificates // by slot
}

// Slots gives access to the slots of the node.
type Slots interface {
	Token(slot string) (*hsm.Token, error)       // fails if the slot is not open
	Look(ctx context.Context, slot string) error // returns once the cluster knows what is on the token
	Intend(fingerprint, kind string)             // sets the purpose of a key without a certificate; Look reports it
}

// Escrow keeps wrapped copies of keys in case their tokens lose them.
type Escrow interface {
	Prepare(slot string, act *acts.Act) error // names the master escrow key in the act, or refuses where no key of the slot can be kept
	Keep(ctx context.Context, act acts.Act, slot string, token *hsm.Token, key hsm.Key, kind string) error
}

func New(h *acts.Host, slots Slots) *Issuing {
	return &Issuing{Changed: func(string, string) {}, h: h, slots: slots, seed: maphash.MakeSeed(), bySlot: map[string]slotCertificates{}}
}

// invalid returns a refusal of invalid input.
func invalid(format string, args ...any) error {
	return acts.Refusing(&model.Error{Code: model.Invalid, Message: fmt.Sprintf(format, args...)})
}

func notFound(format string, args ...any) error {
	return acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf(format, args...)})
}

// change is do for an act that changes what applications find on the token.
func (i *Issuing) change(ctx context.Context, slot, what string, act acts.Act, f func(context.Context) error) error {
	return i.do(ctx, slot, act, func(ctx context.Context) error {
		err := f(ctx)
		if err == nil {
			i.Changed(slot, what)
		}
		return err
	})
}

// do runs f as an act on a slot. f ignores the cancellation of ctx: otherwise a key could exist and be recorded as failed.
func (i *Issuing) do(ctx context.Context, slot string, act acts.Act, f func(context.Context) error) error {
	act.Permission = cmp.Or(act.Permission, model.MayManageKeys)
	act.Object = "slot/" + slot

	report := sync.OnceFunc(func() {
		if err := i.slots.Look(context.WithoutCancel(ctx), slot); err != nil { // the next listing reports it
			i.h.Log.Warn("the keys of a slot cannot be listed", "slot", slot, "error", err)
			i.h.Acts.ReportFailed(slot)
		}
	})

	err := i.h.Acts.Do(ctx, act, func() error {
		err := f(context.WithoutCancel(ctx))
		// Other nodes must know the names before the claims end. An HSM can create a key, and still answer with an error or not at all.
		if len(act.Claims)+len(act.Reserves) > 0 {
			report()
		}
		return err
	})
	if err == nil {
		report()
	}
	return err
}

// maxCommonName is the maximum length of a common name, in characters (RFC 5280, appendix A.1).
const maxCommonName = 64
