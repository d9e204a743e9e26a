package keylist

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// Audit entries from before protocol 6 name their keys only in their details.

// legacySubject returns the subject of a certificate that the key has signed or revoked for another one.
func legacySubject(e model.Entry, k *coverage.KeyCoverage) (subject string, signed bool) {
	about, parts := issuing.PartsIn(e.Act, e.Detail)
	if i := slices.IndexFunc(parts, func(p issuing.Part) bool { return p.Name == "Subject" }); i >= 0 {
		subject = parts[i].Values[0]
	} else if e.Act == "certificate.revoke" {
		_, subject, _ = strings.Cut(e.Detail, ", subject ")
	}
	if subject == "empty" || subject == "not known" {
		subject = ""
	}
	return subject, e.Act == "certificate.revoke" || (e.Act == "certificate.issue" && !strings.Contains(about, "fingerprint "+acts.Short(k.Key.Fingerprint)))
}

// legacyMatcher returns a function that selects the audit entries that name a key. It must be called for the newest entry first.
//
// The creation of a key has two entries with the same ActID: the beginning has the label and ID, and the end has the fingerprint. Older
// versions wrote no fingerprint. The creation is then the last one with the key's names that began before the key was seen.
func legacyMatcher(k *coverage.KeyCoverage) func(model.Entry) bool {
	short := acts.Short(k.Key.Fingerprint)
	label := fmt.Sprintf(" key %q, ", k.Key.Label)
	slot := "slot/" + k.Slot

	found := false                    // the creation of the key was found
	unidentified := map[string]bool{} // by ActID: the creation succeeded, but its end has no fingerprint
	return func(e model.Entry) bool {
		switch {
		case e.Object == slot && e.Act == "key.create":
			switch {
			case found:
				return false
			case e.Result != model.Started && e.ActID != "": // the end of a creation
				found = e.Detail == acts.KeyCreated(k.Key.Fingerprint)
				unidentified[e.ActID] = e.Result == model.Done && !strings.HasPrefix(e.Detail, acts.KeyCreatedPrefix)
			case (e.ActID != "" && !unidentified[e.ActID]) || e.Time.After(k.Since): // its end has ruled it out, or it began after the key was seen
			case strings.Contains(e.Detail, label+"ID "):
				found = strings.Contains(e.Detail, label+"ID "+k.Key.ID+",")
			default:
				found = strings.Contains(e.Detail, label) && k.Since.Sub(e.Time) < time.Hour
			}
			return found
		case e.Object == slot, e.Act == "certificate.issue": // a CA also signs for keys in other slots
			return strings.Contains(e.Detail, short)
		}

		return false
	}
}
