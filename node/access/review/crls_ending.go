package review

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// listEndingCRLs names the CRLs that nobody can sign any more, because the action takes away their keys.
func (c *comparison) listEndingCRLs() {
	staying := c.After.ActiveCRLs()
	for _, l := range c.Before.ActiveCRLs() {
		switchedOff := !c.After.CRLs[l.Key].Settings.On // see compareCRLs
		if switchedOff || slices.ContainsFunc(staying, func(other model.CRL) bool { return other.Key == l.Key }) {
			continue
		}

		subject := "The CRL of key " + c.nameOfKey(l.Slot, l.Key)
		if until := l.Current.NextUpdate; until.After(c.now) {
			c.add(Programs, subject, "Ends on %s. Programs that check it then reject all certificates of this CA, and none can be revoked any more.",
				until.Format(time.DateOnly))
		} else {
			c.add(Programs, subject, "Ends. Programs that check it reject all certificates of this CA, and none can be revoked any more.")
		}
	}
}

func (c *comparison) nameOfKey(slot, fingerprint string) string {
	for _, node := range sorted(c.Before.Keys[slot]) {
		if label := c.Before.Keys[slot][node].List().Get(fingerprint).Label; label != "" {
			return label
		}
	}
	return fingerprint
}
