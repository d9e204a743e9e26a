// This file records where people keep downloaded backups.

package backups

import (
	"context"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
)

// Carry records, on the actor's word, a place at which the drilled file with a digest is kept under a name.
func (b *Backups) Carry(ctx context.Context, caller callers.Caller, sha256, name, place string) error {
	carry := &commands.CarryBackup{SHA256: sha256, Name: strings.TrimSpace(name), Place: strings.TrimSpace(place), Once: caller.Once}
	_, err := b.h.Cluster.Apply(ctx, carry, caller)
	return err
}

// ForgetCarried removes one place of a carried backup or, if place is empty, all of them.
func (b *Backups) ForgetCarried(ctx context.Context, caller callers.Caller, sha256, place string) error {
	name := b.h.State().Backup.Files[sha256].Name
	_, err := b.h.Cluster.Apply(ctx, &commands.ForgetCarried{SHA256: sha256, Name: name, Place: place}, caller)
	return err
}
