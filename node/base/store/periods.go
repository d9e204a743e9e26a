// This file stores how much of each client's period has passed on this node.

package store

import (
	"errors"

	"github.com/keyferry/keyferry/node/base/period"
)

// periods is the bucket of the clients that were opened for a period: client -> period.Record.
var periods = []byte("periods")

// Period implements period.Store.
func (s *Store) Period(client string) (period.Record, error) {
	r, err := Get[period.Record](s, periods, client)
	if errors.Is(err, ErrAbsent) {
		return r, nil
	}
	return r, err
}

// PutPeriod implements period.Store.
func (s *Store) PutPeriod(client string, r period.Record) error { return s.Put(periods, client, r) }
