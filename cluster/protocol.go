package cluster

import (
	"io"

	"github.com/keyferry/keyferry/cluster/fsm"
)

// read decodes a log entry, and restore a snapshot. A node that takes part as an older program reads no more than that did.
func (c *Cluster) read(data []byte) (*fsm.LogEntry, error) {
	e, err := fsm.DecodeLogEntry(data)
	if err == nil && c.cfg.Protocol < fsm.Protocol {
		err = c.knows(e.Protocol())
	}
	return e, err
}

func (c *Cluster) restore(from io.Reader) (*fsm.State, error) {
	s, err := fsm.ReadSnapshot(from)
	if err == nil && c.cfg.Protocol < fsm.Protocol {
		err = c.knows(fsm.FieldsProtocol(s))
	}
	return s, err
}

func (c *Cluster) knows(protocol int) error {
	if protocol > c.cfg.Protocol {
		return fsm.Errorf(fsm.Upgrade, "this needs protocol %d, and this node speaks %d: upgrade it", protocol, c.cfg.Protocol)
	}
	return nil
}
