package fsm

import (
	"bytes"
	"encoding/json"
	"io"
	"reflect"
)

// LogEntry is one entry of the replicated log.
type LogEntry struct {
	Kind string          `json:"kind"`
	Meta Meta            `json:"meta"`
	Data json.RawMessage `json:"data"`

	Command Command `json:"-"` // Data, decoded
}

// Protocol returns the protocol that a program needs to read e, or 0 if MinProtocol is enough.
func (e *LogEntry) Protocol() int {
	return max(protocol(e.Command), fieldsSince(reflect.ValueOf(e.Meta)))
}

// EncodeLogEntry makes the log entry for cmd.
func EncodeLogEntry(cmd Command, m Meta) ([]byte, error) {
	data, err := json.Marshal(cmd)
	if err != nil {
		return nil, Errorf(Invalid, "%s cannot be encoded: %v", cmd.Kind(), err)
	}
	b, err := json.Marshal(LogEntry{Kind: cmd.Kind(), Meta: m, Data: data})
	if err != nil {
		return nil, Errorf(Internal, "%s cannot be encoded: %v", cmd.Kind(), err)
	}
	if len(b) > MaxCommand {
		return nil, Errorf(Invalid, "%s is too large: %d bytes, at most %d are allowed; send it in parts", cmd.Kind(), len(b), MaxCommand)
	}
	return b, nil
}

// DecodeLogEntry reads a log entry. An error means that this replica cannot follow the log.
func DecodeLogEntry(b []byte) (*LogEntry, error) {
	if len(b) > MaxCommand {
		return nil, Errorf(Internal, "a log entry of %d bytes", len(b))
	}
	var e LogEntry
	if err := UnmarshalStrict(b, &e); err != nil {
		return nil, Errorf(Upgrade, "a log entry cannot be read (%v): if the other nodes run a newer program, upgrade this one", err)
	}
	var err error
	e.Command, err = DecodeCommand(e.Kind, e.Data)
	return &e, err
}

// DecodeCommand reads a command of the kind named. It does not validate it.
func DecodeCommand(name string, data []byte) (Command, error) {
	k, ok := kinds[name]
	if !ok {
		return nil, Errorf(Upgrade, "this version of Keyferry (protocol %d) does not know the command %q: upgrade this node", Protocol, clip(name))
	}
	cmd := k.make()
	if err := UnmarshalStrict(data, cmd); err != nil {
		return nil, Errorf(Invalid, "%s cannot be read: %v", name, err)
	}
	return cmd, nil
}

// UnmarshalStrict decodes exactly one JSON value, without unknown fields.
func UnmarshalStrict(b []byte, v any) error {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return err
	}
	if _, err := dec.Token(); err != io.EOF {
		return Errorf(Invalid, "there is something after the end of the value")
	}
	return nil
}
