package situation

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// An Identity says which problem it is. It is the same on every node that sees the problem, does not change with the times and
// counts in its text, and never contains the label of a key.
type Identity struct {
	ID      string `json:"id"`                // the same on every node, for as long as the problem lasts
	Kind    string `json:"kind"`              // the kind of problem, for programs
	Node    string `json:"node,omitempty"`    // the node that it concerns
	Subject string `json:"subject,omitempty"` // the slot, module, application, destination or account that it concerns

	// Parts is set where one sentence sums up problems that begin and end separately.
	Parts *[]Problem `json:"parts,omitempty"` // a pointer, to keep Problem comparable
}

// A Kind is a sort of problem. Each has a row in docs/guides/notifications.md.
type Kind struct {
	Code string

	// Says is the problem in a sentence that cannot name a key. {node} and {subject} are replaced.
	Says string

	// Plain declares that the text and remedy of such a problem consist only of fixed words, numbers, and the names of nodes and
	// subjects. Text of an error may contain anything. Without Plain, messages have the sentence of Says instead.
	Plain bool

	// Local is set if only the node itself knows of such a problem.
	Local bool

	// visible reports whether the problem would be listed if it still existed. nil: always.
	visible func(*Situation, Identity) bool
}

var kinds = map[string]*Kind{}

func define(k Kind) *Kind {
	if kinds[k.Code] != nil {
		panic("two kinds of problem have the code " + k.Code)
	}
	kinds[k.Code] = &k
	return &k
}

// Kinds returns all kinds, ordered by code.
func Kinds() (list []Kind) {
	for _, k := range kinds {
		list = append(list, *k)
	}
	slices.SortFunc(list, func(a, b Kind) int { return strings.Compare(a.Code, b.Code) })
	return list
}

// KindOf returns the kind with a code. A newer node may know more kinds; those get a general sentence.
func KindOf(code string) Kind {
	if k := kinds[code]; k != nil {
		return *k
	}
	return Kind{Code: code, Says: "There is a problem of the kind " + code + ".", visible: func(*Situation, Identity) bool { return false }}
}

// Sentence returns Says for a node and subject.
func (k Kind) Sentence(node, subject string) string {
	return strings.NewReplacer("{node}", node, "{subject}", subject).Replace(k.Says)
}

// of identifies a problem of this kind. The details tell apart problems with the same node and subject, and go only into the ID.
func (k *Kind) of(node, subject string, details ...string) Identity {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", node, subject, details))
	return Identity{ID: fmt.Sprintf("%s-%x", k.Code, sum[:6]), Kind: k.Code, Node: node, Subject: subject}
}

// ofAll identifies a problem that sums up several of one kind.
func ofAll(parts []Problem) Identity {
	if len(parts) == 1 {
		return parts[0].Identity
	}
	var ids []string
	for _, p := range parts {
		ids = append(ids, p.ID)
	}
	id := kinds[parts[0].Kind].of("", "", ids...)
	id.Parts = &parts
	return id
}

// Separate replaces each problem that sums up others by its parts.
func Separate(list []Problem) (all []Problem) {
	for _, p := range list {
		if p.Parts == nil {
			all = append(all, p)
		} else {
			all = append(all, *p.Parts...)
		}
	}
	return all
}
