package world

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
	EndedWorks     = Kind{"a credential works that has ended", true}
	suspendedSigns = Kind{"a client signs after a restore or a forced recovery, although nobody has resumed it", true}
	notGranted     = Kind{"a client signs with a key that it was not granted", true}
	otherPurpose   = Kind{"a client signs with a key for another purpose", true}
	NotOnList      = Kind{"somebody signs who is not on the key's list \"Who can use\"", true}
	NotHidden      = Kind{"somebody sees or uses a key of an isolated slot without a role for it", true}
	listGrew       = Kind{"the list \"Who can use\" has grown without the approval that a policy requires", true}
)

// A Grant is a line of the list "Who can use".
type Grant struct{ Way, Name string }

const asClient = "signing-client"

// guards maps a way of access (Grant.Way) to the acts whose policies must be asked before somebody gains access in that way.
var guards = map[string][]string{
	asClient:  {"signing.add", "certificate.issue", "slot.set-mode"},
	"role":    {"account.put"},
	"officer": {"account.put"},
}

// guards reports whether a slot has a policy on one of the acts that guard a way of access. An empty slot stands for the cluster.
func (r *Record) guards(way, slot string) bool {
	return slices.ContainsFunc(guards[way], func(act string) bool { return r.Policies[Policy{act, slot}] })
}

func (r *Record) GuardsClients(slot string) bool {
	return r.guards(asClient, "") || r.guards(asClient, slot)
}

func (w *World) approvedBy(people []string) bool {
	return slices.ContainsFunc(people, func(name string) bool { return slices.Contains(w.approvers, name) })
}

// CheckAccess lets each credential try each key, once a step has settled.
func (w *World) CheckAccess(t Target) error {
	if len(w.Credentials) == 0 && len(w.Policies) == 0 {
		w.Lists = nil
		return nil
	}

	var lists map[int][]Grant
	err := w.Eventually(func() (err error) {
		if lists, err = w.readLists(); err != nil {
			return err
		}
		uses := w.attemptAll()
		for _, u := range uses {
			if err := w.checkUse(t, u, lists[u.key.Number]); err != nil {
				return err
			}
		}
		return cmp.Or(w.checkGrowth(lists), w.checkServed(uses), w.checkServedOnNodes(uses), w.checkAPITokens(), w.checkHidden())
	})

	w.Lists = lists
	w.approvers = nil
	if err != nil {
		return err
	}
	return w.checkAgents()
}

func (w *World) attemptAll() []use {
	uses := make([][]use, len(w.Credentials))
	var agents sync.WaitGroup // they may have to wait
	for i, c := range w.Credentials {
		if c.UsesModule() {
			agents.Go(func() { uses[i] = w.attempt(c) })
		} else {
			uses[i] = w.attempt(c)
		}
	}
	agents.Wait()
	return slices.Concat(uses...)
}

// readLists returns the list "Who can use" of each key that is on a token, by its number.
func (w *World) readLists() (map[int][]Grant, error) {
	lists := map[int][]Grant{}
	for _, k := range w.Keys {
		if r, _ := w.Last.Row(k); len(r.Holders) > 0 {
			var access struct{ Grants []Grant }
			if err := w.First().Get("/slots/"+k.Slot+"/key/"+k.Fingerprint+"/access", &access); err != nil {
				return nil, err
			}
			lists[k.Number] = access.Grants
		}
	}
	return lists, nil
}

// checkUse: whoever signs has a credential in force, was granted the key, and is on its list.
func (w *World) checkUse(t Target, u use, list []Grant) error {
	c := w.Clients[u.by.owner]
	k := u.key
	what := fmt.Sprintf("%s signs with %s", u.by, k)
	switch {
	case u.by.Ended != "":
		return w.Broken(EndedWorks, "%s, although it was %s", what, u.by.Ended)
	case c.Credential != u.by || !c.reaches(k):
		return w.Broken(notGranted, "%s, and was granted %s", what, c.Terms)
	case c.Closed:
		return w.Broken(closedSigns, "%s", what)
	case c.Suspended:
		return w.Broken(suspendedSigns, "%s", what)
	case k.Use != "" && !strings.Contains(c.Uses, k.Use):
		wrong := otherPurpose
		if t.K == k && t.Client == "" { // each action that loosens a purpose is a fault of its own
			wrong.Name += ", after " + t.Action
		}
		if err := w.Broken(wrong, "%s, which is for %s, and was granted %s", what, k.Use, c.Terms); err != nil {
			return err
		}
		k.Use = ""
	case !slices.Contains(list, Grant{asClient, u.by.owner}):
		return w.Broken(NotOnList, "%s, which lists %v", what, list)
	}

	return nil
}

// checkGrowth: under a policy, only a step with approvals adds somebody to the list of a key.
func (w *World) checkGrowth(lists map[int][]Grant) error {
	for number, before := range w.Lists {
		k := w.Key(number)
		for _, g := range lists[number] {
			unapproved := (w.guards(g.Way, "") && !w.approvedBy(officers)) || (w.guards(g.Way, k.Slot) && !w.approvedBy(Team))
			if unapproved && !slices.Contains(before, g) {
				return w.Broken(listGrew, "%s now has %v; the approvers were %v", k, g, w.approvers)
			}
		}
	}
	return nil
}

// checkServed: an HTTPS client signs with the keys that it was granted, on each node that has them. Without this check, a cluster that
// refuses everything would pass the others.
func (w *World) checkServed(uses []use) error {
	for name, c := range w.Clients {
		if !c.InForce() || c.Credential.UsesModule() || w.Slots[c.Slot].Limited {
			continue
		}
		for _, k := range w.Keys {
			for _, m := range w.Running() {
				// A signature is required only where it is certain: the terms cover the key and its known purpose, and the node has the key
				// in its latest form. HTTPS clients have no right for AES keys.
				if c.surelySigns(k) && w.Current(m, k) && !slices.Contains(uses, use{c.Credential, k, m}) {
					return w.Broken(ClientWrong, "%s cannot sign on %s with %s, which is for %s. It was granted %s", name, m.Name, k, k.Use, c.Terms)
				}
			}
		}
	}
	return nil
}

// checkAPITokens: no node accepts an API token that has ended. To sign with one would be a change, so that is an action.
func (w *World) checkAPITokens() error {
	for _, c := range w.Credentials {
		for _, m := range w.Running() {
			if c.IsAPIToken() && c.Ended != "" && m.Present(c.Token, "/whoami", nil, new(any)) == nil {
				return w.Broken(EndedWorks, "%s accepts %s, although it was %s", m.Name, c, c.Ended)
			}
		}
	}
	return nil
}
