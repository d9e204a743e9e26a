package node

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// refusedEntries are what the trail says of refused packages: who, which, why.
func refusedEntries(m *Member) (list []string) {
	for _, e := range m.State().Audit {
		if e.Act == model.NotePackageRefused {
			list = append(list, strings.Join([]string{e.Actor.String(), e.Node, e.Object, e.Result, e.Detail}, " "))
		}
	}
	return list
}
