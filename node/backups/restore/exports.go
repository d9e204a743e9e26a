// This file carries the records of exports with the keys that are restored, so that a key names its recipients in each cluster.

package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

const exportsUnread = "the settings in this backup cannot be read, so its keys will not list the other systems to which they were exported"

// exportsIn returns the records of exports in a backup, by key. then returns the backup's state. It is not read if the cluster has passed
// through it, because the cluster then knows how each of its open exports has ended.
func exportsIn(s *state.State, m backup.Manifest, then func() (*state.State, error)) (map[string][]model.Exported, error) {
	if m.Cluster.ID == s.Cluster.ID && includes(s, m) {
		return nil, nil
	}
	state, err := then()
	if err != nil {
		return nil, err
	}

	records := map[string][]model.Exported{}
	for _, e := range histories.Exported(state) {
		records[e.Key] = append(records[e.Key], e)
	}
	return records, nil
}

// StateIn verifies a backup, and returns its state.
func StateIn(from *backup.File, code *backup.Code) (*state.State, error) {
	c, err := Inspect(from, code)
	if err != nil {
		return nil, err
	}
	return c.State, nil
}

// newExports returns the records that some keys bring into a slot, and that s lacks.
func (r openBackup) newExports(s *state.State, slot string, prints []string) (list []model.Exported) {
	for _, fp := range prints {
		for _, e := range r.exported[fp] {
			if state.ExportAdds(e, s) {
				list = append(list, e.In(slot))
			}
		}
	}
	return list
}

// adoptExports adds records to the cluster's, in parts. It runs within the act that restores their keys.
func (rs *Restores) adoptExports(ctx context.Context, slot string, records []model.Exported) error {
	for part := range slices.Chunk(records, model.MaxAdopted) {
		if err := rs.h.Apply(ctx, &commands.AdoptExported{Slot: slot, Exported: part}, rs.h.Self()); err != nil {
			return fmt.Errorf("recording the exports of the keys: %w", err)
		}
	}
	return nil
}
