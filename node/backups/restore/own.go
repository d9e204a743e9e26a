// This file lets the restore of a cluster combine two backups. Only a node's own backup has the codes for its HSM, but another node's
// backup may have a later state.

package restore

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/base/acts"
)

// UseOwn names the backup with the codes for this machine's HSM, until the next upload.
func (u *Upload) UseOwn(path string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.own = path
}

// Fits reports whether the node that created a backup has the same identity, tokens and codes in a later state.
func (c *Contents) Fits(later *state.State) bool {
	node := c.Secrets.Node
	then := c.State
	changed := func(label string) bool {
		a := then.Slots[label].Seats[node]
		b := later.Slots[label].Seats[node]
		return a.Serial != b.Serial || a.Mode != b.Mode || a.Kept != b.Kept || a.Generation != b.Generation || !a.CodeSince.Equal(b.CodeSince)
	}
	return later.Nodes[node].Key == then.Nodes[node].Key && bytes.Equal(later.Cluster.Owner, then.Cluster.Owner) &&
		later.Backup.Code.Digest() == then.Backup.Code.Digest() && !slices.ContainsFunc(append(then.Labels(), later.Labels()...), changed)
}

// unlock opens the uploaded backup. If UseOwn has named another backup, the node's secrets come from that one. The caller clears the
// result.
func (u *Upload) unlock(typed []byte) (*Contents, error) {
	c, err := unlock(u.from, typed)
	if err != nil || u.own == "" {
		return c, err
	}

	r, size, err := files.OpenRegular(u.own)
	if err != nil {
		return c, err
	}
	defer r.Close()

	if c.Own, err = backup.Read(r, size); err != nil {
		return c, acts.Refusing(err)
	}

	own, err := unlock(c.Own, typed)
	defer own.clear()
	if err == nil && !own.Fits(c.State) {
		err = acts.Refuse("the backup of %s does not fit the later one: restore from its own backup alone", own.Secrets.Node)
	}
	c.Secrets, own.Secrets = own.Secrets, c.Secrets
	return c, err
}
