package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/entries"
)

// unavailable says why a node cannot show any key of the slot now. The presence is empty if it can.
func (c *comparison) unavailable(node string, has bool) (Presence, string) {
	seat, ok := c.slot.Seats[node]
	was := "it did not have the key when it was last seen"
	if has {
		was = "it had the key when it was last seen"
	}

	switch {
	case !ok:
		return SlotDown, c.noSlot(node, false)
	case !c.answers[node].Answers:
		return Unknown, fmt.Sprintf("%s is offline; %s", node, was)
	case seat.State != model.Active:
		return SlotDown, fmt.Sprintf("the slot is closed on %s: %s; %s", node, cmp.Or(seat.Reason, string(seat.State)), was)
	case c.held[node].Reported.IsZero():
		return Unknown, fmt.Sprintf("%s has not listed its keys yet", node)
	}

	return "", ""
}

// noSlot says what it means for a key that a node does not have the slot.
func (c *comparison) noSlot(node string, stays bool) string {
	if stays {
		return fmt.Sprintf("%s does not have slot %q, and Keyferry cannot copy the key to a new token. "+
			"If the node has a clone of the key's token, create the slot there with that clone", node, c.slot.Label)
	}
	return fmt.Sprintf("%s does not have slot %q: create it there first", node, c.slot.Label)
}

// settled reports whether the key stays in its HSM, because it must or because a user has accepted that.
func (k *KeyCoverage) settled() bool { return k.Stays || k.Accepted != nil }

// presence returns whether a node has a key and, if not, the reason and the remedy.
func (c *comparison) presence(k *KeyCoverage, node string) (Presence, string) {
	has := c.held[node].List().Has(k.Key.Fingerprint)
	_, seated := c.slot.Seats[node]
	switch p, why := c.unavailable(node, has); {
	case !seated:
		return p, c.noSlot(node, k.settled())
	case p != "":
		return p, why
	case slices.Contains(k.Unverified, node):
		return Unknown, c.unverified(k, node)
	case has:
		return Present, ""
	}

	if gone, removed := c.same.removed(c.held, node, k.Key.Fingerprint); removed && gone.node != node {
		return Missing, gone.elsewhere()
	} else if d := k.Deletion; removed && d != nil && !d.Certs {
		return Removed, d.String()
	} else if removed && gone.Wiped {
		return Removed, fmt.Sprintf("the token of %s was found erased at %s, and the key is not copied back until somebody restores it there",
			node, gone.At.UTC().Format("2006-01-02 15:04:05 UTC"))
	} else if removed {
		return Removed, fmt.Sprintf("it was removed %s and is not copied back until somebody restores it there, or deletes it everywhere", gone.from())
	}

	if other := c.same.Holder(c.held, node, k.Key.Fingerprint); other != "" {
		return c.unlisted(k, node, other)
	}
	if c.slot.Seats[node].Waits {
		return LeftOut, model.Outside(c.slot.Label, node)
	}
	if !c.slot.Sync.Takes(node) {
		return LeftOut, fmt.Sprintf("%s is left out by the synchronization settings of slot %q", node, c.slot.Label)
	}

	unable := Unable(c.state, c.slot.Label, node, k.Key.Type)
	if unable && !c.slot.Sync.Moves(model.Held{Type: k.Key.Type}) {
		return LeftOut, fmt.Sprintf("the HSM of %s cannot take %s keys, and the synchronization settings of slot %q leave that type out", node, k.Key.Type,
			c.slot.Label)
	}

	if other, what := c.conflict(k, node); other != "" {
		if k.Others == nil {
			k.Others = map[string]string{}
		}
		k.Others[node] = other
		return Differs, nameTaken(c.slot, node, k.Key.ID, what, other)
	}

	if k.Device {
		return Missing, notCopied(node)
	}

	switch obstacle := k.obstacle; {
	case ObstacleCode(obstacle) == ObstacleExtractable:
		return NotExtractable, ObstacleWords(obstacle)
	case obstacle != "":
		return Missing, ObstacleWords(obstacle)
	case unable:
		return Missing, notSent(c.state, c.slot.Label, node, k.Key.Type)
	case !slices.ContainsFunc(k.Holders, func(h string) bool { return c.state.Trusts(node, h) }):
		return Missing, fmt.Sprintf("%s does not trust %s: add the trust under \"Cluster\", \"Trust\"", node, strings.Join(k.Holders, " or "))
	case !slices.ContainsFunc(k.Holders, func(h string) bool { return !c.slot.Lowers(h, node) }):
		return Missing, c.slot.TooLow(k.Holders[0], node)
	}

	return Missing, c.packageAdvice(k, node)
}

