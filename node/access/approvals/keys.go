package approvals

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

// A Key is a key that a request for approval is about.
type Key struct {
	Slot        string `json:"slot"`
	Label       string `json:"label"`
	Type        string `json:"type,omitempty"`
	Fingerprint string `json:"fingerprint"`
	Arrives     bool   `json:"arrives,omitempty"` // the action is to put it into Slot
}

// Where describes the slot that the key is in, or will be put into.
func (k Key) Where() string {
	if k.Arrives {
		return "to be put into slot " + k.Slot
	}
	return "slot " + k.Slot
}

// requestedKeys returns the keys that a request names, which its hash covers. Labels that it lacks come from the cluster's records.
func requestedKeys(s *state.State, a model.Approval) (list []Key) {
	if act, begins := commands.Requested(a).(*commands.BeginAct); begins {
		for _, k := range act.Keys.Items() {
			list = append(list, Key{a.Slot, k.Label, s.LastKnown(a.Slot, a.Node, k.Fingerprint).Type, k.Fingerprint,
				a.Act == "escrow.recover" || a.Act == "backup.restore"})
		}
		return list
	}

	for _, fp := range rules.KeysOfRequest(a) {
		kept := s.Escrow.Keys[fp]
		slot := cmp.Or(a.Slot, kept.Slot, s.Escrow.Masters[fp].Slot)
		last := s.LastKnown(slot, a.Node, fp)
		list = append(list, Key{slot, cmp.Or(last.Label, kept.Label), last.Type, fp, false})
	}
	return list
}

// affectedKeys returns the keys of the slots that a request affects or, for a node, the keys that only it has.
func affectedKeys(s *state.State, a model.Approval) []Key {
	slots := []string{a.Slot}
	switch c := commands.Requested(a).(type) {
	case *commands.PutApp:
		if c.App.Delivery.Delivers() { // the code gives access to all of them
			slots = c.App.Slots
		}
	case *commands.ForgetDestroyed: // it concerns no key that a node has
		return nil
	case *commands.RemoveNode:
		var list []Key
		for _, k := range s.HeldOnlyBy([]string{c.Node})[c.Node] {
			list = append(list, Key{k.Slot, k.Key.Label, k.Key.Type, k.Key.Fingerprint, false})
		}
		return list
	}

	var list []Key
	for _, slot := range slots {
		for _, k := range coverage.KeyNames(s.Keys[slot]) {
			list = append(list, Key{slot, k.Label, k.Type, k.Fingerprint, false})
		}
	}
	return sortedKeys(list)
}

func sortedKeys(list []Key) []Key {
	slices.SortFunc(list, func(a, b Key) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Label, b.Label), cmp.Compare(a.Fingerprint, b.Fingerprint))
	})
	return list
}

// approverNotes returns warnings about who else can log in to the accounts that a request makes approvers.
func approverNotes(s *state.State, a model.Approval) []string {
	var notes []string
	switch c := commands.Requested(a).(type) {
	case *commands.PutAccount:
		if c.New && a.Asker.Token != "" {
			return []string{fmt.Sprintf("%s will choose the first password of %s. "+
				"Anyone who logs in with it first can approve as %[2]s: ask %[2]s in person whether they did.", a.Asker, c.Name)}
		}
		if c.Link != nil {
			return []string{fmt.Sprintf("%s has the link for %[2]s. Anyone who uses it first gets the account: ask %[2]s in person whether they did.", a.Asker, c.Name)}
		}
		if c.New {
			return []string{fmt.Sprintf("%s knows the first password of %s. "+
				"Anyone who logs in with it first can approve as %s: ask %s in person whether they did.",
				a.Asker, c.Name, c.Name, c.Name)}
		}
		if len(c.Roles) > 0 && !c.Disabled {
			notes = loginNotes(s.Accounts[c.Name])
		}
	case *commands.AdoptPolicySet:
		ready, waiting := state.SetApprovers(s, c.Slot)
		for _, name := range slices.Concat(ready, waiting) {
			notes = append(notes, loginNotes(s.Accounts[name])...)
		}
	case *commands.SetPolicy:
		for _, name := range slices.Sorted(maps.Keys(s.Accounts)) {
			if account := s.Accounts[name]; account.Has(c.Role) {
				notes = append(notes, loginNotes(account)...)
			}
		}
	}

	return notes
}

// loginNotes returns warnings about ways in which others may log in to an account.
func loginNotes(a model.Account) []string {
	var notes []string
	if g := a.Given; g.Unseen {
		notes = append(notes, fmt.Sprintf("%s can choose the first password of %s without another approval.", g.By, a.Name))
	} else if g.By != "" && a.IsCompany() {
		state := "and it has not been used yet"
		if !g.Replaced.IsZero() {
			state = "and someone used it " + onDay(g.Replaced)
		}
		notes = append(notes, fmt.Sprintf("%s created a link for %s %s, %s.", g.By, a.Name, onDay(g.Time), state))
	} else if g.By != "" {
		state := "and it has not been changed since"
		if !g.Replaced.IsZero() {
			state = "and someone who logged in with it has chosen another one " + onDay(g.Replaced)
		}
		notes = append(notes, fmt.Sprintf("%s chose a password for %s %s, %s.", g.By, a.Name, onDay(g.Time), state))
	}

	for _, c := range a.Certificates {
		switch {
		case c.By == "":
			notes = append(notes, fmt.Sprintf("The certificate %q logs in as %s. Who added it was not recorded %s.", c.Name, a.Name, onDay(c.Created)))
		case strings.TrimPrefix(c.By, model.ByAccount+"/") != a.Name:
			notes = append(notes, fmt.Sprintf("%s has added the certificate %q, which logs in as %s. It is removed if %s begins to approve.",
				c.By, c.Name, a.Name, a.Name))
		}
	}

	return notes
}

func onDay(t time.Time) string { return "on " + t.UTC().Format(time.DateOnly) }
