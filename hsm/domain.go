package hsm

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
)

// The tokens of a key domain share a trusted AES key, the domain key. Their private keys can be wrapped by it alone. A domain is
// named by the check value of that key. node/domains/DESIGN.md has the design.

// DomainKey is the label of domain keys. Their CKA_ID is this, a slash, and the check value.
const DomainKey = "keyferry:domain"

// KeepDomain is the name of the test in which a user tries to take a key out of a domain.
const KeepDomain = "keep keys in a domain"

// Operations for key domains.
const (
	OpOfficer       = "officer"        // CodeArgs -> Empty: logs in as security officer, in a child that does nothing else
	OpOfficerStore  = "store-domain"   // StoreDomainArgs -> Empty
	OpProveDomain   = "prove-domain"   // DomainArgs -> Empty
	OpDropDomains   = "drop-domains"   // DomainArgs -> Empty
	OpProtect       = "protect"        // KeysArgs -> KeysReply
	OpWrapForDomain = "wrap-in-domain" // ConvertArgs -> WrapReply
)

// Their arguments.
type (
	DomainArgs      struct{ Serial, Domain string }
	StoreDomainArgs struct {
		UnwrapForRewrapArgs // of a relay
		Domain              string
	}
	ConvertArgs struct {
		Session uint64
		Domain  string
		Keys    []Incoming
	}
)

// DomainContext returns the value that a domain key wraps for its check value.
func DomainContext() []byte {
	sum := sha256.Sum256([]byte("keyferry domain/1 check"))
	return sum[:]
}

// DomainOf returns the check value of the key that has wrapped DomainContext.
func DomainOf(wrapped []byte) string {
	sum := sha256.Sum256(wrapped)
	return hex.EncodeToString(sum[:16])
}

// Domain returns the check value that the package key has as a domain key.
func (e *Export) Domain(ctx context.Context) (string, error) {
	wrapped, err := e.Bond(ctx, DomainContext())
	if err != nil {
		return "", err
	}
	return DomainOf(wrapped), nil
}

// In returns the token as a member of a domain. It then creates and imports extractable private keys only with their protection, and
// only while it has the domain key. The empty domain is none.
func (t *Token) In(domain string) *Token {
	return &Token{module: t.module, Serial: t.Serial, domain: domain}
}

// ProveDomain tries to take a test key out of the token's domain in each known way, and checks that no other trusted key could.
// It fails with NoDomainKey, Unmarked or Unprotected. Without a domain, it tests whether the token could be in one.
func (t *Token) ProveDomain(ctx context.Context) error {
	_, err := runTest[Empty](ctx, t, domainTest, func(FatalSteps) any { return DomainArgs{t.Serial, t.domain} })
	return err
}

// DropOtherDomains destroys the keys of all domains but the token's own, which must be there.
func (t *Token) DropOtherDomains(ctx context.Context) error {
	_, err := once[Empty](ctx, t.module, OpDropDomains, DomainArgs{t.Serial, t.domain}, listDeadline)
	return err
}

// Protect makes at most MaxBatch private keys sensitive, and lets only trusted keys wrap them. That cannot be undone. Where the module
// cannot change that, a key is replaced by a copy, so programs have to find it again.
func (t *Token) Protect(ctx context.Context, keys []Key) ([]Changed, error) {
	return t.change(ctx, OpProtect, keys)
}

// Convert takes at most MaxBatch keys that the package key has wrapped, as an earlier domain key, and wraps them for a domain of the
// export's token. It stores nothing.
func (e *Export) Convert(ctx context.Context, domain string, keys []Incoming) ([]Wrapped, error) {
	return inBatch(len(keys), func() (WrapReply, error) {
		return call[WrapReply](ctx, e.lease, OpWrapForDomain, ConvertArgs{e.session, domain, keys}, batchDeadline)
	})
}

// A Ceremony gives a token a domain key.
type Ceremony struct {
	Public []byte // a transport key of Scheme, which ends with the ceremony

	serial  string
	lease   *lease
	session uint64
	end     func()
}

// UserCeremony begins a ceremony with the user's login. The key that it stores is not trusted until the security officer marks it
// with the HSM's own tool. Close the result.
func (t *Token) UserCeremony(ctx context.Context) (*Ceremony, error) {
	r, err := t.Relay(ctx, Scheme)
	if err != nil {
		return nil, err
	}
	return &Ceremony{r.Public, t.Serial, r.lease, r.session, r.Close}, nil
}

// Ceremony logs in as the token's security officer, in a child of its own, because a process has one login for each token. The code
// is tried once. Close the result.
func (t *Token) Ceremony(ctx context.Context, officerCode []byte) (*Ceremony, error) {
	if err := checkCode(t.name(), officerCode); err != nil {
		return nil, err
	}

	l, end, err := t.module.apart(ctx)
	if err != nil {
		return nil, err
	}

	sent := bytes.Clone(officerCode)
	defer clear(sent)
	var r ExportReply
	if _, err = call[Empty](ctx, l, OpOfficer, CodeArgs{t.Serial, t.module.label(t.Serial), sent}, codeDeadline); err == nil {
		r, err = call[ExportReply](ctx, l, OpRelay, ExportArgs{Serial: t.Serial, Scheme: Scheme}, makeDeadline)
	}
	if err != nil {
		end()
		return nil, err
	}
	return &Ceremony{r.Ephemeral, t.Serial, l, r.Session, end}, nil
}

// Generate creates a domain key as the package key of an export, which ends with the ceremony.
func (c *Ceremony) Generate(ctx context.Context) (*Export, error) {
	r, err := call[ExportReply](ctx, c.lease, OpExport, ExportArgs{Serial: c.serial, Scheme: Scheme}, keyDeadline)
	if err != nil {
		return nil, err
	}
	key := &Export{r.Ephemeral, c.lease, r.Session}
	end := c.end
	if !c.lease.free { // that child outlives the ceremony
		c.end = func() { key.Close(); end() }
	}
	return key, nil
}

// Store unwraps a domain key that is addressed to Public onto the token, unless it has another check value. It is trusted if the
// security officer is logged in.
func (c *Ceremony) Store(ctx context.Context, domain string, e Envelope) error {
	args := StoreDomainArgs{UnwrapForRewrapArgs{c.session, e.Ephemeral, e.Context, e.PackageKey}, domain}
	_, err := call[Empty](ctx, c.lease, OpOfficerStore, args, keyDeadline)
	return err
}

// Close destroys all temporary keys, and ends the security officer's login.
func (c *Ceremony) Close() { c.end() }
