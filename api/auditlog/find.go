package auditlog

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Last returns the newest entries that match. An operation that has an entry for its beginning and one for its end, with the same ActID,
// is listed once: as its end, with the detail of whichever entry has matched.
func Last(s *state.State, limit int, matches func(model.Entry) bool) (list []model.Entry) {
	const listed = -1
	ends := map[string]int{} // by ActID, until the beginning is reached: the index of the end, or listed if that is in list already
	for i := len(s.Audit) - 1; i >= 0 && len(list) < limit; i-- {
		e := &s.Audit[i]
		shown := i
		if end, ended := ends[e.ActID]; ended && e.Result == model.Started {
			delete(ends, e.ActID)
			shown = end
		}

		found := shown != listed && matches(*e)
		if found {
			hit := s.Audit[shown]
			if hit.Detail = e.Detail; hit.Detail == "" && e.ActID != "" {
				_, hit.Detail = Beginning(s.Audit[:i], e.ActID)
			}
			list = append(list, hit)
		}

		if e.ActID != "" && e.Result != model.Started {
			ends[e.ActID] = i
			if found {
				ends[e.ActID] = listed
			}
		}
	}

	return list
}

// Beginning returns the time and detail of the entry with which an operation began. older has the entries before its end, of which only
// the last ones are searched. The results are zero if the beginning is not among them.
func Beginning(older []model.Entry, id string) (time.Time, string) {
	const far = 5000
	for _, e := range slices.Backward(older[max(0, len(older)-far):]) {
		if e.ActID == id && e.Result == model.Started {
			return e.Time, e.Detail
		}
	}
	return time.Time{}, ""
}

// A keySearch finds the entries about the keys that a filter's text names.
type keySearch struct {
	state    *state.State
	text     string          // in lower case
	packages map[string]bool // those with such a key; an entry has only their first keys
}

// In returns a filter that also selects the entries about the keys that its text names by label, ID or fingerprint.
func (f Filter) In(s *state.State) Filter {
	if f.Text == "" {
		return f
	}
	f.keys = &keySearch{s, strings.ToLower(f.Text), map[string]bool{}}
	for id, p := range s.Packages {
		f.keys.packages[id] = f.keys.names(p.Slot, p.Source, p.Keys)
	}
	return f
}

// names reports whether the text matches the label, ID or fingerprint of one of these keys.
func (k *keySearch) names(slot, node string, fingerprints []string) bool {
	const minDigits = 8
	return slices.ContainsFunc(fingerprints, func(fp string) bool {
		key := k.state.LastKnown(slot, node, fp)
		return (len(k.text) >= minDigits && strings.HasPrefix(fp, k.text)) || key.ID == k.text || strings.Contains(strings.ToLower(key.Label), k.text)
	})
}

// finds reports whether an entry is about such a key, or about a package that has one. k may be nil.
func (k *keySearch) finds(e model.Entry, extra string) bool {
	if k == nil {
		return false
	}
	if id, ok := strings.CutPrefix(cmp.Or(e.Related, e.Object), model.RelatedPackage); ok && k.packages[id] {
		return true
	}
	if !e.Scoped { // an import names its package only in the detail of its beginning
		return e.Act == "sync.import" && slices.ContainsFunc(strings.Fields(e.Detail+" "+extra), func(word string) bool { return k.packages[word] })
	}
	keys := e.Keys.Items()
	return len(keys) > 0 && slices.ContainsFunc(e.Slots.Items(), func(slot string) bool { return k.names(slot, e.Node, keys) })
}
