// This file lists the backups at the node's destinations, and fetches one, without hanging on a destination that does not answer.

package backups

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Stored is a backup file at one of this node's destinations or, without File, a destination that cannot be listed.
type Stored struct {
	Target  string    `json:"target"` // the name of the destination
	File    string    `json:"file"`
	Size    int64     `json:"size"` // in bytes
	Cluster string    `json:"cluster,omitempty"`
	Node    string    `json:"node,omitempty"` // the node that created it
	Created time.Time `json:"created,omitzero"`
	Error   string    `json:"error,omitempty"` // why it cannot be read

	NoKeys bool `json:"no_keys,omitempty"` // its manifest was read, and lists no keys
}

const listTimeout = 20 * time.Second

// List finds the backups at this node's destinations, including those of other nodes. It does not verify them. A destination
// that fails does not hide the others: it has an entry with an Error and no File, and the error names all such destinations.
func (b *Backups) List(ctx context.Context) ([]Stored, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()

	targets := b.all()
	found := make([][]Stored, len(targets))
	var all sync.WaitGroup
	for i, t := range targets {
		all.Go(func() {
			files, err := t.list(ctx)
			if err != nil {
				found[i] = []Stored{{Target: t.Name, Error: acts.Line(err.Error())}}
			}
			for _, f := range files {
				found[i] = append(found[i], b.stored(t.Name, f))
			}
		})
	}
	all.Wait()

	list := append([]Stored{}, slices.Concat(found...)...)
	return list, Unlisted(list)
}

// Unlisted returns an error that says why destinations in a result of List could not be listed, if there are any.
func Unlisted(list []Stored) error {
	var reasons []string
	for _, s := range list {
		if s.File == "" {
			reasons = append(reasons, fmt.Sprintf("the backups in %s cannot be listed: %s", s.Target, s.Error))
		}
	}
	if reasons == nil {
		return nil
	}
	return acts.Refuse("%s", strings.Join(reasons, "; "))
}

// stored describes a file. For files on a server, only the name and size are known.
func (b *Backups) stored(place string, f File) Stored {
	s := Stored{Target: place, File: f.Name, Size: f.Size, Cluster: f.Manifest.Cluster.Name, Node: f.Manifest.Node, Created: f.Manifest.Created}
	if _, err := f.Manifest.Part(backup.KindKeys); err != nil && f.Manifest.ID != "" {
		s.NoKeys = true
	}
	if f.Err != nil {
		s.Error = f.Err.Error()
	}

	state := b.h.State()
	if f.Manifest.ID == "" && f.Err == nil {
		for name := range state.Nodes {
			if strings.HasPrefix(f.Name, backup.FilePrefix(state.Cluster.Name, name)) && strings.HasSuffix(s.Node, "-"+name) {
				s.Cluster = state.Cluster.Name
				s.Node = name
			}
		}
	}

	return s
}

func (t *target) list(ctx context.Context) ([]File, error) {
	var files []File
	err := within(ctx, t.Destination, func() (err error) {
		files, err = t.Destination.List(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	return files, nil
}

// within stops waiting for f when ctx ends: a network file system may never answer. After an error, f may still be running.
func within(ctx context.Context, p Destination, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%s does not answer: check the disk or the network", p)
	}
}

// targetNamed returns the destination with a name.
func (b *Backups) targetNamed(name string) (*target, error) {
	var names []string
	for _, t := range b.all() {
		if t.Name == name {
			return t, nil
		}
		names = append(names, t.Name)
	}
	return nil, acts.Refuse("node %s has no destination for backups with the name %q: it has %s",
		b.h.Name(), acts.Clipped(name), cmp.Or(strings.Join(names, ", "), "none"))
}

// Fetch gets a backup from one of this node's destinations: "nas/keyferry-pki-node1-20261218T020000Z.tar", as List has it. The caller
// closes the copy, which is on this node's disk.
func (b *Backups) Fetch(ctx context.Context, stored string) (*os.File, int64, error) {
	place, name, _ := strings.Cut(stored, "/")
	t, err := b.targetNamed(place)
	if err != nil {
		return nil, 0, err
	}

	type fetched struct {
		f    *os.File
		size int64
		err  error
	}

	done := make(chan fetched, 1)
	go func() { // a network disk may never answer
		var r fetched
		in, err := t.Open(ctx, name)
		r.err = err
		if err == nil {
			defer in.Close()
			r.f, r.size, r.err = b.Hold(in)
		}
		done <- r
	}()

	select {
	case r := <-done:
		if r.err != nil {
			return nil, 0, DestinationError{acts.Refuse("the backup cannot be read from %s: %w", place, r.err)}
		}
		return r.f, r.size, nil
	case <-ctx.Done():
		go func() {
			if r := <-done; r.f != nil {
				r.f.Close()
			}
		}()
		return nil, 0, DestinationError{acts.Refuse("the destination %s does not answer (%w): "+
			"check the disk or the network, or choose a backup from another one", place, ctx.Err())}
	}
}

// Newest returns up to limit of the newest backups, without those that cannot be read.
func Newest(list []Stored, limit int) []Stored {
	list = slices.DeleteFunc(slices.Clone(list), func(s Stored) bool { return s.Error != "" })
	slices.SortStableFunc(list, func(a, b Stored) int { return b.Created.Compare(a.Created) })
	return list[:min(len(list), limit)]
}

// Path returns the argument for Fetch.
func (s Stored) Path() string { return s.Target + "/" + s.File }
