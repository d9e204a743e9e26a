package issuing

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// The cluster keeps what tokens do not: earlier certificates, pending requests, and certificates that were signed for others.
// Earlier versions kept such records on each node. They are still read, and move to the cluster with the next one of their kind.

// Kept is a certificate that a key has had or has issued.
type Kept struct {
	Certificate
	Name     string    `json:"common_name,omitempty"`
	Recorded time.Time `json:"recorded"` // when it was replaced, removed or signed
	By       string    `json:"by"`
	ChainPEM string    `json:"chain_pem"`       // with the issuers that it had then
	Local    bool      `json:"local,omitempty"` // only this node has the record

	Removed bool `json:"removed,omitempty"` // a PKCS#11 client has removed it

	FromIssuer bool `json:"-"` // it has vanished, and this is the record of the key that signed it
}

// A PendingRequest is a request for which no certificate has been stored yet.
type PendingRequest struct {
	Subject string    `json:"subject"`
	Name    string    `json:"common_name,omitempty"`
	Hosts   []string  `json:"alternative_names,omitempty"`
	Created time.Time `json:"created"`
	By      string    `json:"by"`
	PEM     string    `json:"pem"`
}

// local returns the records of a key that only this node has.
func (i *Issuing) local(slot, fingerprint string) (model.CertificateRecords, error) {
	list, err := store.Get[model.CertificateRecords](i.h.Store, store.Certificates, slot+"/"+fingerprint)
	if errors.Is(err, store.ErrAbsent) {
		return nil, nil
	}
	return list, err
}

// keep adds a record for a key, within an act.
func (i *Issuing) keep(ctx context.Context, r model.CertificateRecord) error {
	list, err := i.local(r.Slot, r.Key)
	if err != nil {
		return err
	}

	// Move local records of this kind to the cluster.
	for _, old := range append(list.Of(r.Slot, r.Key, r.As), r) {
		if _, err := i.h.Cluster.Apply(ctx, &commands.KeepCertificate{Record: old}, i.h.Self()); err != nil && !errors.Is(err, model.Behind) {
			return err
		}
	}

	if rest := slices.DeleteFunc(slices.Clone(list), func(old model.CertificateRecord) bool { return old.As == r.As }); len(rest) < len(list) {
		return i.h.Store.Put(store.Certificates, r.Slot+"/"+r.Key, rest)
	}
	return nil
}

// record returns a record for the key. as is its kind, such as model.KeptEarlier.
func (h tokenKey) record(as string, der ...[]byte) model.CertificateRecord {
	return model.CertificateRecord{Slot: h.slot, Key: keyforms.Fingerprint(h.key), As: as, DER: der}
}

// withIssuers returns a certificate and as many of its issuers as fit into a record.
func withIssuers(der []byte, issuers []*certs.Certificate) [][]byte {
	list := [][]byte{der}
	size := len(der)
	for _, c := range issuers {
		if size += len(c.Raw); size > model.MaxKeptSize || len(list) == model.MaxKeptChain {
			break
		}
		list = append(list, c.Raw)
	}
	return list
}

// keepEarlier records a certificate of the key that is about to be replaced by next.
func (i *Issuing) keepEarlier(ctx context.Context, h tokenKey, der []byte, next *certs.Certificate) error {
	var issuers []*certs.Certificate
	if c, err := certs.Parse(der); err == nil {
		issuers = h.chainOf(c, nil).Certificates[1:]
	}
	r := h.record(model.KeptEarlier, withIssuers(der, issuers)...)
	r.Next = next.SHA256()
	return i.keep(ctx, r)
}

// keepLatest records the certificate that has just replaced another, in case the key is lost before the next backup. A failure is only logged.
func (i *Issuing) keepLatest(ctx context.Context, h tokenKey, chain []*certs.Certificate) {
	if err := i.keep(ctx, h.record(model.KeptLatest, withIssuers(chain[0].Raw, chain[1:])...)); err != nil {
		i.h.Log.Warn("a new certificate was not added to the history", "key", h.key.Name(), "error", err)
	}
}

