// Package custody implements codes that m of n custodians share: it splits them, and collects the shares to open slots.
// It also forwards codes and shares that users enter for other nodes.
package custody

import (
	"context"
	"crypto/hpke"
	"fmt"
	"io"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
)

// Custody manages the custodians and shared codes on one node.
type Custody struct {
	Cards *Cards

	h           *acts.Host
	deps        Deps
	handovers   *handovers
	comparisons comparisons
	keyring
	shareCollector
	requests
}

// Deps holds the dependencies of Custody besides the Host.
type Deps struct {
	Slots  Slots
	Peers  Peers
	People People

	ClusterName func() string
	Sealing     func() (hpke.PrivateKey, error)               // decrypts handovers for this node
	SealingOf   func(node string) (hpke.PublicKey, error)     // encrypts handovers for another one
	Probe       func(ctx context.Context, node string) bool   // asks another node, and reports whether it answers
	Recheck     func(context.Context, func(acts.Health) bool) // asks the selected nodes for their health again; may be nil
}

// Slots are the slots of this node.
type Slots interface {
	One(slot string) (slots.View, error)
	ActivateSince(ctx context.Context, caller callers.Caller, slot string, code []byte, entered time.Time) error
	IsOpenWith(slot string, code []byte) (bool, error)

	AwaitShares() []acts.ShareNeed
	OpenShared(ctx context.Context, caller callers.Caller, slot string, custodians int, codes []slots.SharedCode, entered time.Time) error
	SwitchShared(ctx context.Context, caller callers.Caller, slot string, p model.Split, codes []slots.SharedCode) error
	MayLeaveShared(slot, mode string, code []byte) (generation int, err error)
	LeaveShared(ctx context.Context, caller callers.Caller, slot string, custodians int, now slots.SharedCode, mode string, code []byte) error
}

// Peers are the other nodes.
type Peers interface {
	AnswersNow(ctx context.Context, node string) bool
	Get(ctx context.Context, node, path string, read func(io.Reader) error) error
	Post(ctx context.Context, node, path string, question, answer any) error
}

// People seals secrets under a user's passphrase, and throttles guesses.
type People interface {
	Guess(ctx context.Context, name string, try func() (wrong bool, err error)) error
	SealUnder(ctx context.Context, passphrase, secret, name []byte) (string, error)
	OpenSealed(ctx context.Context, sealed string, passphrase, name []byte) ([]byte, error)
}

func New(h *acts.Host, deps Deps) *Custody {
	c := &Custody{h: h, deps: deps, handovers: &handovers{h: h, peers: deps.Peers, sealing: deps.Sealing, sealingOf: deps.SealingOf},
		keyring: keyring{h, deps.People}, shareCollector: newShareCollector(), requests: newRequests(h)}
	c.Cards = &Cards{c: c}
	c.comparisons.wrong = map[string]int{}
	c.expired = func(k needKey) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		h.Acts.Note(ctx, h.Self().Actor, model.NoteShareExpired, "slot/"+k.slot, model.Failed,
			fmt.Sprintf("too few custodians took part within %s to %s on node %s", shareLife, describePurpose(k.purpose), h.Name()))
	}
	return c
}
