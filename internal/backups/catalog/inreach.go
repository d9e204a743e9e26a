package catalog

import (
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/coverage"
)

// Closing a slot or sealing a key keeps keys out of later backups. Before either, a local backup suffices only if no remote one is
// possible.

// Unsaved returns the keys of a slot that a backup of a node would protect better than they are now. c is the catalog of that node,
// which the cluster does not know without a majority. remote says that the node has a destination on another machine.
func (c Catalog) Unsaved(s *cluster.State, node, slot string, remote bool) []Key {
	if !coverage.BacksUp(s, slot, node) {
		return nil
	}
	opens := Opens(s)
	own := c.Where(func(r Record) bool { return r.usable(opens) && !(remote && r.Local) })
	return slices.DeleteFunc(OfSlot(s, slot), func(k Key) bool {
		h, has := s.Keys[slot][node].Keys[k.Fingerprint]
		return !has || h.Obstacle != "" || k.enough(remote) || own.edition(slot, k.Fingerprint) == editionOf(h)
	})
}

// Sealable returns the keys among fingerprints whose backup is good enough to be their last.
func Sealable(s *cluster.State, slot string, fingerprints []string) []string {
	remote := false
	for node := range s.Slots[slot].Seats {
		remote = remote || s.Slots[slot].Takes(node) && coverage.BacksUp(s, slot, node) &&
			slices.ContainsFunc(s.Backup.Runs[node], func(r cluster.BackupRun) bool { return !r.Local && r.Target != "" })
	}
	j := newJudge(s, slot)
	return slices.DeleteFunc(slices.Clone(fingerprints), func(fp string) bool { return !j.key(fp).enough(remote) })
}

func (k Key) enough(remote bool) bool { return k.Status == Good || k.Status == Local && !remote }
