// This file lets a node that creates a token ask another node whether a code is that of its token in the slot. The code is compared with
// the one that has opened that token, so a wrong one uses up none of its attempts. The node therefore limits the guesses itself.

package custody

import (
	"context"
	"net/http"
	"sync"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// maxWrongCodes is how many wrong codes a node compares for a slot until root restarts it. Time does not renew them, because the code
// of an existing token may be short.
const maxWrongCodes = 5

// comparisons limits the wrong codes of each slot.
type comparisons struct {
	mu    sync.Mutex     // held during a comparison, so that parallel guesses are counted too
	wrong map[string]int // by slot
}

// A compareAnswer is a node's response to a handover of the kind handCompare.
type compareAnswer struct {
	peerAnswer
	Same bool `json:"same"`
}

// CompareCode reports whether the token of another node in a slot is open with a code. That node answers only while this one runs an
// act that creates a token in the slot, so each attempt is authorized and in the audit log.
func (c *Custody) CompareCode(ctx context.Context, node, slot string, code []byte) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()

	var answer compareAnswer
	h := handover{Kind: handCompare, To: node, Slot: slot, Actor: c.h.Self().Actor}
	if err := c.handovers.send(ctx, ComparePath, h, code, &answer); err != nil {
		return false, err
	}
	return answer.Same, answer.err()
}

// ServeCompare answers CompareCode.
func (c *Custody) ServeCompare(w http.ResponseWriter, r *http.Request) {
	h, code, err := c.handovers.read(link.PeerOf(r), handCompare, r.Body)
	if err != nil {
		acts.Respond(w, http.StatusOK, answerOf(err))
		return
	}
	defer clear(code)

	same, err := c.compare(h.From, h.Slot, code)
	acts.Respond(w, http.StatusOK, compareAnswer{answerOf(err), same})
}

// compare compares a code that another node has sent.
func (c *Custody) compare(from, slot string, code []byte) (bool, error) {
	if !createsToken(c.h.State(), from, slot) {
		return false, acts.Refuse("%s does not know that %s is creating a token in slot %q: try again", c.h.Name(), from, slot)
	}

	c.comparisons.mu.Lock()
	defer c.comparisons.mu.Unlock()

	if c.comparisons.wrong[slot] >= maxWrongCodes {
		return false, acts.Refuse("%s has got too many wrong authentication codes for slot %q: restart its daemon, and try again", c.h.Name(), slot)
	}

	same, err := c.deps.Slots.IsOpenWith(slot, code)
	if err == nil && !same {
		c.comparisons.wrong[slot]++
	}
	return same, err
}

// createsToken reports whether a node is running an act that gives it a token in a slot.
func createsToken(s *state.State, node, slot string) bool {
	for _, act := range s.Acts {
		if act.Node == node && act.Act == "slot.create" && act.Object == "slot/"+slot {
			return true
		}
	}
	return false
}
