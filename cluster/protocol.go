package cluster

import (
	"io"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// read decodes a log entry, and restore a snapshot. A node that takes part as an older program reads no more than that did.
func (c *Cluster) read(data []byte) (*commands.LogEntry, error) {
	e, err := commands.DecodeLogEntry(data)
	if err == nil && c.cfg.Protocol < model.Protocol {
		err = c.knows(e.ProtocolOf())
	}
	return e, err
}

func (c *Cluster) restore(from io.Reader) (*state.State, error) {
	s, err := state.ReadSnapshot(from)
	if err == nil && c.cfg.Protocol < model.Protocol {
		err = c.knows(state.FieldsProtocol(s))
	}
	return s, err
}

func (c *Cluster) knows(protocol int) error {
	if protocol > c.cfg.Protocol {
		return model.Errorf(model.Upgrade, "this needs protocol %d, and this node speaks %d: upgrade it", protocol, c.cfg.Protocol)
	}
	return nil
}
