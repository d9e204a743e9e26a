package issuing

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/acts"
)

// Import puts the certificate that a CA has signed on the token, with those of its issuers. They may come in any order, and issuers also
// later.
func (i *Issuing) Import(ctx context.Context, actor cluster.Actor, slot, fingerprint string, file []byte) error {
	brought, err := read(file)
	if err != nil {
		return err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return err
	}
	own, err := h.choose(brought, i.h.Now())
	if err != nil {
		return err
	}
	chain, missing := chainOf(own, slices.Concat(brought, h.all()), i.h.Now())
	last := chain[len(chain)-1]
	if at := slices.IndexFunc(brought, func(c *x509.Certificate) bool { return missing != "" && bytes.Equal(c.RawSubject, last.RawIssuer) }); at >= 0 {
		if i.h.Now().After(brought[at].NotAfter) {
			return acts.Refuse("the certificate of the issuer %s expired on %s: get its new one from the CA", missing, day(brought[at].NotAfter))
		}
		return acts.Refuse("the chain is broken: the certificate of %s was not signed by the certificate of its issuer in the file. Get the chain again from the CA", last.Subject)
	}
	detail := fmt.Sprintf("for key %q (fingerprint %s): subject %s, serial number %x, valid until %s, issued by %s", h.key.Name(), acts.Short(fingerprint), own.Subject, own.SerialNumber, day(own.NotAfter), own.Issuer)
	return i.change(ctx, slot, "a certificate from a file was stored", acts.Act{Actor: actor, Name: "certificate.import", Detail: detail, Kinds: []string{kindOfUse(wantedBy(own).Use)}, Key: h.named()}, func(ctx context.Context) error { return h.store(ctx, chain) })
}

// read reads a file with certificates. What the library says of some is not for people.
func read(file []byte) ([]*x509.Certificate, error) {
	brought, err := identity.Certificates(file)
	switch {
	case err != nil && strings.Contains(err.Error(), "negative serial number"):
		return nil, invalid("a certificate in the file has a negative serial number, which many programs reject: have the CA issue it again")
	case err != nil:
		return nil, invalid("%v", err)
	}
	return brought, nil
}

// choose finds the certificate of the key among those that were brought. Where only issuers were, it is the one that the key has.
func (h held) choose(brought []*x509.Certificate, now time.Time) (*x509.Certificate, error) {
	var own *x509.Certificate
	for _, c := range brought {
		if h.isFor(c.Raw) && (own == nil || c.NotAfter.After(own.NotAfter)) {
			own = c
		}
	}
	switch {
	case own == nil && h.missing != "":
		for _, c := range brought {
			if bytes.Equal(c.RawSubject, h.chain[len(h.chain)-1].RawIssuer) {
				return h.chain[0], nil
			}
		}
		fallthrough
	case own == nil:
		return nil, acts.Refuse("this certificate is for another key: %s. The key %s needs one that was issued for its own request", brought[0].Subject, h.key.Name())
	case now.After(own.NotAfter):
		return nil, acts.Refuse("the certificate expired on %s: request a new one", day(own.NotAfter))
	case own.NotBefore.After(now.Add(clockSlack)):
		return nil, acts.Refuse("the certificate is valid only from %s: import it then", own.NotBefore.UTC().Format("2006-01-02 15:04 UTC"))
	case len(h.chain) > 0 && h.chain[0].NotBefore.After(own.NotBefore):
		return nil, acts.Refuse("the key already has a newer certificate, issued on %s, so nothing was changed", day(h.chain[0].NotBefore))
	}
	return own, nil
}
