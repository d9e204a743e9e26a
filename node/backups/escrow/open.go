package escrow

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// Path is the route for requests to a node that has the master escrow key.
const Path = "/node/v1/escrow"

// A peerRequest asks a node with the master escrow key to test a copy, or to rewrap one for recovery.
type peerRequest struct {
	Master string   `json:"master"`        // fingerprint
	Try    *wrapped `json:"try,omitempty"` // a key that is not in escrow yet

	Act       string `json:"act,omitempty"`       // the approved act, which names the key and its destination
	Package   string `json:"package,omitempty"`   // id of the package that it comes in
	Transport []byte `json:"transport,omitempty"` // key of the token that it is for, or of its relay, in the scheme of the master escrow key
}

// A peerResponse holds the package key for that token, or an error.
type peerResponse struct {
	Ephemeral  []byte `json:"ephemeral,omitempty"`
	PackageKey []byte `json:"package_key,omitempty"`
	Error      string `json:"error,omitempty"`
}

// openers returns the nodes that can open keys in escrow now, this one first.
func (e *Escrow) openers(s *state.State, master string) (open []string) {
	slot := s.Escrow.Masters[master].Slot
	for _, node := range Holders(s, slot, master) {
		switch {
		case s.Slots[slot].Seats[node].State != model.Active:
		case node == e.h.Name():
			open = slices.Insert(open, 0, node)
		case e.deps.Peers.Answers(node):
			open = append(open, node)
		}
	}
	return open
}

// opener returns the first of the openers, or why there is none.
func (e *Escrow) opener(s *state.State, master string) (string, error) {
	if open := e.openers(s, master); len(open) > 0 {
		return open[0], nil
	}
	return "", unavailableError(s, master)
}

func unavailableError(s *state.State, master string) error {
	m := s.Escrow.Masters[master]
	nodes := Holders(s, m.Slot, master)
	if len(nodes) == 0 {
		return acts.Refuse("no node has the master escrow key %q any more: restore it from a backup", m.Label)
	}
	return acts.Refuse("the master escrow key %q cannot be used now: slot %q must be active on %s", m.Label, m.Slot, strings.Join(nodes, " or "))
}

// send sends a request to the nodes with the master escrow key until one succeeds: their HSMs may differ.
func (e *Escrow) send(ctx context.Context, q peerRequest) (a peerResponse, err error) {
	s := e.h.State()
	err = unavailableError(s, q.Master)
	for _, node := range e.openers(s, q.Master) {
		if a, err = e.sendTo(ctx, node, q); err == nil {
			break
		}
	}
	return a, err
}

func (e *Escrow) sendTo(ctx context.Context, node string, q peerRequest) (a peerResponse, err error) {
	if node == e.h.Name() {
		return e.handle(ctx, node, q)
	}
	if err := e.deps.Peers.Post(ctx, node, Path, q, &a); err != nil {
		return a, err
	}
	if a.Error != "" {
		return a, acts.Refuse("node %s: %s", node, acts.Line(a.Error))
	}
	return a, nil
}

// try tests a copy in an HSM that has the master escrow key.
func (e *Escrow) try(ctx context.Context, master string, w wrapped) error {
	_, err := e.send(ctx, peerRequest{Master: master, Try: &w})
	return err
}

// Serve answers other nodes.
func (e *Escrow) Serve(w http.ResponseWriter, r *http.Request) {
	var q peerRequest
	if !acts.ReadQuestion(w, r, &q) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), time.Minute)
	defer cancel()
	a, err := e.handle(ctx, link.PeerOf(r), q)
	if err != nil {
		a = peerResponse{Error: err.Error()}
	}
	acts.Respond(w, http.StatusOK, a)
}

