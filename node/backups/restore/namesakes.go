package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
)

// maxNamesakes limits the keys that are named. Programs can give one label to thousands of key pairs.
const maxNamesakes = 5

// A namesake is a key that has the ID or the label of an absent key.
type namesake struct {
	fingerprint string
	id, label   bool     // which names it has taken; neither if the two may share the label
	nodes       []string // where it has them; a node that is down has not followed a rename
	known       string   // its label on the first of those nodes
}

// NamesakeWarnings returns the lines of Namesakes.
func (k AbsentKey) NamesakeWarnings() []string {
	if k.Namesakes == "" {
		return nil
	}
	return strings.Split(k.Namesakes, "\n")
}

// namesakeWarnings returns a warning for each namesake of an absent key. here is the node that would restore it.
func namesakeWarnings(s *state.State, slot, here string, absent model.Held) []string {
	found := namesakesOf(s, slot, absent)

	var warnings []string
	for _, fp := range slices.Sorted(maps.Keys(found)) {
		if len(warnings) == maxNamesakes {
			return append(warnings, fmt.Sprintf("in all, %d keys have its label or ID.", len(found)))
		}
		warnings = append(warnings, found[fp].warning(here))
	}
	return warnings
}

// namesakesOf returns the namesakes of an absent key by their fingerprints, except those that are being destroyed.
func namesakesOf(s *state.State, slot string, absent model.Held) map[string]namesake {
	found := map[string]namesake{}
	for _, node := range slices.Sorted(maps.Keys(s.Keys[slot])) {
		for fp, h := range s.Keys[slot][node].List().All() {
			sameID := absent.ID != "" && h.ID == absent.ID
			sameLabel := absent.Label != "" && h.Label == absent.Label
			if fp == absent.Fingerprint || (!sameID && !sameLabel) {
				continue
			}
			if _, destroyed := s.Destruction(slot, fp); destroyed {
				continue
			}

			n, seen := found[fp]
			if !seen {
				n = namesake{fingerprint: fp, known: h.Label}
			}
			n.id = n.id || sameID
			n.label = n.label || absent.LabelClashes(h)
			n.nodes = append(n.nodes, node)
			found[fp] = n
		}
	}
	return found
}

func (n namesake) warning(here string) string {
	fingerprint := acts.Short(n.fingerprint)
	if !n.id && !n.label {
		return fmt.Sprintf("another key pair has the same label. Its fingerprint begins with %s. "+
			"That does not prevent a restore, but Java and EJBCA cannot tell the two keys apart until you rename one.", fingerprint)
	}

	names, flags := "ID", "--id"
	switch {
	case n.id && n.label:
		names, flags = "label and ID", "--label and --id"
	case n.label:
		names, flags = "label", "--label"
	}

	which := "another key"
	if n.known != "" {
		which += fmt.Sprintf(", %q,", n.known)
	}
	taken := fmt.Sprintf("%s has the same %s on %s. Its fingerprint begins with %s.", which, names, text.Some(n.nodes, 5), fingerprint)

	if slices.Contains(n.nodes, here) {
		return taken + fmt.Sprintf(` Rename it first, with "keyferry keys rename" and %s.`, flags)
	}
	return taken + " That does not prevent a restore on " + here + ". " +
		"But a node gets the restored key only after a rename of the other key has reached it."
}