// unlisted returns the presence of a key that a node does not list, although another node with the same token does. That
// one may only have scanned first. If the difference lasts, the tokens are distinct, and one has a copy of the transport key.
func (c *comparison) unlisted(k *KeyCoverage, node, other string) (Presence, string) {
	since := Latest(c.held[other].List().Get(k.Key.Fingerprint).Since, c.slot.Seats[node].Since) // it cannot scan before it is open
	if c.now.Sub(since) < unlistedGrace {
		return Unknown, fmt.Sprintf("%s sees the same token as %s, which has the key, and has not listed it yet", node, other)
	}
	return Missing, fmt.Sprintf("%s has the key and %s does not show it, although both seem to see the same token. If the device copies keys itself, check it. "+
		"If one token is a copy of the other, delete the keys whose ID begins with %s from the copy: keys are then synchronized between the two",
		other, node, identity.TransportID)
}

// unlistedGrace limits how long the lists of nodes with the same token may differ. It exceeds the longest interval between
// scans, and the delay of most devices that copy keys themselves.
const unlistedGrace = 10 * time.Minute

// conflict finds a key on a node that has the ID of a key which is not there, or a label that they may not share. Two keys that
// some node holds side by side are no conflict, because that is taken as intended, unless the name is new to that node.
func (c *comparison) conflict(k *KeyCoverage, node string) (fingerprint, what string) {
	for _, n := range []name{{"ID", k.Key.ID}, {"label", k.Key.Label}} {
		if other := c.otherKey(n, k, node); other != "" && !mayBeOne(c.held[node].List().Get(other), c.held[k.Holders[0]].List().Get(k.Key.Fingerprint)) {
			return other, n.what
		}
	}
	return "", ""
}

// otherKey returns the first key on a node that has a name, may not share it with k, and that no holder of k has. The result is
// cached by name and holders, because thousands of keys may have one label.
func (c *comparison) otherKey(n name, k *KeyCoverage, node string) (first string) {
	list := c.names[n]
	if len(list) == 0 || (len(list) == 1 && list[0] == k.Key.Fingerprint) {
		return ""
	}

	asked := conflictQuery{n, node, strings.Join(k.Holders, "\x00"), n.what == "label" && model.MayShareLabel(k.Key.Class, k.Key.ID)}
	if known, ok := c.found[asked]; ok {
		return known
	}

	for _, other := range list {
		h, there := c.held[node].List().Lookup(other)
		// Skip a key that the node lacks, that sorts after the one already found, that has the name only on other nodes, or that may share the
		// label.
		if names := namesOf(h); !there || (first != "" && other >= first) || !slices.Contains(names[:], n) || (asked.shareable && h.MayShareLabel()) {
			continue
		}
		// A holder of k that also has the other key shows that both are intended, unless the other key got its name on node later.
		if !slices.ContainsFunc(k.Holders, func(holder string) bool {
			beside, both := c.held[holder].List().Lookup(other)
			return both && !entries.NamedLater(h, beside, n.what)
		}) {
			first = other
		}
	}

	c.found[asked] = first
	return first
}

// obstacleOf returns why no holder can send the key, or "" if one can.
func obstacleOf(c *KeyCoverage, held map[string]model.Inventory) string {
	obstacle := ""
	for _, node := range c.Holders {
		h := held[node].List().Get(c.Key.Fingerprint)
		if h.Obstacle == "" {
			return ""
		}
		obstacle = h.Obstacle
	}
	return obstacle
}

// nameTaken says that a node has another key with the ID or label of a key, and what helps.
func nameTaken(slot model.Slot, node, id, what, other string) string {
	remedy := "Keys are never overwritten: rename or remove one of them"
	if hsm.FamilyOf(BackupUnder(slot, node).Name) == hsm.FamilyYubiHSM && len(id) == 4 && what == "ID" { // two bytes are its number
		remedy = "A key keeps its number on a YubiHSM 2, even with a new ID: replace one of them"
	}
	return fmt.Sprintf("%s has another key with the same %s (fingerprint %s). %s", node, what, acts.Short(other), remedy)
}
