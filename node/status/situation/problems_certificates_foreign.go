package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/status/paths"
)

// certificateForeign is only a note, because some programs store the chain of a key under its ID on purpose.
var certificateForeign = define(Kind{Code: "certificate_of_another_key", severity: Info,
	Says:   "A key in slot {subject} is stored with the certificate of another key.",
	plural: "Keys in the slots {subjects} are stored with certificates of other keys.",
	remedy: "Programs such as Java pair keys and certificates by their IDs, and may make signatures that do not verify. " +
		"The key's page names the certificate, and says what to do."})

// foreignCertificateProblems reports, for each slot, the keys whose ID the certificate of another key has too.
func (v *Situation) foreignCertificateProblems() (list []Problem) {
	for _, slot := range slices.Sorted(maps.Keys(v.certified)) {
		var labels []string
		path := ""
		for _, k := range v.certified[slot] {
			if _, destroyed := v.State.Destruction(slot, k.fingerprint); k.foreign != "" && !destroyed {
				labels = append(labels, k.foreign)
				path = paths.Key(slot, k.fingerprint)
			}
		}
		if len(labels) == 0 {
			continue
		}

		p := certificateForeign.problem("", slot).withLink(path, "Show key")
		if len(labels) > 1 {
			p = p.withLink(KeyFilter{Slot: slot}.Path("/keys"), "Show keys")
		}

		slices.Sort(labels)
		list = append(list, p.withText("%s %s in slot %s %s stored with the certificate of another key.",
			inflect(len(labels), "Key", "Keys"), some(labels), slot, inflect(len(labels), "is", "are each")))
	}
	return list
}
