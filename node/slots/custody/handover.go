package custody

import (
	"context"
	"crypto/hpke"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/replay"
)

// A handover carries a code, or shares, from the node where a user entered them to the node that needs them. Besides
// mutual TLS, it is encrypted for the receiver's sealing key, half of which is in its HSM, so a stolen TLS key cannot read it.
type handover struct {
	Kind    string        `json:"kind"` // handCode, handCompare or handShares
	Cluster string        `json:"cluster"`
	From    string        `json:"from"`
	To      string        `json:"to"`
	Slot    string        `json:"slot,omitempty"` // of a code
	Age     time.Duration `json:"age,omitempty"`  // of a code: how long ago it was entered; clocks may differ
	Actor   model.Actor   `json:"actor"`
	replay.Stamp
	Sealed []byte `json:"sealed,omitempty"`
}

const (
	handCode    = "code"
	handCompare = "compare"
	handShares  = "shares"

	// handoverLife is the lifetime of a handover: an activation ends within that or is given up.
	handoverLife = replay.Lifetime
	// maxHandover bounds one: shares of two splits for each of 1,000 slots.
	maxHandover = 1 << 20
)

// info returns the data that a handover's encryption is bound to: all fields but the secret.
func (h handover) info() ([]byte, error) {
	h.Sealed = nil
	b, err := json.Marshal(h)
	return append([]byte("keyferry handover v1\n"), b...), err
}

// send sends a secret to another node on behalf of a user, and decodes the response into answer.
func (t *handovers) send(ctx context.Context, path string, h handover, secret []byte, answer any) error {
	h, err := t.seal(h, secret)
	if err != nil {
		return err
	}
	return t.peers.Post(ctx, h.To, path, h, answer)
}

// seal completes a handover, and encrypts the secret for its receiver.
func (t *handovers) seal(h handover, secret []byte) (handover, error) {
	key, err := t.sealingOf(h.To)
	if err != nil {
		return h, err
	}
	if h.Actor.Kind == model.ByConsole { // root of this node is not root of the other
		h.Actor.Name = consoleOf(h.Actor.Name, t.h.Name())
	}

	h.Cluster = t.h.State().Cluster.ID
	h.From = t.h.Name()
	h.Stamp = replay.NewStamp()
	info, err := h.info()
	if err != nil {
		return h, err
	}
	h.Sealed, err = hpke.Seal(key, hpke.HKDFSHA512(), hpke.AES256GCM(), info, secret)
	return h, err
}

// consoleOf names a user at another node's console.
func consoleOf(user, node string) string {
	const maxName = 64
	name := user + "@" + node
	return name[:min(len(name), maxName)]
}

// handovers exchanges secrets with other nodes, and rejects replays.
type handovers struct {
	h         *acts.Host
	peers     Peers
	sealing   func() (hpke.PrivateKey, error)
	sealingOf func(node string) (hpke.PublicKey, error)
	seen      replay.Seen
}

// read verifies and decrypts a handover. from is the sender, as its certificate names it.
func (t *handovers) read(from, kind string, body io.Reader) (h handover, secret []byte, err error) {
	d := json.NewDecoder(io.LimitReader(body, maxHandover))
	d.DisallowUnknownFields()
	if err := d.Decode(&h); err != nil {
		return h, nil, acts.Refuse("the handover cannot be read")
	}
	if err := h.check(t.h.State().Cluster.ID, from, t.h.Name(), kind, time.Now()); err != nil {
		return h, nil, err
	}

	key, err := t.sealing()
	if err != nil { // the token with it is closed: nothing was done
		return h, nil, acts.Refusing(err)
	}

	info, err := h.info()
	if err != nil {
		return h, nil, err
	}
	if secret, err = hpke.Open(key, hpke.HKDFSHA512(), hpke.AES256GCM(), info, h.Sealed); err != nil {
		return h, nil, acts.Refuse("the codes from node %s cannot be decrypted: they are for another key, or were changed on the way", from)
	}
	if err := t.seen.Add(from, h.Stamp, time.Now()); err != nil {
		clear(secret)
		return h, nil, err
	}
	return h, secret, nil
}

// check validates a handover before anything is decrypted.
func (h handover) check(clusterID, from, to, kind string, now time.Time) error {
	switch {
	case h.Kind != kind, h.Cluster != clusterID, h.To != to, from == "", h.From != from:
		return acts.Refuse("the handover is for another node, cluster or purpose")
	case len(h.Sealed) == 0, len(h.Slot) > 64, h.Age < 0, h.Age > handoverLife:
		return acts.Refuse("the handover is not well-formed")
	case kind != handCompare && h.Actor.Kind != model.ByAccount && h.Actor.Kind != model.ByConsole: // a running act authorizes a comparison
		return acts.Refuse("only people can send codes")
	}
	return h.Check(now)
}

// A peerAnswer is a node's response to a handover.
type peerAnswer struct {
	Error    string         `json:"error,omitempty"`
	Refused  bool           `json:"refused,omitempty"` // nothing was done
	Untried  bool           `json:"untried,omitempty"` // no token has checked the code
	Active   bool           `json:"active,omitempty"`  // the slot was already active
	Openings []acts.Opening `json:"openings,omitempty"`
}

func answerOf(err error) peerAnswer {
	if err == nil {
		return peerAnswer{}
	}
	return peerAnswer{Error: err.Error(), Refused: acts.IsRefusal(err) || errors.Is(err, model.Denied), Untried: leftUntried(err)}
}

func (a peerAnswer) err() error {
	switch {
	case a.Error == "":
		return nil
	case a.Refused:
		return acts.Refusing(errors.New(acts.Line(a.Error)))
	}
	return errs.Mark(errs.ErrUnavailable, "%s", acts.Line(a.Error))
}
