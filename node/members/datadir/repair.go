package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// A Scope says how much a repair sets aside.
type Scope int

const (
	Damaged   Scope = iota // what Inspect has found
	State                  // also the cluster's data, although it is readable
	StartOver              // also the membership, so that the node starts as a new one
	GiveWay                // the same for an intact member, because there are two clusters and the other one stays
)

const giveWayAdvice = `If a forced recovery or a restore has left two clusters and the other one stays, run "keyferry repair --two-clusters"`

// A Plan is what a repair does.
type Plan struct {
	Move       []string // paths in the data directory, in this order
	Rejoins    bool     // the next start takes the cluster's data from the other nodes
	KeepsCodes bool     // with StartOver and GiveWay: the store and the node key stay

	dir    string
	change func(*store.Store) error // nil if the store stays as it is
}

// Plan decides what a repair does, or says why there is none.
func (r Report) Plan(scope Scope) (Plan, error) {
	p := Plan{dir: r.Dir}
	state := filepath.Join(r.Dir, clusterDir)
	switch lost := r.Err(Lost); {
	case r.InUse:
		return p, fmt.Errorf("the daemon uses %s: stop it first", r.Dir)
	case scope >= StartOver && lost == nil && !r.rejoining && r.outside:
		return p, errors.New(`this node belongs to no cluster, so it need not start over. Start the daemon, and run "keyferry init", "keyferry join" ` +
			`or "keyferry cluster restore"`)
	case scope >= StartOver && lost == nil && !r.rejoining && r.removed:
		return p, errors.New(`this node has lost nothing, and was removed from its cluster. Start the daemon, and run "keyferry cluster leave"`)
	case scope == StartOver && lost == nil && !r.rejoining && r.Alone:
		return p, errors.New("this node has lost nothing, and is the only one of its cluster. " +
			`If the cluster was created by mistake and has no keys, start the daemon and run "keyferry cluster leave": the node then starts as a new one. ` +
			giveWayAdvice)
	case scope == StartOver && lost == nil && !r.rejoining:
		return p, errors.New("this node has lost nothing, so it need not start over. " +
			`To take it out of its cluster, use "keyferry nodes remove" on another node. ` + giveWayAdvice)
	case scope >= StartOver:
		p.startOver(r.identityLost)
		return p, nil
	case lost != nil:
		return p, lost
	case scope == State && r.Alone:
		return p, errors.New("this node knows no other node that could give it the cluster's data")
	case scope == State && p.move(state):
		p.change = forgetHistory
	}

	for _, f := range r.Findings {
		p.move(f.aside)
	}
	p.Rejoins = r.rejoining || slices.Contains(p.Move, state)
	return p, nil
}

// move adds a path, if it exists and does not move with another.
func (p *Plan) move(path string) bool {
	within := func(dir string) bool {
		rel, err := filepath.Rel(dir, path)
		return err == nil && filepath.IsLocal(rel)
	}
	if _, err := os.Lstat(path); err != nil || slices.ContainsFunc(p.Move, within) {
		return false
	}
	p.Move = append(p.Move, path)
	return true
}

// startOver plans the end of the membership. The store goes last, so that the node refuses to start after an interruption.
func (p *Plan) startOver(identityLost bool) {
	names := []string{clusterDir, memberFile, ownerFile}
	if p.KeepsCodes = !identityLost; p.KeepsCodes {
		p.change = leave
	} else {
		names = slices.Concat(names, []string{packagesDir}, nodekey.Files(), []string{storeFile})
	}
	for _, name := range names {
		p.move(filepath.Join(p.dir, name))
	}
}

// Apply carries out the plan. It returns the directory with what was set aside, or "" if there was nothing.
func (p Plan) Apply() (string, error) {
	if len(p.Move) == 0 && p.change == nil {
		return "", nil
	}

	a, err := newAside(p.dir)
	if err != nil {
		return "", err
	}
	defer a.close()

	var s *store.Store
	if p.change != nil {
		if s, err = store.Open(p.dir, nil); err != nil { // which keeps a daemon from starting meanwhile
			return "", err
		}
		defer s.Close()
		if err := a.copy(storeFile); err != nil {
			return "", err
		}
		if err := p.change(s); err != nil {
			return "", err
		}
	}

	for _, path := range p.Move {
		if err := a.move(path); err != nil {
			return "", err
		}
	}
	return a.path(), nil
}

// forgetHistory drops what the node has noted about its audit log, which may not be that of the other nodes. Otherwise it would
// report theirs as forged.
func forgetHistory(s *store.Store) error {
	return errors.Join(s.Drop(store.Trail, store.Single), s.Drop(store.SyslogCursor, store.Single))
}

// leave does what "keyferry cluster leave" does: at its next start the node forgets its cluster, and keeps the codes of its tokens.
func leave(s *store.Store) error {
	rec, err := store.Get[map[string]json.RawMessage](s, store.Identity, store.Single)
	if err != nil {
		return err
	}
	rec["Leaving"] = json.RawMessage("true")
	return s.Put(store.Identity, store.Single, rec)
}
