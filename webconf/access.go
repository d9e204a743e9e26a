package webconf

import (
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/internal/whocan"
	"github.com/keyferry/keyferry/webconf/situation"
)

// whoCan answers who can use keys in a situation.
func whoCan(s *situation.Situation) whocan.Moment {
	return whocan.Moment{State: s.State, Now: s.Now, Offline: s.Silent()}
}

func apiSlotAccess(c *call) (whocan.Answer, error) {
	s, label := c.look(), c.Param("label")
	if _, known := s.State.Slots[label]; !known && len(c.m.Slots.Removed(label)) == 0 {
		return whocan.Answer{}, &cluster.Error{Code: cluster.NotFound, Message: fmt.Sprintf("there is no slot %q in this cluster", label)}
	}
	return whoCan(s).Slot(label), nil
}

// apiKeyAccess also answers for a key that is only in escrow or on removed tokens.
func apiKeyAccess(c *call) (whocan.Answer, error) {
	s := c.look()
	slot, fp, err := c.findKey()
	if errors.Is(err, cluster.NotFound) {
		switch absent := whocan.Absent(s.State, slot, c.Param("fingerprint")); {
		case len(absent) == 1:
			fp, err = absent[0], nil
		case len(absent) > 1:
			err = httperr.Invalid("several former keys of slot %q have this name: use one of the fingerprints %s", slot, strings.Join(absent, ", "))
		}
	}
	if err != nil {
		return whocan.Answer{}, err
	}
	return whoCan(s).Key(slot, fp), nil
}
