package fsm

import (
	"bytes"
	"encoding/json"
	"reflect"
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

// snapshotFormat is the value of the first record. In the format before it each node has its keys as records "key". It is
// written while a member reads no other: a node that was away for long gets the snapshot of one that is newer.
const (
	snapshotFormat = "keyferry-state-2"
	formatBefore   = "keyferry-state-1"
)

// format is that of the snapshots which all members can read.
func (s *State) format() string {
	if s.Protocol() < protocolDescribed {
		return formatBefore
	}
	return snapshotFormat
}

// FormatProtocol returns the lowest protocol whose programs know the format of the snapshot that begins with head.
// The first 64 bytes are enough.
func FormatProtocol(head []byte) int {
	if bytes.Contains(head, []byte(snapshotFormat)) {
		return protocolDescribed
	}
	return 0
}

// FieldsProtocol returns the lowest protocol whose programs know all fields that are set in s.
func FieldsProtocol(s *State) int { return fieldsSince(reflect.ValueOf(s)) }
