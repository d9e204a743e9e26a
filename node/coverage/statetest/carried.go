package statetest

import (
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// OnNodesOnly returns the state with all stored backups on the machines of their nodes.
func OnNodesOnly(s *state.State) *state.State {
	next := *s
	next.Backup.Runs = map[string][]model.BackupRun{}
	for node, runs := range s.Backup.Runs {
		for _, r := range runs {
			r.Local = true
			next.Backup.Runs[node] = append(next.Backup.Runs[node], r)
		}
	}

	next.Backup.Keys = map[string]model.BackedUp{}
	for name, b := range s.Backup.Keys {
		b.Files = slices.Clone(b.Files)
		for i := range b.Files {
			b.Files[i].Local = true
		}
		next.Backup.Keys[name] = b
	}
	return &next
}

// WithCarried returns the state after anna has recorded a place of root.tar, a drilled backup of all that the first node has now.
func WithCarried(s *state.State, place string) *state.State {
	f := model.DrilledFile{SHA256: strings.Repeat("5a", 32), Name: "root.tar", ID: "carried", Node: Node(0), Created: s.Cluster.Created,
		Drilled: s.Cluster.Created, Opens: catalog.Opens(s), Guards: catalog.Guards(s), Signed: catalog.Signed(s),
		Places: []model.KeptAt{{Place: place, File: "root.tar", By: "account/anna", Time: s.Cluster.Created}}}

	next := *s
	next.Backup.Files = Set(s.Backup.Files, f.SHA256, f)
	for slot, nodes := range s.Keys {
		held := nodes[f.Node].List().Map()
		keys := model.ProvedKeys{Slot: slot, Keys: catalog.KeysOf(slices.Collect(maps.Keys(held)), held)}
		next.Backup.Proved = Set(next.Backup.Proved, f.SHA256+" "+slot, keys)
	}
	return &next
}
