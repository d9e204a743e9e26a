package commands

import (
	"encoding/json"

	"github.com/keyferry/keyferry/cluster/model"
)

// LogEntry is one entry of the replicated log.
type LogEntry struct {
	Kind string          `json:"kind"`
	Meta model.Meta      `json:"meta"`
	Data json.RawMessage `json:"data"`

	Command Command `json:"-"` // Data, decoded
}

// EncodeLogEntry makes the log entry for cmd.
func EncodeLogEntry(cmd Command, m model.Meta) ([]byte, error) {
	data, err := json.Marshal(cmd)
	if err != nil {
		return nil, model.Errorf(model.Invalid, "%s cannot be encoded: %v", cmd.Kind(), err)
	}
	b, err := json.Marshal(LogEntry{Kind: cmd.Kind(), Meta: m, Data: data})
	if err != nil {
		return nil, model.Errorf(model.Internal, "%s cannot be encoded: %v", cmd.Kind(), err)
	}
	if len(b) > model.MaxCommand {
		return nil, model.Errorf(model.Invalid, "%s is too large: %d bytes, at most %d are allowed; send it in parts", cmd.Kind(), len(b), model.MaxCommand)
	}
	return b, nil
}

// DecodeLogEntry reads a log entry. An error means that this replica cannot follow the log.
func DecodeLogEntry(b []byte) (*LogEntry, error) {
	if len(b) > model.MaxCommand {
		return nil, model.Errorf(model.Internal, "a log entry of %d bytes", len(b))
	}
	var e LogEntry
	if err := model.UnmarshalStrict(b, &e); err != nil {
		return nil, model.Errorf(model.Upgrade, "a log entry cannot be read (%v): if the other nodes run a newer program, upgrade this one", err)
	}
	var err error
	e.Command, err = DecodeCommand(e.Kind, e.Data)
	return &e, err
}

// DecodeCommand reads a command of the kind named. It does not validate it.
func DecodeCommand(name string, data []byte) (Command, error) {
	k, ok := Kinds[name]
	if !ok {
		return nil, model.Errorf(model.Upgrade, "this version of Keyferry (protocol %d) does not know the command %q: upgrade this node",
			model.Protocol, model.Clip(name))
	}
	cmd := k.Make()
	if err := model.UnmarshalStrict(data, cmd); err != nil {
		return nil, model.Errorf(model.Invalid, "%s cannot be read: %v", name, err)
	}
	return cmd, nil
}