// keepCurrent records the certificate of a key whose token cannot store it, with its issuers. If a certificate on the token has displaced the
// previously recorded one, it first records the displaced one as an earlier certificate.
func (h tokenKey) keepCurrent(ctx context.Context, chain []*certs.Certificate) error {
	before := h.node.h.State().CurrentCertificates(h.slot)[keyforms.Fingerprint(h.key)].DER
	if len(before) > 0 && !bytes.Equal(before[0], chain[0].Raw) && keyforms.SHA256(before[0]) != h.current() {
		displaced := h.record(model.KeptEarlier, before...)
		displaced.Next = chain[0].SHA256()
		if err := h.node.keep(ctx, displaced); err != nil {
			return err
		}
	}
	r := h.record(model.KeptCurrent, withIssuers(chain[0].Raw, chain[1:])...)
	r.Follows = keyforms.SHA256(h.onToken)
	return h.node.keep(ctx, r)
}

// recordAwaitingCertificate records that a key awaits a certificate, for a token that cannot store certificates. A failure only loses the
// reminder.
func (i *Issuing) recordAwaitingCertificate(ctx context.Context, h tokenKey) {
	if err := i.keep(ctx, h.record(model.KeptCurrent)); err != nil {
		i.h.Log.Warn("it was not recorded that a key needs a certificate", "key", h.key.Name(), "error", err)
	}
}

// notOnToken reports whether the key has a certificate that applications do not find on its token.
func (h tokenKey) notOnToken() bool {
	own := h.stored()
	if own == nil {
		return false
	}
	if h.objects.Unkept.Certificates {
		return !bytes.Equal(own.Raw, h.onToken)
	}
	return slices.ContainsFunc(h.certificatesWithID(), func(c hsm.Certificate) bool { return c.Kept && bytes.Equal(c.DER, own.Raw) })
}

// keepIssued records a certificate that a CA key has signed for another key: the last ones whole, and all by their serial numbers.
// The certificate must not be stored or handed out if this fails.
func (i *Issuing) keepIssued(ctx context.Context, by tokenKey, c *certs.Certificate) error {
	r := by.record(model.KeptIssued, withIssuers(c.Raw, by.chain)...)
	issued := issuedRecord(r.Slot, r.Key, c, time.Time{})
	i.h.State().Spare(&issued)
	if err := (CRLs{i}).report(ctx, &commands.RecordIssued{Certificate: issued}); err != nil {
		return err
	}
	return i.keep(ctx, r)
}

// keepRequest records the request of a key in place of the one before. A key that has asked for a CA certificate is a CA key.
func (i *Issuing) keepRequest(ctx context.Context, h tokenKey, der []byte) error {
	request, err := certs.ParseRequest(der)
	if err != nil {
		return err
	}
	r := h.record(model.KeptRequest, der)
	r.Follows = h.current()
	if asCertificate(request).IsCA() && i.h.State().KeyKind(r.Slot, r.Key) == model.UseCA {
		i.recordPurpose(ctx, r.Slot, r.Key)
	}
	return i.keep(ctx, r)
}

// recordPurpose records that the purpose of a key was chosen, and is not just the default. A failure is only logged.
func (i *Issuing) recordPurpose(ctx context.Context, slot, fingerprint string) {
	if len(i.h.State().Certificates.Of(slot, fingerprint, model.KeptPurpose)) > 0 {
		return
	}
	if err := i.keep(ctx, model.CertificateRecord{Slot: slot, Key: fingerprint, As: model.KeptPurpose}); err != nil {
		i.h.Log.Warn("the purpose of a key was not recorded", "slot", slot, "key", fingerprint, "error", err)
	}
}

// changePurpose gives a key the purpose of the certificate that the running act has stored. A report could only make it stricter.
func (h tokenKey) changePurpose(ctx context.Context) error {
	r := h.record(model.KeptPurpose)
	kind, changes := h.node.h.State().CertifiedPurpose(h.node.h.Name(), r.Slot, r.Key)
	if !changes {
		return nil
	}
	if err := h.node.keep(ctx, r); err != nil {
		return fmt.Errorf("the certificate was stored, but the key may not have become %s: check its purpose, and change it if needed: %w", purposeNames[kind], err)
	}
	return nil
}

// afterStore updates the records of a key that has just received a new certificate.
func (i *Issuing) afterStore(ctx context.Context, h tokenKey) {
	answered := h.record(model.KeptRequest) // a record without content removes the pending request
	i.recordPurpose(ctx, answered.Slot, answered.Key)
	requests, _, err := i.records(answered.Slot, answered.Key, model.KeptRequest)
	if len(requests) > 0 {
		err = i.keep(ctx, answered)
	}
	if err != nil { // it is not shown as long as the key has this certificate
		i.h.Log.Warn("the request of a key was not removed", "key", h.key.Name(), "error", err)
	}
}

