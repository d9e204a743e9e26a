package slots

import (
	"context"

	"github.com/keyferry/keyferry/cluster"
)

// SetPartition sets the display name, the uses and the accounts of a slot.
func (s *Slots) SetPartition(ctx context.Context, actor cluster.Actor, c *cluster.SetPartition) (cluster.Partition, error) {
	if _, err := s.h.Cluster.Apply(ctx, c, actor); err != nil {
		return cluster.Partition{}, err
	}
	return s.h.State().Slots[c.Slot].Partition, nil
}
