package situation

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
)

var crlEnds = define(Kind{Code: "crl_ends", severity: Warn,
	Says: "The last CRL of a CA key that has left slot {subject} expires soon or has expired.",
	remedy: "Programs that check it then reject all certificates of this CA. Replace those that are still in use, " +
		`and end this alert with "keyferry keys crl disable".`})

// EndingCRLs returns the lists that are switched on, and that no node can renew because their keys are gone.
func (v *Situation) EndingCRLs() (list []model.CRL) {
	active := v.State.ActiveCRLs()
	for _, fp := range cow.SortedKeys(v.State.CRLs) {
		l := v.State.CRLs[fp]
		_, exists := v.State.Slots[l.Slot]
		renewable := slices.ContainsFunc(active, func(a model.CRL) bool { return a.Key == fp })
		if exists && !renewable && l.Settings.On && !l.Current.NextUpdate.IsZero() {
			list = append(list, l)
		}
	}
	return list
}

// endingCRLProblems reports the last lists of keys that are gone, if a certificate that the key has signed still needs one.
func (v *Situation) endingCRLProblems() (list []Problem) {
	for _, l := range v.EndingCRLs() {
		ends := l.Current.NextUpdate
		outlives := func(c model.IssuedCertificate) bool {
			if c.Key != l.Key || c.Until.Before(ends) || c.Until.Before(v.Now) {
				return false
			}
			_, revoked := l.Revocation(c.Serial)
			return !revoked
		}
		if !issuing.CRLDue(l.Current, v.Now) || !slices.ContainsFunc(v.State.Issued, outlives) {
			continue
		}

		label, _ := issuing.KeyLabel(v.State, l.Slot, l.Key)
		p := crlEnds.problem("", l.Slot, l.Key).withLink(paths.CRL(l.Slot, l.Key), "Show CRL")
		list = append(list, v.expiry(p, "The last CRL of key "+label+", which has left slot "+l.Slot+",", ends, v.Now.After(ends)))
	}
	return list
}
