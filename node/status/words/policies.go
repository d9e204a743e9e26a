package words

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/access/approvals"
)

// maxPolicyNames limits the actions that a sentence names.
const maxPolicyNames = 4

// PolicyList names some actions in quotation marks, and counts the rest.
func PolicyList(acts []string) string {
	var names []string
	for _, act := range acts {
		names = append(names, "“"+PolicyWord(act)+"”")
	}
	if len(names) > maxPolicyNames {
		return text.Some(names, maxPolicyNames-1)
	}
	return And(names)
}

// SetDifferences says how the policies differ from a set. It is silent on a set that is far from being in force.
func SetDifferences(set approvals.SetView) (sentences []string) {
	if !set.InForce && !set.Partial() {
		return nil
	}

	if len(set.Lacks) > 0 {
		sentences = append(sentences, "The set lacks a policy on "+PolicyList(set.Lacks)+".")
	}
	if len(set.Differs) > 0 {
		sentences = append(sentences, "More or other approvals than the set asks for are needed for "+PolicyList(set.Differs)+".")
	}
	if len(set.Further) > 0 {
		sentences = append(sentences, "Beyond the set, approval is needed for "+PolicyList(set.Further)+".")
	}
	return sentences
}

// A Required is one line of what a request needs.
type Required struct {
	Text string
	Has  int // the approvals that count so far
}

// Requirements is Requirement for a list. Under a set, one request can answer to dozens of policies, so many that ask for the same
// approvals share a line.
func Requirements(list []model.Requirement) (lines []Required) {
	for _, r := range list {
		var alike []string
		for _, other := range list {
			act := other.Act
			other.Act = r.Act
			if other == r {
				alike = append(alike, act)
			}
		}

		line := Required{Requirement(r), r.Has}
		if len(alike) > maxPolicyNames && !r.Officer {
			line.Text = fmt.Sprintf("%s, under the policies on %s.", requiredApprovers(r), PolicyList(alike))
		}
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// PolicyObject words the object of a request or an audit entry if that is a policy or a set, such as "policy/key.destroy".
func PolicyObject(object string) (string, bool) {
	name, isPolicy := strings.CutPrefix(object, "policy/")
	if _, err := model.PolicySetNamed(name); err == nil {
		return "set of policies " + name, isPolicy
	}
	return "policy on “" + model.PlainAct(name) + "”", isPolicy
}

// PlainPolicy is PolicyObject for texts that show any other object as it is stored.
func PlainPolicy(object string) string {
	plain, isPolicy := PolicyObject(object)
	if !isPolicy {
		return object
	}
	return plain
}

// ownPolicy matches the action in the detail of a command about a slot's policy.
var ownPolicy = regexp.MustCompile(`^its own policy on ([a-z.-]+)`)

func plainOwnPolicy(detail string) string {
	m := ownPolicy.FindStringSubmatch(detail)
	if m == nil {
		return detail
	}
	return "its own policy on “" + model.PlainAct(m[1]) + "”" + detail[len(m[0]):]
}
