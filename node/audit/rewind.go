package audit

import (
	"errors"

	"github.com/keyferry/keyferry/node/base/store"
)

// Rewind prepares a node for an audit log that continues differently after an entry. It forgets the node's last signature, and
// has the later entries sent to syslog.
func Rewind(s *store.Store, common uint64) error {
	if err := s.Drop(store.Trail, store.Single); err != nil {
		return err
	}
	c, err := store.Get[syslogCursor](s, store.SyslogCursor, store.Single)
	if errors.Is(err, store.ErrAbsent) || (err == nil && c.Seq <= common) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.Put(store.SyslogCursor, store.Single, syslogCursor{common})
}
