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

// A Kind declares a kind of problem. Each is defined above its detector in a problems_*.go file, and has a section in
// docs/reference/alerts.md.
type Kind struct {
	Code string

	// Says is the problem in a sentence that cannot name a key. {node} and {subject} are replaced.
	Says string

	// Plain declares that the text and remedy of such a problem consist only of fixed words, numbers, and the names of nodes and
	// subjects. Text of an error may contain anything. Without Plain, messages have the sentence of Says instead.
	Plain bool

	// Local is set if only the node itself knows of such a problem.
	Local bool

	// A new problem starts with these values and the sentence of Says. Its detector may refine them.
	severity string
	remedy   string // {node} and {subject} are replaced
	link     link

	// These are optional, for an alert with several problems of the kind.
	plural       string // {nodes}, {subjects} and {count} are replaced
	pluralRemedy string

	// visible reports whether the problem would be listed if it still existed. If it is nil, that is always so.
	visible func(*Situation, Identity) bool

	// causes returns the problems that would explain this one, the likeliest first. It may be nil.
	// The compiler rejects a kind that leads back to itself as an initialization cycle.
	causes func(causeIndex, Problem) []problemKey
}

// A link leads to the page where a problem can be resolved.
type link struct{ path, action string }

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
func (k Kind) Sentence(node, subject string) string { return expand(k.Says, node, subject) }

func expand(template, node, subject string) string {
	return strings.NewReplacer("{node}", node, "{subject}", subject).Replace(template)
}

// of identifies a problem of this kind. The details distinguish problems with the same node and subject, and go only into the ID.
func (k *Kind) of(node, subject string, details ...string) Identity {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", node, subject, details))
	return Identity{ID: fmt.Sprintf("%s-%x", k.Code, sum[:6]), Kind: k.Code, Node: node, Subject: subject}
}

// problem returns a problem of this kind with the declared defaults. The arguments are those of the method of.
func (k *Kind) problem(node, subject string, details ...string) Problem {
	p := Problem{Identity: k.of(node, subject, details...), Severity: k.severity, Text: k.Sentence(node, subject)}
	return p.addRemedy("%s", expand(k.remedy, node, subject)).withLink(k.link.path, k.link.action)
}

// ofAll identifies a problem that summarizes several of one kind.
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

// Separate replaces each problem that summarizes others by its parts.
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

// Sees reports whether Problems would list a problem if it existed. Only then does its absence show that it is resolved: the slots
// of a node that is offline are not listed, and neither are the keys that a closed slot lacks.
func (v *Situation) Sees(id Identity) bool {
	k := KindOf(id.Kind)
	if v.excluded() || (k.Local && id.Node != "" && id.Node != v.Node) {
		return false
	}
	return k.visible == nil || k.visible(v, id)
}
