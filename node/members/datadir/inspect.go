// Package datadir finds the files in a node's data directory that are damaged or missing, and sets them aside. The daemon's start,
// "keyferry serve --check" and "keyferry repair" all use Inspect, so they cannot disagree.
package datadir

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/boltfile"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// Names in the data directory.
const (
	storeFile   = "node.db"
	memberFile  = "member.json"
	ownerFile   = "owner.pem"
	clusterDir  = "cluster"
	packagesDir = "packages"
)

// SealedCode is the name under which the code of the admin token is sealed. It shows whether the node key is the right one.
const SealedCode = "admin token code"

// record has the fields of the node's identity record that say which files must exist.
type record struct {
	Code, Owner       []byte
	Members           []model.Node
	Complete, Leaving bool
	Restoring         *struct{}
	Removed           time.Time
}

// member reports whether the node has finished joining a cluster, and is neither leaving it nor being restored. r may be nil.
func (r *record) member() bool { return r != nil && r.Complete && !r.Leaving && r.Restoring == nil }

// An inspector builds a Report. Its methods store, key, cluster, notes and storedPackages each check one part of the directory.
type inspector struct {
	Report
	rec      *record          // nil if there is none, or it cannot be read
	packages map[string]int64 // the sizes of stored packages, by digest
	denied   error            // the first error that is a lack of permission
}

// Inspect checks the files in a data directory, and changes nothing. It fails only if it may not read one: that is no damage.
func Inspect(dir string) (Report, error) {
	in := inspector{Report: Report{Dir: dir}, packages: map[string]int64{}}
	in.store()
	in.outside = !in.rec.member()
	in.removed = in.rec.member() && !in.rec.Removed.IsZero()
	in.key()
	in.cluster()
	in.notes()
	in.storedPackages()
	slices.SortStableFunc(in.Findings, func(a, b Finding) int { return cmp.Compare(b.Grade, a.Grade) })
	return in.Report, in.denied
}

func (in *inspector) path(name ...string) string {
	return filepath.Join(in.Dir, filepath.Join(name...))
}

func (in *inspector) has(name string) bool {
	_, err := os.Lstat(in.path(name))
	return err == nil
}

// add records what is wrong with a file. aside is what has to be moved out of the way, if anything.
func (in *inspector) add(path string, err error, grade Grade, remedy, aside string) {
	problem := err.Error()
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		problem = "cannot be read: " + failed.Err.Error()
	}
	switch {
	case errors.Is(err, fs.ErrPermission):
		in.denied = cmp.Or(in.denied, err)
	case errors.Is(err, fs.ErrNotExist):
		problem = "is missing"
	}
	in.Findings = append(in.Findings, Finding{path, problem, grade, remedy, aside})
}

// store checks the node's database, and reads the identity record and the records of packages from it.
func (in *inspector) store() {
	path := in.path(storeFile)
	err := boltfile.Walk(path, in.record)
	wasMember := slices.ContainsFunc([]string{clusterDir, memberFile, ownerFile}, in.has)
	switch {
	case errors.Is(err, boltfile.ErrInUse):
		in.InUse = true
		in.add(path, errInUse, Unchecked, stopToCheck, "")
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, files.ErrEmpty):
		if wasMember || slices.ContainsFunc(nodekey.Files(), in.has) { // a node creates the store before these files, so it is not new
			in.loseIdentity(path, err)
		}
	case err != nil && !errors.Is(err, boltfile.ErrHeader):
		in.rec = nil
		in.loseIdentity(path, err)
	case in.rec == nil && wasMember:
		in.loseIdentity(path, errors.New("is that of a new node, but the other files are those of a member"))
	case err != nil: // only one of the two headers is damaged
		in.add(path, err, Mended, "The node starts with it. Check that its slots can be activated, and check the disk.", "")
	}
}

var errInUse = errors.New("is in use, so only its header and its length were checked")

func (in *inspector) loseIdentity(path string, err error) {
	in.identityLost = true
	in.add(path, err, Lost, restoreIdentity(filepath.Base(path)), "")
}

// record checks one record of the store.
func (in *inspector) record(bucket string, key, value []byte) error {
	var err error
	switch {
	case bucket == string(store.Identity):
		in.rec = new(record)
		err = json.Unmarshal(value, in.rec)
	case bucket == string(store.Staged):
		var p struct{ Size int64 }
		err = json.Unmarshal(value, &p)
		in.packages[string(key)] = p.Size
	case !json.Valid(value):
		err = errors.ErrUnsupported
	}
	if err != nil { // its text is dropped, because it could quote the record
		return fmt.Errorf("is damaged in its part %q", bucket)
	}
	return nil
}

