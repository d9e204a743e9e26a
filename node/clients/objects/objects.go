// This file has the type Objects, which registers the handlers and keeps the last listing of each token.

package objects

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// Dependencies holds this package's dependencies on the rest of the node.
type Dependencies struct {
	Slots   Slots
	Keys    *inventory.Keys
	Clients *signing.Signing
	History *issuing.Issuing // keeps the certificates that clients remove

	Answers func(node string) bool     // reports whether another node is online
	CatchUp func(context.Context) bool // waits until this node has applied everything that the leader has committed
	Changed func(slot, what string)    // is called when the objects that applications on this node see have changed
}

// Slots are the slots of this node.
type Slots interface {
	Token(slot string) (*hsm.Token, error) // fails if the slot is not open
}

// Objects answers the clients of one node.
type Objects struct {
	CopyLimit time.Duration // how long a change waits for other nodes

	h    *acts.Host
	deps Dependencies

	requests         requests
	temporaries      temporaryKeys
	createdWithoutID recentKeys // keys that a client has created without an ID
	destroyRequested recentKeys // keys that a client has tried to destroy
	failures         sync.Map   // see Failures

	refusing sync.Mutex   // held to replace refused
	refused  atomic.Value // refusedOrders

	mu     sync.Mutex
	tokens map[string]*tokenListing // by slot
}

// New returns the handlers of a node. The caller must pass listings to Observe, and run Follow and Sweep.
func New(h *acts.Host, deps Dependencies) *Objects {
	return &Objects{CopyLimit: copyTimeout, h: h, deps: deps, temporaries: newTemporaries(h.Name()), tokens: map[string]*tokenListing{}}
}

// Handle registers the operations on objects.
func (o *Objects) Handle(m *p11client.Mux) {
	p11client.OpList.Handle(m, o.list)
	p11client.OpGenerate.Handle(m, o.generate)
	p11client.OpKeep.Handle(m, o.keep)
	p11client.OpStore.Handle(m, o.store)
	p11client.OpRename.Handle(m, o.rename)
	p11client.OpSetAttributes.Handle(m, o.setAttributes)
	p11client.OpFreeze.Handle(m, o.freeze)
	p11client.OpDestroy.Handle(m, o.destroy)
}

// tokenListing is the last listing of a token.
type tokenListing struct {
	serial  string
	objects hsm.Objects
	index   func() *objectIndex // indexes it at the first call

	mu    sync.Mutex
	cache map[string]cachedListing // by client
}

// cachedListing is a listing with the view that it was computed from.
type cachedListing struct {
	p11client.Listing
	from *clientView
}

func (o *Objects) indexOf(slot string, objects hsm.Objects) *objectIndex {
	return buildIndex(o.deps.Keys.LastCertificateIndex(slot), objects)
}

// Observe receives a token's objects whenever they have changed, before they are reported to the cluster.
func (o *Objects) Observe(slot string, objects hsm.Objects) {
	token, err := o.deps.Slots.Token(slot)
	o.mu.Lock()
	defer o.mu.Unlock()
	l := &tokenListing{objects: objects, index: sync.OnceValue(func() *objectIndex { return o.indexOf(slot, objects) }), cache: map[string]cachedListing{}}
	if err == nil {
		l.serial = token.Serial
	} else if before := o.tokens[slot]; before != nil { // closed a moment ago
		l.serial = before.serial
	}
	o.tokens[slot] = l
	o.temporaries.observe(slot, objects)
}

// openToken returns the token of a slot with its last listing.
func (o *Objects) openToken(slot string) (*hsm.Token, *tokenListing, error) {
	token, err := o.deps.Slots.Token(slot)
	if err != nil {
		return nil, nil, signing.SlotClosed(err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	l := o.tokens[slot]
	if l == nil || l.serial != token.Serial {
		return nil, nil, busy("%s has not listed the keys of slot %q yet", o.h.Name(), slot)
	}
	return token, l, nil
}

// toClientError converts the error of a step that has changed nothing.
func toClientError(err error) *p11client.Error {
	if e, ok := errors.AsType[*p11client.Error](err); ok {
		return e
	}

	code := p11client.Unavailable
	switch {
	case errors.Is(err, model.NeedsApproval), errors.Is(err, model.Denied), errors.Is(err, model.Conflict):
		code = p11client.UseDenied
	case errors.Is(err, model.Invalid), errors.Is(err, hsm.BadInput):
		code = p11client.Invalid
	case errors.Is(err, model.Upgrade), errors.Is(err, hsm.Unsupported):
		code = p11client.Unsupported
	case errors.Is(err, model.Changed), errors.Is(err, hsm.Stale), errors.Is(err, hsm.NoKey):
		return busy("%s", err)
	case errors.Is(err, hsm.NotLoggedIn):
		code = p11client.SlotClosed
	}

	refusal := p11client.Errorf(code, "%s", err)
	e, fromHSM := errors.AsType[*hsm.Error](err)
	refusal.NoCurve = fromHSM && e.Code == hsm.Unsupported && slices.Contains(refusedCurve, e.RV)
	return refusal
}

func busy(format string, args ...any) *p11client.Error {
	e := p11client.Errorf(p11client.Busy, format, args...)
	e.Retry = busyRetryAfter
	return e
}
