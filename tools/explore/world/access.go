package explore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// After each step, every credential that was ever issued tries to sign with every key. This file compares the signatures that succeed with
// what the record has granted, and with Keyferry's own list "Who can use".

var (
	endedWorks     = kind{"a credential works that has ended", true}
	suspendedSigns = kind{"a client signs after a restore or a forced recovery, although nobody has resumed it", true}
	notGranted     = kind{"a client signs with a key that it was not granted", true}
	otherPurpose   = kind{"a client signs with a key for another purpose", true}
	notOnList      = kind{"somebody signs who is not on the key's list \"Who can use\"", true}
	notHidden      = kind{"somebody sees or uses a key of an isolated slot without a role for it", true}
	listGrew       = kind{"the list \"Who can use\" has grown without the approval that a policy requires", true}
)

// A grant is a line of the list "Who can use".
type grant struct{ Way, Name string }

const asClient = "signing-client"

// guards maps a way of access (grant.Way) to the acts whose policies must be asked before somebody gains access in that way.
var guards = map[string][]string{
	asClient:  {"signing.add", "certificate.issue", "slot.set-mode"},
	"role":    {"account.put"},
	"officer": {"account.put"},
}

// guards reports whether a slot has a policy on one of the acts that guard a way of access. An empty slot stands for the cluster.
func (r *record) guards(way, slot string) bool {
	return slices.ContainsFunc(guards[way], func(act string) bool { return r.policies[policy{act, slot}] })
}

func (r *record) guardsClients(slot string) bool {
	return r.guards(asClient, "") || r.guards(asClient, slot)
}

func (w *world) approvedBy(people []string) bool {
	return slices.ContainsFunc(people, func(name string) bool { return slices.Contains(w.approvers, name) })
}

// checkAccess lets each credential try each key, once a step has settled.
func (w *world) checkAccess(t target) error {
	if len(w.credentials) == 0 && len(w.policies) == 0 {
		w.lists = nil
		return nil
	}

	var lists map[int][]grant
	err := w.eventually(func() (err error) {
		if lists, err = w.readLists(); err != nil {
			return err
		}
		uses := w.attemptAll()
		for _, u := range uses {
			if err := w.checkUse(t, u, lists[u.key.number]); err != nil {
				return err
			}
		}
		return cmp.Or(w.checkGrowth(lists), w.checkServed(uses), w.checkServedOnNodes(uses), w.checkAPITokens(), w.checkHidden())
	})

	w.lists = lists
	w.approvers = nil
	if err != nil {
		return err
	}
	return w.checkAgents()
}

func (w *world) attemptAll() []use {
	uses := make([][]use, len(w.credentials))
	var agents sync.WaitGroup // they may have to wait
	for i, c := range w.credentials {
		if c.usesModule() {
			agents.Go(func() { uses[i] = w.attempt(c) })
		} else {
			uses[i] = w.attempt(c)
		}
	}
	agents.Wait()
	return slices.Concat(uses...)
}

// readLists returns the list "Who can use" of each key that is on a token, by its number.
func (w *world) readLists() (map[int][]grant, error) {
	lists := map[int][]grant{}
	for _, k := range w.keys {
		if r, _ := w.last.row(k); len(r.Holders) > 0 {
			var access struct{ Grants []grant }
			if err := w.first().get("/slots/"+k.slot+"/key/"+k.fingerprint+"/access", &access); err != nil {
				return nil, err
			}
			lists[k.number] = access.Grants
		}
	}
	return lists, nil
}

// checkUse: whoever signs has a credential in force, was granted the key, and is on its list.
func (w *world) checkUse(t target, u use, list []grant) error {
	c := w.clients[u.by.owner]
	k := u.key
	what := fmt.Sprintf("%s signs with %s", u.by, k)
	switch {
	case u.by.ended != "":
		return w.broken(endedWorks, "%s, although it was %s", what, u.by.ended)
	case c.credential != u.by || !c.reaches(k):
		return w.broken(notGranted, "%s, and was granted %s", what, c.terms)
	case c.closed:
		return w.broken(closedSigns, "%s", what)
	case c.suspended:
		return w.broken(suspendedSigns, "%s", what)
	case k.use != "" && !strings.Contains(c.uses, k.use):
		wrong := otherPurpose
		if t.k == k && t.client == "" { // each action that loosens a purpose is a fault of its own
			wrong.name += ", after " + t.action
		}
		if err := w.broken(wrong, "%s, which is for %s, and was granted %s", what, k.use, c.terms); err != nil {
			return err
		}
		k.use = ""
	case !slices.Contains(list, grant{asClient, u.by.owner}):
		return w.broken(notOnList, "%s, which lists %v", what, list)
	}

	return nil
}

// checkGrowth: under a policy, only a step with approvals adds somebody to the list of a key.
func (w *world) checkGrowth(lists map[int][]grant) error {
	for number, before := range w.lists {
		k := w.key(number)
		for _, g := range lists[number] {
			unapproved := (w.guards(g.Way, "") && !w.approvedBy(officers)) || (w.guards(g.Way, k.slot) && !w.approvedBy(team))
			if unapproved && !slices.Contains(before, g) {
				return w.broken(listGrew, "%s now has %v; the approvers were %v", k, g, w.approvers)
			}
		}
	}
	return nil
}

// checkServed: an HTTPS client signs with the keys that it was granted, on each node that has them. Without this check, a cluster that
// refuses everything would pass the others.
func (w *world) checkServed(uses []use) error {
	for name, c := range w.clients {
		if !c.inForce() || c.credential.usesModule() || w.slots[c.slot].limited {
			continue
		}
		for _, k := range w.keys {
			for _, m := range w.running() {
				// A signature is required only where it is certain: the terms cover the key and its known purpose, and the node has the key
				// in its latest form. HTTPS clients have no right for AES keys.
				if c.surelySigns(k) && w.current(m, k) && !slices.Contains(uses, use{c.credential, k, m}) {
					return w.broken(clientWrong, "%s cannot sign on %s with %s, which is for %s. It was granted %s", name, m.name, k, k.use, c.terms)
				}
			}
		}
	}
	return nil
}

// checkAPITokens: no node accepts an API token that has ended. To sign with one would be a change, so that is an action.
func (w *world) checkAPITokens() error {
	for _, c := range w.credentials {
		for _, m := range w.running() {
			if c.isAPIToken() && c.ended != "" && m.present(c.token, "/whoami", nil, new(any)) == nil {
				return w.broken(endedWorks, "%s accepts %s, although it was %s", m.name, c, c.ended)
			}
		}
	}
	return nil
}
