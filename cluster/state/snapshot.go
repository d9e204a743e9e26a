package state

import (
	"encoding/json"
	"io"
	"reflect"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
)

// The canonical form of a State: one JSON record a line, in a fixed order, maps sorted by key. It is what
// snapshots hold and what Hash hashes. Parent records (slot, inventory, package) come before the
// children that belong to them; the last record counts the others, so that a part is not taken for the
// whole. A program adds record types and fields only together with a new Protocol.
type record struct {
	Type  string `json:"t"`
	Key   string `json:"k,omitempty"` // where the value does not hold its own key
	Node  string `json:"n,omitempty"` // inventory: whose it is
	Value any    `json:"v"`
}

// rawRecord is a record whose value is not decoded yet.
type rawRecord struct {
	Type  string          `json:"t"`
	Key   string          `json:"k"`
	Node  string          `json:"n"`
	Value json.RawMessage `json:"v"`
}

// SnapshotFormat is the value of the first record. In the format before it, each node has its keys as records "key".
const (
	SnapshotFormat = "keyferry-state-2"
	formatBefore   = "keyferry-state-1"
)

// format returns the format of the canonical form of s.
func (s *State) format() string {
	if s.Replays(earlier.KeysWrittenPerNode) {
		return formatBefore
	}
	return SnapshotFormat
}

// FieldsProtocol returns the protocol that the fields which are set in s need, or 0 if MinProtocol has them all.
func FieldsProtocol(s *State) int { return commands.FieldsSince(reflect.ValueOf(s)) }

// ReadBackup reads the State in a backup.
func ReadBackup(from io.Reader) (*State, error) { return ReadSnapshot(from) }

// WriteBackup writes the State for a backup.
func (s *State) WriteBackup(to io.Writer) error { return WriteSnapshot(s, to) }