// handle opens a key in this node's HSM. A key in escrow is rewrapped only for the node whose recovery was approved.
func (e *Escrow) handle(ctx context.Context, to string, q peerRequest) (a peerResponse, err error) {
	if q.Try != nil {
		h, err := e.findMasterKey(ctx, e.h.State(), q.Master)
		if err != nil {
			return a, err
		}
		return a, h.test(ctx, *q.Try)
	}

	s, act := e.awaitAct(ctx, q.Act)
	kept, there := s.Escrow.Keys[act.Recovers]
	slot, ofSlot := strings.CutPrefix(act.Object, "slot/")
	if !there || act.Node != to || !ofSlot {
		return a, errors.New("nobody has approved that this node recovers a key")
	}

	h, err := e.findMasterKey(ctx, s, kept.Master)
	if err != nil {
		return a, err
	}

	// A copy that no second node has verified is proved now. Otherwise a copy of one key could be listed, approved and recovered as another.
	if !kept.Confirmed() {
		if _, err := h.prove(ctx, act.Recovers, kept); err != nil {
			return a, acts.Refuse("the copy of the key %q cannot be recovered: %v", acts.Clipped(kept.Label), err)
		}
	}

	w, err := read(kept)
	if err != nil {
		return a, err
	}

	exp, err := h.open(ctx, w)
	if err != nil {
		return a, err
	}
	defer exp.Close()

	header := syncpkg.Header{ID: q.Package, Cluster: s.Cluster.ID, Source: to, Slot: slot}
	p, err := rewrap.Address{Header: header, Receiver: to, Transport: q.Transport}.Wrap(ctx, exp)
	return peerResponse{Ephemeral: p.Ephemeral, PackageKey: p.PackageKey}, err
}

// awaitAct waits briefly for an act that another node has just begun.
func (e *Escrow) awaitAct(ctx context.Context, id string) (*state.State, model.Act) {
	s := acts.AwaitState(ctx, e.h.Cluster, 3*time.Second, func(s *state.State) bool {
		_, there := s.Acts[id]
		return there
	})
	return s, s.Acts[id]
}

// A masterKey is a master escrow key on this node's token.
type masterKey struct {
	token   *hsm.Token
	key     hsm.Key
	public  []byte
	cluster string // its id
}

func (e *Escrow) findMasterKey(ctx context.Context, s *state.State, master string) (masterKey, error) {
	m, there := s.Escrow.Masters[master]
	if !there {
		return masterKey{}, errors.New("there is no such master escrow key")
	}

	token, err := e.deps.Slots.Token(m.Slot)
	if err != nil {
		return masterKey{}, err
	}

	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return masterKey{}, err
	}

	for _, k := range objects.Keys {
		if keyforms.Fingerprint(k) == master {
			return masterKey{token, k, m.Transport(), s.Cluster.ID}, nil
		}
	}
	return masterKey{}, acts.Refuse("the master escrow key %q is not on the token of %s any more", m.Label, e.h.Name())
}

// open opens the package key of a key in escrow.
func (h masterKey) open(ctx context.Context, w wrapped) (*hsm.Export, error) {
	at := w.address(h.cluster, h.public)
	exp, err := h.token.Rewrap(ctx, at.Envelope(rewrap.Bundle{Ephemeral: w.Ephemeral, PackageKey: w.PackageKey}, h.key.Ref))
	if err != nil {
		return nil, err
	}

	bond, err := at.Bond(ctx, exp)
	if err == nil && !bytes.Equal(bond, w.Bond) {
		err = &hsm.Error{Code: hsm.BadWrapped, Object: "package key", Detail: "it was wrapped for another place"}
	}
	if err != nil {
		exp.Close()
		return nil, err
	}
	return exp, nil
}

// errUntested says nothing about a copy: another HSM may be able to test it.
var errUntested = errors.New("the HSM with the master escrow key cannot test this key")

// test unwraps a key as a session object, and tests it with a challenge that no other node chooses.
func (h masterKey) test(ctx context.Context, w wrapped) error {
	in, err := keyforms.Incoming(w.Key)
	if err != nil {
		return err
	}

	exp, err := h.open(ctx, w)
	if err != nil {
		return err
	}
	defer exp.Close()

	challenge := make([]byte, 32)
	rand.Read(challenge)
	tried, err := exp.Try(ctx, challenge, []hsm.Incoming{in})
	if err != nil {
		return err
	}
	if e := tried[0].Err; e != nil && e.Code == hsm.Unsupported {
		return acts.Refuse("%w: %w", errUntested, e)
	}
	if r := keysync.Judge(w.Key, challenge, tried[0]); r.Result != syncpkg.Imported {
		return errors.New("the copy for escrow failed its test: " + r.Error)
	}
	return nil
}
