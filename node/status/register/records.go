package register

import (
	"runtime"
	"sync"
	"time"
	"weak"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// This file adds the certificates that the cluster has recorded: those that its keys have had, and those that they have signed.

// parsed has the *issuing.Brief of each recorded certificate, for as long as a state refers to its bytes. States share those bytes and never
// change them, so their address identifies them.
var parsed sync.Map // by weak.Pointer[byte]

// briefIn returns the certificate of a record, or nil if it has none that can be read.
func briefIn(record model.CertificateRecord) *issuing.Brief {
	if len(record.DER) == 0 || len(record.DER[0]) == 0 || record.As == model.KeptRequest {
		return nil
	}

	der := record.DER[0]
	address := weak.Make(&der[0])
	if b, found := parsed.Load(address); found {
		return b.(*issuing.Brief)
	}

	b := new(issuing.Brief)
	if b.UnmarshalBinary(der) != nil {
		b = nil
	}
	parsed.Store(address, b)
	runtime.AddCleanup(&der[0], func(address weak.Pointer[byte]) { parsed.Delete(address) }, address)
	return b
}

// listed returns the entry for a certificate, or nil. It completes one that was known only by its summary.
func (r *Register) listed(b *issuing.Brief) *Certificate {
	c := r.bySHA256[b.SHA256]
	if c != nil && (c.brief == nil || c.brief.IssuerName == "") {
		c.describe(b)
	}
	return c
}

func (r *Register) addHistory() {
	for _, record := range r.s.State.Certificates {
		if record.As == model.KeptIssued || record.As == model.KeptFalseIssuer { // neither is a certificate of the key
			continue
		}
		b := briefIn(record)
		if b == nil {
			continue
		}

		c := r.listed(b)
		if c == nil && b.Placeholder { // nothing can rely on one that has left the token
			continue
		}
		if c == nil {
			label, _ := issuing.KeyLabel(r.s.State, record.Slot, record.Key)
			c = r.add(Certificate{Kind: Earlier, Slot: record.Slot, Key: record.Key, Label: label, retired: Removed}, b)
		}
		if c.Kind == Earlier && (record.As == model.KeptEarlier || record.Next != "") {
			c.retired = Replaced
		}
	}
}

// addSigned adds the certificates that CA keys have signed, or marks them if they are listed already. The last ones of each key are recorded
// whole, and all by their main fields.
func (r *Register) addSigned() {
	state := r.s.State
	for _, record := range state.Certificates {
		if record.As != model.KeptIssued {
			continue
		}
		b := briefIn(record)
		if b == nil {
			continue
		}

		c := r.listed(b)
		if c == nil {
			c = r.add(Certificate{Kind: Signed, Slot: record.Slot}, b)
		}
		c.signer = KeyRef{record.Slot, record.Key}
		c.Signed = record.Time
	}

	// A renewal can keep its serial number, so the expiry is compared too.
	type identity struct {
		issuer, serial string
		until          int64
	}
	known := make(map[identity][]*Certificate, len(r.All))
	for _, c := range r.All {
		if c.brief != nil {
			id := identity{c.brief.Issuer, c.Serial, c.Until.Unix()}
			known[id] = append(known[id], c)
		}
	}

	for _, record := range state.Issued {
		entries := known[identity{record.Issuer, record.Serial, record.Until.Unix()}]
		if len(entries) == 0 {
			entries = []*Certificate{r.add(Certificate{Kind: Signed, Slot: record.Slot}, briefOfIssued(record))}
		}
		for _, c := range entries {
			c.signer = KeyRef{record.Slot, record.Key}
			c.Signed = record.Time
		}
	}
}

func briefOfIssued(record model.IssuedCertificate) *issuing.Brief {
	b := issuing.BriefOf(record.Certified, model.CertificateSummary{Subject: record.Subject, Name: commonName(record.Subject), Serial: record.Serial,
		Issuer: record.Issuer, From: record.Time, Until: record.Until, CA: record.CA})
	b.Algorithms = issuing.Algorithms{Key: record.KeyType, Signature: record.SignatureAlgorithm}
	b.From = time.Time{} // the time of signing is close enough to say when renewal is due, but is not in the certificate
	return b
}
