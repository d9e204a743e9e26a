package webconf

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backedup"
	"github.com/keyferry/keyferry/internal/whocan"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/webconf/situation"
)

type keyView struct {
	Key     coverageRow
	Details coverage.KeyDetails
	Now     time.Time
	Node    string // this one
	Here    bool   // it holds the key
	Named   bool   // the key has not the same label and ID on all nodes
	Decide  []situation.Decision
	Tasks   []issuing.Task // about its certificate
	Request *issuing.PendingRequest
	Escrow  bool // it can be taken into escrow here

	BackedUp backedup.Fallback
	Sealing  string // what it waits for before it is sealed

	Access whocan.Answer
}

// Acceptable reports whether a person can accept that the key stays in its HSM.
func (v keyView) Acceptable() bool {
	return v.Key.Stuck() || len(v.Details.Copies) > 0 && v.BackedUp.Cause == backedup.Stays && !v.Key.Leaves()
}

// theKey is the slot and the fingerprint that the address names.
func (c *call) theKey() (slot, fingerprint string) { return c.Param("label"), c.Param("fingerprint") }

func (c *call) keyDetails() (coverage.KeyDetails, error) { return c.details(c.theKey()) }

func (c *call) details(slot, fingerprint string) (coverage.KeyDetails, error) {
	ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
	defer cancel()
	return c.m.Keys.Details(ctx, slot, fingerprint)
}

// keyPage tells of one key what the matrix has no room for.
func keyPage(c *call) error { return showKey(c, newForm("accept", nil)) }

func showKey(c *call, f *form) error {
	d, err := c.keyDetails()
	if err != nil {
		return err
	}
	v := newKeyView(c.look(), d)
	if v.Request, err = c.pendingRequest(); err != nil {
		return err
	}
	return c.show(page{Name: "key", Title: "Key " + situation.KeyName(d.Key), Nav: "/coverage", Form: f, Data: v})
}

func newKeyView(s *situation.Situation, d coverage.KeyDetails) keyView {
	v := keyView{Key: newCoverageRow(s, d.KeyCoverage), Details: d, Now: s.Now, Node: s.Node, Decide: s.Decisions(d.Slot, d.Key.Fingerprint), Tasks: s.TasksOf(d.Slot, d.Key.Fingerprint)}
	v.BackedUp, v.Sealing = backedup.FallbackOf(s.State, d.Slot, d.Key.Fingerprint), keysync.SealWaits(s.State, d.Slot, d.Key.Fingerprint)
	v.Access = s.WhoCan().Key(d.Slot, d.Key.Fingerprint)
	for _, copy := range d.Copies {
		v.Here = v.Here || copy.Node == s.Node
		v.Escrow = v.Escrow || copy.Node == s.Node && copy.Class == cluster.PrivateKey && s.State.Escrow.ActiveMaster() != "" && s.State.KeyKind(d.Slot, d.Key.Fingerprint) != cluster.UseEscrow
		v.Named = v.Named || copy.Label != d.Key.Label || copy.ID != d.Key.ID
	}
	return v
}

// Copy is what a node holds; zero where it has not the key.
func (v keyView) Copy(name string) coverage.KeyCopy {
	for _, copy := range v.Details.Copies {
		if copy.Node == name {
			return copy
		}
	}
	return coverage.KeyCopy{}
}
