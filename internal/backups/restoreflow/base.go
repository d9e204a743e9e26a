package restoreflow

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/sys/text"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/restore"
)

// An inspected backup is one that the recovery code has verified.
type inspected struct {
	*file
	*restore.Contents
}

// chooseBase returns base, the backup with the latest state, from which the cluster is restored. own is the newest backup of the lost node
// whose HSM this machine has. Either may be zero.
func (f *Flow) chooseBase(ctx context.Context, list []*file, p *Plan) (base, own inspected, err error) {
	seen := map[string]bool{}
	unusable := map[*file]error{}
	for _, from := range list {
		if seen[from.Node] || (base.file != nil && from.Cluster.ID != base.Cluster.ID) {
			continue
		}

		c, why := f.inspect(from)
		if why != nil {
			unusable[from] = why
			if !errors.Is(why, errNoCode) {
				err = cmp.Or(err, acts.Refuse("%s: %w", from.FileName(), why))
			}
			continue
		}

		seen[from.Node] = true
		if has, _ := f.node.HasHSM(ctx, c.Secrets); has && (own.file == nil || from.Node == f.node.Name) { // the preview reports the error
			own = inspected{from, c}
		}
		if base.file == nil || continues(c.State, base.Audit) {
			base = inspected{from, c}
		}
	}

	if base.file == nil {
		return base, own, err
	}

	switch newest := ofCluster(list, base.Cluster.ID)[0]; {
	case errors.Is(unusable[newest], errNoCode):
		p.warn("%s is newer, and needs the recovery code with the check value %s. Without it, later slots, keys and settings are lost.",
			newest.FileName(), fsm.CheckValue(newest.Domain))
	case unusable[newest] != nil:
		p.warn("%s is newer, but cannot be used: %v.", newest.FileName(), unusable[newest])
	}

	if others := len(list) - len(ofCluster(list, base.Cluster.ID)); others > 0 {
		p.warn("Not used: %s of another cluster.", text.Plural(others, "file"))
	}

	if own.file != nil && !own.Fits(base.State) {
		p.warn("%s is newer, but does not fit the last backup of %s, whose HSM this machine has. "+
			"Repeat later changes to accounts, policies and slots, or restore on a new HSM.", base.FileName(), own.Node)
		base = own
	}
	return base, own, nil
}

// continues reports whether a state has audit entries after the last one of a backup. Times do not show that: the backup may be from
// a node that was cut off, or whose clock was wrong.
func continues(s *fsm.State, last backup.Audit) bool {
	i := slices.IndexFunc(s.Audit, func(e fsm.Entry) bool { return e.Seq == last.Seq && e.Hash == last.Hash })
	return i >= 0 && i < len(s.Audit)-1
}
