package main

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/tools/hsmcard"
)

// The slots that the files have since withSpareCodes.
const (
	releasedCard    = "card"    // on a SmartCard-HSM, with its owner's wrapping key
	releasedRemoved = "retired" // node1 has removed it
	releasedSealing = "sealing" // its key was made non-extractable
)

// newCard returns an empty card with the DKEK of the released one, and a function that adds its module to a configuration.
func newCard(t *testing.T) (*hsmcard.Device, func(*config.File)) {
	card := hsmcard.New(t, "fixture")
	return card, func(c *config.File) {
		c.Modules = append(c.Modules, config.Module{Name: card.Config.Name, Path: card.Config.Path, Env: card.Config.Env})
	}
}

func (n *releasedNode) checkWrappingKey() {
	v := answerOf[slots.WrappingView](n.loneNode, "slots", "wrapping-key", releasedCard)
	if v.Name != n.WrappingKey || v.Holders != "Ann and Bob" {
		n.t.Errorf("the wrapping key is %+v, want %s", v, n.WrappingKey)
	}
}

func (n *releasedNode) checkRemovedSlot() {
	removed := answerOf[struct{ Removed []slots.Removed }](n.loneNode, "slots").Removed
	if !slices.ContainsFunc(removed, func(r slots.Removed) bool { return r.Slot == releasedRemoved && r.Keys == 1 }) {
		n.t.Errorf("the cluster does not remember the removed slot with its key: %+v", removed)
	}
}

// checkSealing requires that the slot still makes its keys non-extractable.
func (n *releasedNode) checkSealing() {
	if got := n.field("seal", "slots", "sync", releasedSealing); got != "true" {
		n.t.Errorf("the slot has seal = %q", got)
	}
}

// checkStoredTokens requires the sealed key, and takes the removed token back with the code that the node has kept.
func (n *releasedNode) checkStoredTokens() {
	n.wait("the sealed key is listed as not extractable", func() bool {
		return n.field("0.key.label", "keys", "list", "--slot", releasedSealing) == "sealed" &&
			n.field("0.stays", "keys", "list", "--slot", releasedSealing) == "true"
	})

	n.must("", "slots", "create", releasedRemoved)
	n.wait("the removed token is back with its key", func() bool {
		return n.field("0.key.label", "keys", "list", "--slot", releasedRemoved) == "forgotten"
	})
}

// checkSpareCode replaces the recovery code, and relocks the domain without the previous one.
func (n *releasedNode) checkSpareCode() {
	code := n.recoveryCodeAfter(n.Recovery+"\n", "--replace")
	n.wait("the new code does not open the domain", func() bool { return n.field("opens", "domains", "show", releasedDomain) == "false" })

	n.must(code+n.Spare+"\n", "domains", "relock", releasedDomain, "--spare")
	n.wait("the new code opens the domain", func() bool { return n.field("opens", "domains", "show", releasedDomain) == "true" })
}
