// This file reads the state of the cluster and the secrets of the node from a backup, with its recovery code.

package restore

import (
	"compress/gzip"
	"encoding/json"
	"io"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Contents holds the parts of a backup that the recovery code has verified.
type Contents struct {
	From    *backup.File
	State   *state.State
	Secrets backups.Secrets // of the node that created Own
	Own     *backup.File    // From, unless UseOwn has named another; its parts cannot be read
	Code    *backup.Code
	Keys    []model.FoundKey // which backups have the keys

	Decided func() // discards the upload once the node is committed to it
}

func (c *Contents) clear() {
	c.Secrets.Clear()
	if c.Code != nil {
		c.Code.Clear()
	}
}

// unlock opens a backup. The caller clears the result.
func unlock(from *backup.File, typed []byte) (*Contents, error) {
	if from == nil {
		return nil, acts.Refuse("no backup was brought to this node, or it was too long ago: bring the file first")
	}

	c := &Contents{From: from, Own: from}
	var err error
	if c.Code, err = backup.ParseCode(typed); err != nil {
		return c, acts.Refusing(err)
	}
	if err := from.Believe(c.Code); err != nil {
		return c, acts.Refusing(err)
	}
	if c.State, err = readState(from, c.Code); err != nil {
		return c, err
	}
	if err := readPart(from, backup.KindNode, c.Code, func(r io.Reader) error { return json.NewDecoder(r).Decode(&c.Secrets) }); err != nil {
		return c, err
	}

	if m := from.Manifest; c.State.Cluster.ID != m.Cluster.ID || c.Secrets.Node != m.Node || c.State.Nodes[m.Node].Name == "" {
		return c, acts.Refuse("the parts of the backup are not of one cluster and node: it cannot be restored")
	}
	return c, nil
}

// readState reads the state of the cluster in a backup.
func readState(from *backup.File, code *backup.Code) (s *state.State, err error) {
	err = readPart(from, backup.KindState, code, func(r io.Reader) error {
		z, err := gzip.NewReader(r)
		if err != nil {
			return err
		}
		if s, err = state.ReadBackup(z); err != nil {
			return err
		}
		return z.Close()
	})
	return s, err
}

// readPart passes a part of a backup to read, and then reads it to its end, where its digest is compared again.
func readPart(from *backup.File, kind string, code *backup.Code, read func(io.Reader) error) error {
	p, err := from.Manifest.Part(kind)
	if err != nil {
		return acts.Refusing(err)
	}

	r, err := from.Open(p, code)
	if err == nil {
		err = read(r)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, r)
	}
	if err != nil {
		return acts.Refuse("the part %s of the backup cannot be read: %w", kind, err)
	}
	return nil
}