// key checks the node key, by decrypting the code of the admin token if the store has that.
func (in *inspector) key() {
	var sample []byte
	if in.rec != nil {
		sample = in.rec.Code
	}

	path, err := nodekey.Inspect(in.Dir, SealedCode, sample)
	unused := in.rec == nil && !in.InUse && !in.identityLost // nothing is encrypted with it
	switch {
	case err == nil, unused && errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, nodekey.ErrProtected):
		in.add(path, err, Unchecked, `"keyferry status" says whether the node is sealed.`, "")
	case unused:
		in.add(path, err, Repairable, `Nothing is encrypted with it yet. Run "keyferry repair": the next start creates a new one.`, path)
	default:
		in.loseIdentity(path, err)
	}
}

// cluster checks the Raft log and the snapshots.
func (in *inspector) cluster() {
	if in.rec != nil && (in.rec.Leaving || in.rec.Restoring != nil) { // the next start replaces the cluster's data anyway
		return
	}

	dir := in.path(clusterDir)
	c := cluster.Inspect(dir)
	in.rejoining = c.Rejoining
	in.Alone = in.rec.member() && len(in.rec.Members) < 2

	// lose records a file without which this node has no state.
	lose := func(f cluster.BadFile, grade Grade, remedy string) {
		in.rejoining = true
		if in.Alone {
			in.add(f.Path, f.Err, Lost, restoreState(dir), "")
		} else {
			in.add(f.Path, f.Err, grade, remedy, dir)
		}
	}

	switch err := c.Log.Err; {
	case err == nil:
	case errors.Is(err, boltfile.ErrInUse):
		in.InUse = true
		in.add(c.Log.Path, errInUse, Unchecked, stopToCheck, "")
	case errors.Is(err, boltfile.ErrHeader) && in.Alone:
		in.add(c.Log.Path, err, Mended, "The node starts with it. Check the last change in the audit log, and check the disk.", "")
	case !errors.Is(err, fs.ErrNotExist):
		lose(c.Log, Repairable, runRepair)
	case in.rec.member(), in.rec == nil && in.has(memberFile):
		lose(c.Log, Mended, "When the node starts, it takes the cluster's data from the other nodes.")
	}

	for _, f := range c.Lost { // damaged snapshots that the log needs
		lose(f, Repairable, runRepair)
	}

	for _, f := range c.Spare { // damaged snapshots that are not needed
		if in.InUse {
			in.add(f.Path, f.Err, Repairable, `The running node does not read it. "keyferry repair --dry-run" says more once the daemon is stopped.`, "")
		} else if !in.rejoining {
			in.add(f.Path, f.Err, Mended, "The node does not need this snapshot, and sets it aside when it starts.", filepath.Dir(f.Path))
		}
	}

	// Without the mark, the node has only the state of its last snapshot until the cluster has a leader.
	if c.Mark.Err != nil && !in.rejoining {
		in.Behind = true
		in.add(c.Mark.Path, c.Mark.Err, Mended, "The node writes it again once the cluster has a leader, and waits until then.", "")
	}
}

// notes checks the files that a member writes at each start.
func (in *inspector) notes() {
	const remedy = "The node writes it again when it starts."
	member := in.rec.member() || (in.InUse && in.has(clusterDir))
	// A damaged file is always reported, but a missing one only for a member.
	missed := func(err error) bool { return err != nil && (member || !errors.Is(err, fs.ErrNotExist)) }

	path := in.path(memberFile)
	_, err := files.ReadSmall(path)
	if note, unreadable := store.ReadMemberFile(in.Dir); err == nil && (unreadable != nil || note.Name == "") {
		err = errors.New("is damaged")
	}
	if missed(err) {
		in.add(path, err, Mended, remedy+" If its machine was renamed, first set name, peer.address and webconf.url in the configuration.", path)
	}

	path = in.path(ownerFile)
	b, err := files.ReadSmall(path)
	if block, _ := pem.Decode(b); err == nil && (block == nil || (in.rec.member() && !bytes.Equal(block.Bytes, in.rec.Owner))) {
		err = errors.New("does not have the owner certificate")
	}
	if missed(err) {
		in.add(path, err, Mended, remedy, path)
	}
}
