package cluster

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/internal/boltfile"
	"github.com/keyferry/keyferry/internal/files"
)

// A BadFile is a file that is damaged or missing.
type BadFile struct {
	Path string
	Err  error // of the system, or the rest of a sentence that begins with Path
}

// An Inspection says what is wrong with the files in a Config.Dir. Raft and bbolt panic on some of that, so it comes before Open.
type Inspection struct {
	Log   BadFile   // Err is nil if the log is sound, and can be boltfile.ErrInUse or boltfile.ErrHeader
	Mark  BadFile   // without it, the State is that of the last snapshot until there is a leader
	Lost  []BadFile // snapshots without which the log gives no State
	Spare []BadFile // snapshots that are not needed; Open needs their directories out of the way

	Rejoining bool // see Cluster.Rejoining
}

// Inspect reads all files in dir, and changes nothing. Of a running node it reads only the snapshots.
func Inspect(dir string) Inspection {
	in := Inspection{Log: BadFile{Path: filepath.Join(dir, "log.db")}, Mark: BadFile{Path: filepath.Join(dir, "committed")}}
	log := logSummary{terms: map[uint64]uint64{}}
	in.Log.Err = boltfile.Walk(in.Log.Path, log.add)
	in.Rejoining = log.rejoining
	readable := in.Log.Err == nil || errors.Is(in.Log.Err, boltfile.ErrHeader)
	// The mark is the file with the index of an applied log entry (recover.go). It is needed only if the log has commands.
	applied, err := readMark(in.Mark.Path)
	if readable && log.commands {
		in.Mark.Err = err
	}

	snapshots := filepath.Join(dir, "snapshots")
	base, damaged := inspectSnapshots(snapshots)
	gap := log.firstGap(base.Index)
	for _, s := range damaged {
		// A damaged snapshot is not needed if a sound one is at least as new, or if the log leads without a gap up to the same entry. If
		// the log cannot be read, no snapshot is reported as lost.
		if s.at.Index <= base.Index || !readable || (gap == 0 && log.terms[s.at.Index] == s.at.Term) {
			in.Spare = append(in.Spare, s.BadFile)
		} else {
			in.Lost = append(in.Lost, s.BadFile)
		}
	}

	switch {
	case !readable || len(in.Lost) > 0:
	case gap != 0:
		in.Lost = []BadFile{{snapshots, fmt.Errorf("lacks a snapshot: entry %d is in none, and not in the log", gap)}}
	case log.last == 0 && base.Index < applied:
		in.Lost = []BadFile{{snapshots, errors.New("lacks a snapshot, and the log has no entries")}}
	}
	return in
}

// A logSummary holds what Inspect has learned from the records of the log's database.
type logSummary struct {
	terms     map[uint64]uint64 // by index
	last      uint64            // index of the last sound entry
	commands  bool              // some entry is a command
	rejoining bool              // see Cluster.Rejoining
}

// add checks a record of the log's database. It does not decode commands: one of a newer program is no damage.
func (s *logSummary) add(bucket string, key, value []byte) error {
	if bucket == "conf" { // Raft's stable store: the terms, the last vote, and the values of sender
		s.rejoining = s.rejoining || (bytes.Equal(key, sinceKey) && bytes.Equal(value, binary.BigEndian.AppendUint64(nil, notYet)))
		if number := bytes.HasSuffix(key, []byte("Term")) || bytes.Equal(key, sinceKey); number && len(value) != 8 {
			return fmt.Errorf("is damaged at %q", key)
		}
		return nil
	}

	unpack := func(b []byte, v any) bool { return codec.NewDecoderBytes(b, new(codec.MsgpackHandle)).Decode(v) == nil }
	var l raft.Log
	sound := bucket == "logs" && unpack(value, &l) && bytes.Equal(key, binary.BigEndian.AppendUint64(nil, l.Index)) && l.Term > 0
	switch l.Type {
	case raft.LogCommand:
		sound = sound && json.Valid(l.Data)
		s.commands = true
	case raft.LogConfiguration:
		var c raft.Configuration
		sound = sound && unpack(l.Data, &c) && len(c.Servers) > 0
	default:
		sound = sound && (l.Type == raft.LogNoop || l.Type == raft.LogBarrier)
	}

	if !sound {
		return fmt.Errorf("is damaged after entry %d", s.last)
	}

	s.terms[l.Index] = l.Term
	s.last = l.Index
	return nil
}

// firstGap returns the first entry that the log lacks between index and its end, or 0.
func (s *logSummary) firstGap(index uint64) uint64 {
	for i := index + 1; i <= s.last; i++ {
		if s.terms[i] == 0 {
			return i
		}
	}
	return 0
}

// readMark returns the index in the file of a mark. Unlike mark.read, it fails if the file is empty or damaged.
func readMark(path string) (uint64, error) {
	f, size, err := files.OpenRegular(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if size == 0 {
		return 0, files.ErrEmpty
	}
	index, _, err := (&mark{f}).read()
	if err == nil && index == 0 {
		return 0, errors.New("is damaged")
	}
	return index, err
}

type badSnapshot struct {
	BadFile
	at Reach
}

// inspectSnapshots returns the position of the newest sound snapshot, and the damaged ones.
func inspectSnapshots(dir string) (newest Reach, damaged []badSnapshot) {
	entries, _ := os.ReadDir(dir) // if this fails and a snapshot is needed, Inspect finds a gap in the log
	for _, e := range entries {
		var at Reach
		path := filepath.Join(dir, e.Name())
		if n, _ := fmt.Sscanf(e.Name(), "%d-%d-", &at.Term, &at.Index); n != 2 || filepath.Ext(path) == ".tmp" {
			continue
		}

		bad := checkSnapshotFiles(path, at)
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) { // a running node has replaced it
			continue
		}

		if bad.Err != nil {
			damaged = append(damaged, badSnapshot{bad, at})
		} else if newest.Before(at) {
			newest = at
		}
	}

	slices.SortFunc(damaged, func(a, b badSnapshot) int { return cmp.Compare(b.at.Index, a.at.Index) })
	return newest, damaged
}

// checkSnapshotFiles verifies the two files that raft.FileSnapshotStore has written for a snapshot. The store itself silently skips a
// snapshot whose description is damaged.
func checkSnapshotFiles(dir string, at Reach) BadFile {
	var meta struct {
		raft.SnapshotMeta
		CRC []byte
	}
	path := filepath.Join(dir, "meta.json")
	b, err := files.ReadSmall(path)
	if err != nil {
		return BadFile{path, err}
	}
	if json.Unmarshal(b, &meta) != nil || meta.ID != filepath.Base(dir) || (Reach{meta.Term, meta.Index}) != at || len(meta.Configuration.Servers) == 0 {
		return BadFile{path, errors.New("is damaged")}
	}

	path = filepath.Join(dir, "state.bin")
	f, size, err := files.OpenRegular(path)
	if err != nil {
		return BadFile{path, err}
	}
	defer f.Close()

	if size != meta.Size {
		return BadFile{path, fmt.Errorf("has %d bytes instead of %d", size, meta.Size)}
	}

	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	if _, err = io.Copy(sum, f); err == nil && !bytes.Equal(sum.Sum(nil), meta.CRC) {
		err = errors.New("is damaged: its checksum is wrong")
	}
	return BadFile{path, err}
}
