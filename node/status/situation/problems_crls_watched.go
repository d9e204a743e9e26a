package situation

import (
	"github.com/keyferry/keyferry/node/keys/crlwatch"
	"github.com/keyferry/keyferry/node/status/paths"
)

var (
	showWatched    = link{paths.WatchedCRLs, "Show watched CRLs"}
	watchedExpires = define(Kind{Code: "watched_crl_expires", severity: Warn, link: showWatched,
		Says:   "A CRL that slot {subject} watches expires soon or has expired.",
		remedy: "Without a valid CRL, programs that check it reject all certificates below this CA. Have the CA sign a new one, and publish it."})
	watchedUnfetched = define(Kind{Code: "watched_crl_not_fetched", severity: Warn, Local: true, link: showWatched,
		Says:   "Node {node} cannot fetch a CRL that slot {subject} watches.",
		remedy: "Programs that use this address may get no valid CRL either. Check the server, and the file that it has."})
	issuerUnwatched = define(Kind{Code: "issuer_crl_not_watched", severity: Info, Local: true, visible: ownSlotsOpen,
		link:   link{paths.WatchedCRLs, "Watch CRL"},
		Says:   "Nobody watches the CRL of the issuer of a CA in slot {subject}.",
		remedy: `If it expires, programs reject all certificates of this CA. Give its address or its file to "keyferry keys crl watch".`})
)

// watchedProblems reports the watched lists that expire, or that this node cannot fetch. revokedProblems has what they list.
func (v *Situation) watchedProblems() (list []Problem) {
	for _, w := range crlwatch.Statuses(v.State, "", v.Now) {
		if !w.Due {
			continue
		}

		p := v.expiry(watchedExpires.problem("", w.Slot, w.Fingerprint), "The revocation list (CRL) of "+w.Issuer, w.NextUpdate, w.Expired)
		if w.Address == "" {
			p = p.addRemedy(`Then give the file to "keyferry keys crl watch".`)
		}
		list = append(list, p)
	}

	for _, f := range v.Unfetched {
		list = append(list, watchedUnfetched.problem(v.Node, f.Slot, f.Fingerprint).
			withText("Node %s cannot fetch the CRL of %s: %s.", v.Node, f.Issuer, f.Error))
	}
	return list
}

// unwatchedProblems reports the CA keys whose certificates name a CRL that the cluster neither signs nor watches.
func (v *Situation) unwatchedProblems() (list []Problem) {
	held := map[string]bool{} // the digests of the names of the cluster's CAs
	for _, ca := range v.CAs {
		if c, _ := v.CertificatesOf(ca.Slot, ca.Fingerprint); len(c.Own) > 0 {
			held[c.Own[0].CAName] = true
		}
	}

	for _, ca := range v.CAs {
		c, _ := v.CertificatesOf(ca.Slot, ca.Fingerprint)
		if ca.Revoked || len(c.Own) == 0 {
			continue
		}

		b := v.Catalogs[ca.Slot].Find(c.Own[0].SHA256)
		if b != nil && b.NamesCRL() && !held[b.Issuer] && !b.IsWatchedIn(v.State, ca.Slot) {
			list = append(list, issuerUnwatched.problem("", ca.Slot, ca.Fingerprint).
				withText("Nobody watches the CRL of %s, which has certified key %s in slot %s.", b.IssuerName, ca.Label, ca.Slot))
		}
	}
	return list
}
