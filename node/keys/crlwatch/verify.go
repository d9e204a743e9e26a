package crlwatch

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pki/certs"
)

// keptWhole is the length up to which all entries of a watched list are kept, so that they also apply to a certificate that arrives later.
// A root's list is that short. Of a longer one, only the entries for the slot's certificates are kept.
const keptWhole = 100

const (
	clockTolerance = 5 * time.Minute
	maxNumberBits  = 160 // RFC 5280, section 5.2.3
)

// readOneCRL returns the list in a file. It refuses one that says nothing about a certificate by leaving it out.
func readOneCRL(file []byte, now time.Time) (*certs.CRL, error) {
	if len(file) > issuing.MaxCRLFile {
		return nil, invalid("the CRL has more than %d MiB", issuing.MaxCRLFile>>20)
	}

	objects, unreadable := identity.Objects(file)
	var lists []*certs.CRL
	for _, o := range objects {
		if list, err := certs.ParseCRL(o.Bytes); err == nil {
			lists = append(lists, list)
		} else if strings.HasSuffix(o.Type, "CRL") {
			return nil, invalid("the CRL is damaged: copy it again")
		}
	}
	if len(lists) == 0 && unreadable != nil && !errors.Is(unreadable, identity.ErrPKCS7) { // that error may quote a server's answer
		return nil, invalid("%v", unreadable)
	}
	if len(lists) == 0 {
		return nil, invalid("this is no CRL in PEM or DER: use the file that the CA has published, often named .crl")
	}
	if len(lists) > 1 {
		return nil, invalid("the file has %d CRLs: give one at a time", len(lists))
	}

	switch list := lists[0]; {
	case list.Base != nil:
		return nil, invalid("this is a delta CRL, which has only the latest changes: use the issuer's full CRL")
	case list.Indirect || list.ReadScope().Special:
		return nil, invalid("this CRL covers only some reasons, or other issuers or kinds of certificates: use the issuer's full CRL")
	case list.Unknown != "": // RFC 5280, sections 5.2 and 5.3
		return nil, invalid("the CRL has the critical extension %s, which Keyferry does not know", list.Unknown)
	case list.Number != nil && list.Number.BitLen() >= maxNumberBits:
		return nil, invalid("the number of the CRL is longer than RFC 5280 allows")
	case list.ThisUpdate.After(now.Add(clockTolerance)):
		return nil, invalid("the CRL is not valid before %s: check the clocks of this node and of the issuer", list.ThisUpdate.UTC().Format("2006-01-02 15:04 UTC"))
	}
	return lists[0], nil
}

// slotKnowledge holds what one node knows of the certificates in a slot.
type slotKnowledge struct {
	s    *state.State
	node string
	slot string
	now  time.Time

	stored  []*issuing.Brief // on its tokens, ordered by digest
	earlier []*issuing.Brief // those that its keys have had, with their issuers
}

func (x *Watcher) certificatesIn(s *state.State, slot string) slotKnowledge {
	stored := map[string]*issuing.Brief{}
	for _, inventory := range s.Keys[slot] {
		for fp, h := range inventory.List().All() {
			for _, summary := range h.Summaries.Items() {
				if !summary.Foreign && !summary.Unreadable {
					stored[summary.SHA256] = issuing.BriefOf(fp, summary)
				}
			}
		}
	}
	for _, b := range x.catalog(slot) { // it has more than a summary
		stored[b.SHA256] = b
	}

	known := slotKnowledge{s: s, node: x.h.Name(), slot: slot, now: x.h.Now()}
	for _, digest := range cow.SortedKeys(stored) {
		known.stored = append(known.stored, stored[digest])
	}

	for _, r := range s.Certificates {
		if r.Slot != slot || !slices.Contains([]string{model.KeptEarlier, model.KeptCurrent, model.KeptLatest, model.KeptRemoved}, r.As) {
			continue
		}
		for _, der := range r.DER {
			if b := issuing.ProvableBriefOf(der); b != nil {
				known.earlier = append(known.earlier, b)
			}
		}
	}
	return known
}

// issuerOf returns the CA that has signed a list. The slot must have its certificate and one that it has issued, or watch it already.
func (k slotKnowledge) issuerOf(list *certs.CRL) (model.CRLIssuer, error) {
	named := k.issuersNamed(list.Issuer.Digest())
	if len(named) == 0 {
		return model.CRLIssuer{}, invalid(`node %s knows no certificate in slot %q of %s that may sign CRLs: use a node on which the slot is active, `+
			`or import the chain of the slot's key with "keyferry keys import-certificate"`, k.node, k.slot, list.Issuer)
	}

	var failure error
	for _, issuer := range named {
		if failure = checkCRLSignature(list, issuer); failure != nil {
			continue
		}

		_, watched := k.s.WatchedCRL(k.slot, issuer.Fingerprint)
		if k.s.CRLs[issuer.Fingerprint].Settings.On {
			return issuer, invalid("this cluster signs the CRLs of %s itself, and watches them already", list.Issuer)
		}
		if !watched && !slices.ContainsFunc(k.all(), func(b *issuing.Brief) bool { return b.Key != issuer.Fingerprint && b.MayBeOf(issuer) }) {
			return issuer, invalid("%s has issued no certificate in slot %q, so its CRL says nothing about the slot", list.Issuer, k.slot)
		}
		return issuer, nil
	}
	return model.CRLIssuer{}, failure
}

