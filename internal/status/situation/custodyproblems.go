package situation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/webconf/paths"
)

// custodyProblems are shared codes that too few custodians can rebuild, or of which a lost card has a share, and lost cards for backups.
func (v *Situation) custodyProblems() (list []Problem) {
	s := v.State
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		splits := s.Slots[label].Custody
		if i := slices.IndexFunc(splits, func(p cluster.Split) bool { return len(p.Nodes) > 0 && s.Live(label, p) < p.Threshold }); i >= 0 {
			list = append(list, Problem{custodiansLacking.of("", label), Bad,
				fmt.Sprintf("Too few custodians can activate slot %s: %d of the %d that are needed.", label, s.Live(label, splits[i]), splits[i].Threshold),
				"Its keys are lost once it closes. Give the custodians back their accounts and roles, or have them register their smart cards again. Otherwise copy the keys to a node that has the slot in another mode.",
				paths.Custody(label), "Show custodians"})
		}
		var stray []string
		for _, p := range splits {
			stray = append(stray, s.StrayCards(p)...)
		}
		slices.Sort(stray)
		if stray = slices.Compact(stray); len(stray) > 0 {
			list = append(list, Problem{cardStray.of("", label), Warn,
				fmt.Sprintf("The code of slot %s has a share on %s that its custodian no longer has: %s.", label, words.Plural(len(stray), "smart card"), some(stray)),
				"With its PIN and the disk of a node, such a card still counts as one custodian. Give the slot a new code on all its nodes.", paths.Custody(label), "Show custodians"})
		}
	}
	for _, k := range s.Backup.Cards.Known {
		if k.Lost && k.Share > 0 {
			list = append(list, Problem{cardLost.of("", k.Check()), Warn, fmt.Sprintf("The smart card %s of %s was reported lost, and still opens the keys in new backups.", k.Check(), k.Holder),
				"A security officer has to replace it for backups, too.", paths.Card(k.Check()), "Show card"})
		}
	}
	return list
}
