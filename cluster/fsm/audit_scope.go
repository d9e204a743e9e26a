package fsm

import (
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/access"
)

// Each audit entry records which slots and keys it is about. Views use that to hide the entries of isolated slots (view_audit.go).

// A Scope names what an audit entry is about, so that no program has to read its detail.
type Scope struct {
	Scoped  bool         `json:"scoped,omitempty"`  // whether the next fields are filled in; false in entries from before protocol 6
	Slots   List[string] `json:"slots,omitzero"`    // the labels of its slots
	Keys    List[string] `json:"keys,omitzero"`     // the fingerprints of its first 16 keys; one that signs for another is last
	Related string       `json:"related,omitempty"` // a second object: "package/ID", or "certificate/SUBJECT" of another key
}

// The beginnings of Scope.Related.
const (
	RelatedPackage     = "package/"
	RelatedCertificate = "certificate/"
)

// Every node has maxAudit entries in memory, and each must fit a syslog message.
const (
	maxEntryKeys = 16
	maxRelated   = 200
)

// NewScope returns a Scope without empty and repeated names.
func NewScope(slots []string, keys ...string) Scope { return Scope{}.with(slots, keys...) }

// with returns the Scope with further slots and keys, as far as its limits allow.
func (sc Scope) with(slots []string, keys ...string) Scope {
	sc.Slots, sc.Keys = extended(sc.Slots, slots, maxSlots+maxRemoved), extended(sc.Keys, keys, maxEntryKeys)
	return sc
}

// extended returns l with the items of more that are new and not empty, up to limit items in all.
func extended(l List[string], more []string, limit int) List[string] {
	items := l.Items()
	for _, item := range more {
		if item != "" && len(items) < limit && !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return ListOf(items...)
}

func (sc Scope) validate() error {
	return check(checkEach(sc.Slots.Items(), checkLabel), checkEach(sc.Keys.Items(), checkFingerprint), checkText("related object", sc.Related, maxText))
}

// scopeOf returns the Scope of a command's audit entries. s is the State before the command, so it still has what the command removes.
func (s *State) scopeOf(cmd Command) Scope {
	r := cmd.rules()
	slots := s.slotsIn(cmd)
	if request, asks := cmd.(*RequestApproval); asks {
		cmd, _ = request.command()
	}
	if act, begins := cmd.(*BeginAct); begins {
		slots = append(slots, act.Scope.Slots.Items()...)
		r.keys = append(r.keys, act.Scope.Keys.Items()...)
		r.related = act.Scope.Related
	}
	r.keys = append(r.keys, s.keysOfClient(r.client)...)
	return Scope{Related: clipTo(r.related, maxRelated)}.with(s.existing(slots), r.keys...)
}

// keysOfClient returns the keys that a signing client can use. It returns nil for a client that is not limited to named keys: its
// entries are about the whole slot.
func (s *State) keysOfClient(client *SigningClient) []string {
	if s.replays(clientEntriesOmitKeys) {
		return nil
	}
	if client == nil || len(client.Keys) == 0 {
		return nil
	}

	grant := access.Grant{Way: access.Client, Slot: client.Slot, KeyNames: client.Keys, Uses: client.Uses, Rights: client.Rights}
	return s.withClientKeys(grant).Keys
}

// existing keeps the labels in list that a slot has or had. Recording other labels would let anyone fill the audit log through refused
// commands.
func (s *State) existing(list []string) []string {
	removed := labels(slices.Collect(maps.Values(s.Removed)))
	return slices.DeleteFunc(list, func(label string) bool { return s.Slots[label].Label == "" && !slices.Contains(removed, label) })
}

// recordedScope completes the Scope of a new entry with the slots of its object and of its keys.
func (s *State) recordedScope(e Entry, m Meta) Scope {
	if s.replays(entriesLackScope) {
		return Scope{}
	}
	if m.unscoped {
		return Scope{}
	}

	e.Scoped = true
	switch noun, name, _ := strings.Cut(e.Object, "/"); noun {
	case "slot":
		return e.with([]string{name})
	case "package":
		return e.with(s.slotsOfObject(e.Object), s.Packages[name].Keys...)
	case "approval":
		return e.with(s.existing(s.slotsOfRequest(s.Approvals[name])), s.Approvals[name].Keys()...)
	}

	slots := append(e.Slots.Items(), s.existing(s.slotsOfObject(e.Object))...)
	keys := e.Keys.Items()
	keys = slices.DeleteFunc(keys, func(fp string) bool { return s.anyKnows(slots, fp) })
	if len(keys) > 0 { // a client may have changed its slot since it used them
		slots = append(slots, labels(s.withIDs(s.slotsWithKeys(s.allSlots(), keys)))...)
	}
	return e.with(slots)
}

// anyKnows reports whether a key is or was in one of the slots.
func (s *State) anyKnows(slots []string, fp string) bool {
	return slices.ContainsFunc(slots, func(label string) bool { return s.knows(s.Slots[label], fp) })
}

// slotsOfRequest returns the labels of the slots that a request names, or takes keys from.
func (s *State) slotsOfRequest(a Approval) []string {
	list := slices.Concat([]string{a.Slot}, s.slotsOfObject(a.Object), a.From.Items())
	if cmd := a.Asks(); cmd != nil {
		list = append(list, s.slotsIn(cmd)...)
	}
	return list
}
