package webconf

import (
	"errors"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/internal/whocan"
)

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
	return s.WhoCan().Key(slot, fp), nil
}
