package situation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/apps"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/words"
)

// stoppedRestarts lists applications whose restart is postponed until something is fixed, with one problem for each cause.
func (v *Situation) stoppedRestarts() []Problem {
	var list []Problem
	for _, name := range slices.Sorted(maps.Keys(v.AppHolds)) {
		var holds []apps.Hold
		nodes := map[apps.Hold][]string{}
		for _, node := range slices.Sorted(maps.Keys(v.AppHolds[name])) {
			h := v.AppHolds[name][node]
			if h.Stopped() && nodes[h] == nil {
				holds = append(holds, h)
			}
			nodes[h] = append(nodes[h], node)
		}
		for _, h := range holds {
			list = append(list, Problem{restartPostponed.of("", name), Warn, fmt.Sprintf("The restart of application %s on %s is postponed, because %s", name, words.And(nodes[h]), words.Stopped(h.Cause)),
				fmt.Sprintf("During this time it may not see new keys, certificates or codes. %s To restart it anyway, use its page or \"keyferry apps restart %s\" on the node.", h.Remedy, name),
				paths.Application(name), "Show application"})
		}
	}
	return list
}
