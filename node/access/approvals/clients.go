package approvals

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

// aboutClient reports whether a request is about a signing client.
func aboutClient(a model.Approval) bool { return strings.HasPrefix(a.Object, "signing-client/") }

// clientGrant returns what the signing client of such a request would get.
func clientGrant(s *state.State, a model.Approval) (access.Grant, bool) {
	if aboutClient(a) {
		for _, c := range fsm.AccessChanges(s, a) {
			if c.Way == access.Client {
				return c.Grant, true
			}
		}
	}
	return access.Grant{}, false
}

// grantedKeys returns the keys that a signing client would reach.
func grantedKeys(s *state.State, g access.Grant) (list []Key) {
	known := coverage.KeyNames(s.Keys[g.Slot])
	for _, fp := range g.Keys {
		list = append(list, Key{g.Slot, known[fp].Label, known[fp].Type, fp, false})
	}
	return sortedKeys(list)
}

// clientNotes says which keys a signing client would get later without another approval.
func clientNotes(s *state.State, g access.Grant) (notes []string) {
	if g.Replicas {
		notes = append(notes, "The client is for replicas: everyone who can read its secret gets this access, on any number of machines.")
	}
	if g.OnNodes {
		notes = append(notes, "The client runs on each node of the slot, also on later ones, where "+model.PINReaders(g.Owner)+" can read its PIN.")
	}
	if s.Clients[g.Name].Record && !g.Record {
		notes = append(notes, "This switches off the record of each use by the client.")
	}
	if g.OwnKeys {
		return append(notes, "The client can use only the keys that it creates.")
	}
	if len(g.Keys) == 0 {
		notes = append(notes, "The client could use no key now.")
	}
	if len(g.KeyNames) == 0 {
		return append(notes, "The client also gets each later key of the slot with the purpose \""+strings.Join(g.Uses, `" or "`)+"\".")
	}

	known := coverage.KeyNames(s.Keys[g.Slot])
	var followed []string
	for _, name := range slices.Sorted(slices.Values(g.KeyNames)) {
		if _, isFingerprint := known[name]; !isFingerprint {
			followed = append(followed, strconv.Quote(name))
		}
	}

	if len(followed) > 0 {
		notes = append(notes, fmt.Sprintf("The grant follows the label or ID %s: the client also gets a new key with that name. "+
			"Giving the name to an existing key in Keyferry needs another approval.", strings.Join(followed, " or ")))
	}
	return notes
}

// awaitsTurn reports whether a job asks for a client that is open now.
func awaitsTurn(s *state.State, a model.Approval, now time.Time) bool {
	open, opens := commands.Requested(a).(*commands.OpenClient)
	return opens && a.Asker.Token != "" && !s.Clients[open.Name].At(now).Closed
}
