package keylist

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// An Event is something that happened to a key.
type Event struct {
	Time   time.Time
	What   string
	Path   string // of the audit entry, package or receipt; may be empty
	By     string // as in the audit log; empty for what a node has observed
	Result string // of an act that is not model.Done
}

// History returns the last events of a key, the newest first, as far as the cluster still has their records. Its exports are
// listed beyond the limit, however old they are.
func History(s *state.State, k *coverage.KeyCoverage, limit int) []Event {
	list := slices.Concat(copyEvents(s, k), packageEvents(s, k))
	for _, e := range auditlog.Last(s, limit, entryMatcher(k)) {
		event := Event{Time: e.Time, What: words.ActWord(e.Act) + " on " + e.Node,
			Path: paths.AuditEntry(e.Seq), By: e.Actor.String()}
		if what := signedWords(e, k); what != "" {
			event.What = what + " on " + e.Node
		}
		if e.Result != model.Done {
			event.Result = words.ShownResult(e.Result, e.Reason)
		}
		list = append(list, event)
	}

	newestFirst := func(a, b Event) int { return b.Time.Compare(a.Time) }
	slices.SortStableFunc(list, newestFirst)
	list = append(list[:min(len(list), limit)], exportEvents(s, k)...)
	slices.SortStableFunc(list, newestFirst)
	return list
}

// exportEvents returns an event for each recipient of a key, also from other slots.
func exportEvents(s *state.State, k *coverage.KeyCoverage) (list []Event) {
	for _, e := range state.ExportedKeys(s, k.Key.Fingerprint) {
		list = append(list, Event{Time: e.Time, What: words.Exported(e), By: e.By})
	}
	return list
}

// signedWords names the certificate that a CA key has signed or revoked for another key. It is empty for other entries.
func signedWords(e model.Entry, k *coverage.KeyCoverage) string {
	subject, signed := strings.CutPrefix(e.Related, model.RelatedCertificate)
	keys := e.Keys.Items()
	if e.Scoped {
		signed = signed && keys[len(keys)-1] == k.Key.Fingerprint
	} else {
		subject, signed = legacySubject(e, k)
	}

	verb := " signed"
	if e.Act == "certificate.revoke" {
		verb = " revoked"
	}

	switch {
	case !signed:
		return ""
	case subject == "":
		return "Certificate of another key" + verb
	}
	return "Certificate for " + subject + verb
}

// entryMatcher returns a function that selects the audit entries about a key. It must be called for the newest entry first. It omits the
// export and import of packages, which packageEvents lists. An entry is Scoped if it lists its keys in a field.
func entryMatcher(k *coverage.KeyCoverage) func(model.Entry) bool {
	legacy := legacyMatcher(k)
	slot := "slot/" + k.Slot
	return func(e model.Entry) bool {
		if !e.Scoped {
			return legacy(e)
		}
		here := e.Object == slot && e.Act != "sync.build" && e.Act != "sync.import"
		return (here || e.Act == "certificate.issue") && slices.Contains(e.Keys.Items(), k.Key.Fingerprint) // a CA also signs in other slots
	}
}

func copyEvents(s *state.State, k *coverage.KeyCoverage) (list []Event) {
	for _, node := range slices.Sorted(maps.Keys(s.Keys[k.Slot])) {
		inventory := s.Keys[k.Slot][node]
		if h, has := inventory.List().Lookup(k.Key.Fingerprint); has {
			list = append(list, Event{Time: h.Since, What: "First seen on " + node})
		}
		if gone, removed := inventory.Gone[k.Key.Fingerprint]; removed {
			list = append(list, Event{Time: gone.At, What: "Removed on " + node})
		}
	}
	return list
}

// packageEvents returns events for whole packages: only the receipt has the result for each key.
func packageEvents(s *state.State, k *coverage.KeyCoverage) (list []Event) {
	for _, id := range slices.Sorted(maps.Keys(s.Packages)) {
		p := s.Packages[id]
		if p.Slot != k.Slot || !slices.Contains(p.Keys, k.Key.Fingerprint) {
			continue
		}

		from := p.Source
		if p.Backup != nil {
			from = "a backup"
			if p.Backup.Escrow {
				from = "escrow"
			}
		}

		list = append(list, Event{Time: p.Created, What: fmt.Sprintf("Package created from %s for %s", from, listNodes(p.Receivers)),
			Path: paths.Package(p.SHA256), By: p.By})
		for _, node := range p.Receivers {
			if r, ok := p.Receipts[node]; ok {
				what := fmt.Sprintf("Package from %s imported on %s", from, node)
				if n := r.Failed + r.Conflicts; n > 0 {
					what = fmt.Sprintf("Package from %s: %d of %s not imported on %s", from, n, words.Plural(len(p.Keys), "key"), node)
				}
				list = append(list, Event{Time: r.Time, What: what, Path: paths.Receipt(p.ID, node)})
			}
			if r, ok := p.Refusals[node]; ok {
				list = append(list, Event{Time: r.Time, What: fmt.Sprintf("Package from %s refused on %s", from, node), Path: paths.Package(p.SHA256)})
			}
		}
	}

	return list
}