func (k slotKnowledge) all() []*issuing.Brief { return slices.Concat(k.stored, k.earlier) }

// issuersNamed returns the CAs with the digest of a name whose keys may sign lists. The ones that are watched come last, so that a renewed
// certificate with another key identifier takes their place.
func (k slotKnowledge) issuersNamed(digest string) (list []model.CRLIssuer) {
	for _, b := range k.all() {
		if issuer, signs := b.AsCRLIssuer(); signs && issuer.Digest == digest {
			list = append(list, issuer)
		}
	}

	for _, w := range k.s.WatchedCRLs() {
		if w.Slot == k.slot && w.Issuer.Digest == digest {
			list = append(list, w.Issuer)
		}
	}
	return list
}

func checkCRLSignature(list *certs.CRL, issuer model.CRLIssuer) error {
	err := issuing.VerifyCRL(list, issuer)
	switch {
	case list.Issuer.Digest() != issuer.Digest:
		return invalid("the CRL is that of %s, and not of %s", list.Issuer, issuer.Subject)
	case errors.Is(err, certs.ErrBadSignature):
		return invalid("the CRL names %s as its issuer, but was not signed with the key in that CA's certificate", list.Issuer)
	case err != nil:
		return invalid("the CRL cannot be verified, because %v", err)
	}
	return nil
}

// extract returns what the cluster keeps of a verified list.
func (k slotKnowledge) extract(list *certs.CRL, issuer model.CRLIssuer) (model.WatchedList, error) {
	before := k.s.Watched[model.WatchedName(k.slot, issuer.Fingerprint)].List
	kept := model.WatchedList{ThisUpdate: list.ThisUpdate.UTC(), NextUpdate: list.NextUpdate.UTC(), Scope: certs.ShortDigest([]byte(list.Scope))}
	if list.Number != nil {
		kept.Number = list.Number.String()
	}
	if err := k.checkScope(list.ReadScope(), issuer, kept.Scope == before.Scope); err != nil {
		return kept, err
	}

	ours := map[string]*issuing.Brief{} // by serial number
	for _, b := range k.all() {
		if b.MayBeOf(issuer) {
			ours[b.Serial] = b
		}
	}

	entries := map[string]model.WatchedEntry{}
	for _, e := range list.Entries {
		if e.Serial.BitLen() > 4*(model.MaxSerial-1) { // no certificate that the cluster knows has it
			continue
		}

		entry := model.WatchedEntry{Serial: e.Serial.Text(16), Reason: e.Reason, Time: e.Time.UTC()}
		if err := (model.Revocation{Serial: entry.Serial, Reason: e.Reason}).Validate(); err != nil {
			return kept, invalid("the CRL has the reason code %d for the serial number %s, which a full CRL cannot have", e.Reason, entry.Serial)
		}

		earlier, _ := before.Entry(entry.Serial)
		b := ours[entry.Serial]
		entry.Ours = b != nil || earlier.Ours
		if b != nil && k.s.ListsKey(k.slot, b.Key) {
			entry.Key = b.Key
		}

		other, twice := entries[entry.Serial]
		if (entry.Ours || len(list.Entries) <= keptWhole) && (!twice || other.Reason == model.ReasonHold || entry.Compromises()) {
			entries[entry.Serial] = entry
		}
	}

	kept.Entries = slices.SortedFunc(maps.Values(entries), func(a, b model.WatchedEntry) int { return cmp.Compare(a.Serial, b.Serial) })
	return kept, nil
}

// checkScope refuses a list that may leave out a certificate of the slot. accepted says that the slot's last list had the same scope, which
// has to do for the certificates that this node has not read.
func (k slotKnowledge) checkScope(scope certs.CRLScope, issuer model.CRLIssuer, accepted bool) error {
	for _, b := range k.stored {
		if b.Key == issuer.Fingerprint || k.now.After(b.Ends) || !b.MayBeOf(issuer) {
			continue
		}

		read := b.IssuerName != ""
		switch {
		case (scope.OnlyCAs && !b.CA) || (scope.OnlyUsers && b.CA) || (scope.Named() && read && !b.NamesPoint(scope)):
			return invalid("this CRL is only a part, and does not cover the certificate of %s: use the CRL that this certificate names", b.Subject)
		case scope.Named() && !read && !accepted:
			return invalid("this CRL may be only a part, and node %s has not read the certificate of %s: use a node on which the slot is active",
				k.node, b.Subject)
		}
	}
	return nil
}