// records returns a key's records of one kind, and how many at the start of the list are local.
func (i *Issuing) records(slot, fingerprint, as string) (list model.CertificateRecords, local int, err error) {
	state := i.h.State()
	if d, destroyed := state.Destruction(slot, fingerprint); destroyed && d.DeletedOn == "" {
		return nil, 0, nil
	}
	list, err = i.local(slot, fingerprint)
	list = list.Of(slot, fingerprint, as)
	return append(list, state.Certificates.Of(slot, fingerprint, as)...), len(list), err
}

// kept returns the certificates in the key's records of some kinds, each once and the latest first. It omits the current one.
func (i *Issuing) kept(h tokenKey, kinds ...string) (list []Kept, err error) {
	for _, as := range kinds {
		records, local, err := i.records(h.slot, keyforms.Fingerprint(h.key), as)
		if err != nil {
			return nil, err
		}
		for n, r := range slices.Backward(records) {
			if c, err := certs.Parse(r.DER[0]); err == nil && !h.has(c) {
				list = append(list, i.describeKept(c, r, n < local))
			}
		}
	}

	slices.SortStableFunc(list, func(a, b Kept) int { return b.Recorded.Compare(a.Recorded) })
	listed := map[string]bool{}
	return slices.DeleteFunc(list, func(k Kept) bool {
		twice := listed[k.SHA256]
		listed[k.SHA256] = true
		return twice
	}), nil
}

// withIssuersCopy adds a key's vanished certificate to its earlier ones, if only the key that signed it has a record of it.
func (i *Issuing) withIssuersCopy(earlier []Kept, s *state.State, slot, fingerprint string) []Kept {
	vanished, found := s.VanishedCertificate(slot, fingerprint)
	if !found {
		return earlier
	}

	had := vanished.Key.Summaries.Items()
	for _, r := range s.Certificates {
		if r.As != model.KeptIssued {
			continue
		}

		digest := keyforms.SHA256(r.DER[0])
		wasOwn := slices.ContainsFunc(had, func(c model.CertificateSummary) bool { return c.SHA256 == digest && !c.Foreign })
		if !wasOwn || slices.ContainsFunc(earlier, func(k Kept) bool { return k.SHA256 == digest }) {
			continue
		}

		c, err := certs.Parse(r.DER[0])
		if err == nil {
			kept := i.describeKept(c, r, false)
			kept.FromIssuer = true
			earlier = slices.Insert(earlier, 0, kept)
		}
	}
	return earlier
}

func (i *Issuing) describeKept(c *certs.Certificate, r model.CertificateRecord, local bool) Kept {
	var chain bytes.Buffer
	for _, der := range r.DER {
		chain.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	return Kept{Certificate: i.describeNow(c), Name: c.Subject.CommonName(), Recorded: r.Time, By: r.By, ChainPEM: chain.String(), Local: local,
		Removed: r.As == model.KeptRemoved && r.Next == ""}
}

// pending returns the latest request of a key, and the SHA-256 of the certificate that the key had then.
func (i *Issuing) pending(slot, fingerprint string) (request *PendingRequest, follows string, err error) {
	records, _, err := i.records(slot, fingerprint, model.KeptRequest)
	if len(records) == 0 {
		return nil, "", err
	}
	r := records[len(records)-1]
	parsed, err := certs.ParseRequest(r.DER[0])
	if err != nil {
		return nil, "", err
	}
	return &PendingRequest{Subject: parsed.Subject.String(), Name: parsed.Subject.CommonName(), Hosts: certs.Hosts.Get(parsed.Extensions),
		Created: r.Time, By: r.By, PEM: certs.RequestPEM(r.DER[0])}, r.Follows, nil
}

// Pending returns the pending request of a key, or nil. It also works if this node lacks the key, or its slot is closed.
func (i *Issuing) Pending(ctx context.Context, slot, fingerprint string) (*PendingRequest, error) {
	request, follows, err := i.pending(slot, fingerprint)
	if request == nil {
		return nil, err
	}
	if h, err := i.find(ctx, slot, fingerprint); err == nil && h.hasNewCertificate(follows) {
		return nil, nil
	}
	return request, nil
}

// hasNewCertificate reports whether the key's certificate is no longer the one with the SHA-256 follows. Other programs store certificates too.
func (h tokenKey) hasNewCertificate(follows string) bool {
	return len(h.chain) > 0 && h.current() != follows
}
