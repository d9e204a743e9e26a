// This file handles the destinations that people have added for the whole cluster, besides those in the node's configuration file.

package backups

import (
	"context"
	"io"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/internal/errs"
)

// BuiltIn is the name of the destination in the data directory.
const BuiltIn = builtIn

// Added is a destination that a person has added for the whole cluster.
type Added struct {
	DestinationConfig
	Unusable error // why this node must not or cannot use it
}

// Address returns the directory or the URL of a destination.
func (t DestinationConfig) Address() string { return t.Directory + t.S3 + t.SFTP }

// addedTargets returns the targets for the added destinations. It skips those whose name or address is in fixed, the destinations of
// the configuration file.
func (b *Backups) addedTargets(added []Added, fixed []DestinationConfig) (list []*target) {
	for _, a := range added {
		if slices.ContainsFunc(fixed, func(t DestinationConfig) bool { return t.Name == a.Name || t.Address() == a.Address() }) {
			continue
		}
		dest, err := a.destination(b.h.Write)
		if a.Unusable != nil {
			err = a.Unusable
		}
		if err != nil {
			dest = unusable{a.Address(), err.Error()}
		}
		list = append(list, &target{DestinationConfig: a.DestinationConfig, Destination: dest})
	}

	return list
}

// unusable is a destination at which everything fails, so that its backups are reported as missing.
type unusable struct{ address, why string }

func (u unusable) String() string { return u.address }
func (u unusable) err() error     { return errs.Explain(nil, "%s", u.why) }

func (u unusable) Put(context.Context, io.ReaderAt, int64, backup.Manifest) error { return u.err() }
func (u unusable) List(context.Context) ([]File, error)                           { return nil, u.err() }
func (u unusable) Open(context.Context, string) (io.ReadCloser, error)            { return nil, u.err() }

// obstacle returns why the target cannot be used, or "".
func (t *target) obstacle() string {
	u, _ := t.Destination.(unusable)
	return u.why
}
