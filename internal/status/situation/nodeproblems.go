package situation

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node"
)

// identityProblems are certificates that people have to replace, while there is time for it or after.
func (v *Situation) identityProblems() []Problem {
	var list []Problem
	say := func(id Identity, what, whose string, ends time.Time, remedy string) {
		switch left := ends.Sub(v.Now); {
		case ends.IsZero() || left >= node.CertificateWarning:
		case left <= 0:
			list = append(list, Problem{id, Bad, fmt.Sprintf("%s%s expired %s.", what, whose, words.Relative(ends, v.Now)), remedy, "/identity", "Show trust"})
		default:
			list = append(list, Problem{id, Warn, fmt.Sprintf("%s%s expires %s.", what, whose, words.Relative(ends, v.Now)), remedy, "/identity", "Show trust"})
		}
	}
	say(ownerExpires.of("", ""), "The owner certificate of the cluster", "", v.OwnerEnds, "When it expires, all identities become invalid: nodes reject packages and connections. Replace the owner before that day.")
	for _, name := range v.Names() {
		remedy := "From then on, the other nodes reject its packages and connections. Renew its identity certificate on that node before that day."
		if ends := v.IdentityEnds[name]; !ends.After(v.Now) && len(v.State.Nodes) > 1 {
			remedy = "Since then, the other nodes reject its packages and connections. " + node.EndedRemedy(name)
		}
		say(identityExpires.of(name, ""), "The identity certificate of ", name, v.IdentityEnds[name], remedy)
		if host := v.Unnamed[name]; host != "" {
			list = append(list, Problem{identityUnnamed.of(name, ""), Warn, fmt.Sprintf("The identity certificate of %s is not valid for %s, so browsers show a warning if they get the node's own certificate there.", name, host),
				"Renew its identity certificate on that node. The new certificate includes the current host names of the node.", "/identity", "Show trust"})
		}
	}
	return list
}

// theftProblems: compromised keys are a problem until somebody has dealt with them.
func (v *Situation) theftProblems() []Problem {
	var list []Problem
	for _, r := range v.State.Stolen {
		if n := r.Open(); n > 0 {
			list = append(list, Problem{nodeStolen.of("", r.Node), Bad, fmt.Sprintf("%s of %s, which was declared stolen, may be compromised.", words.Plural(n, "key"), r.Node),
				"Replace the keys, revoke their certificates, and mark them as resolved on the page Stolen nodes.", "/cluster/stolen", "Show keys"})
		}
	}
	return list
}
