package certs

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// Limits of the search for a chain, which cross-certificates could make endless.
const (
	maxChain  = 10
	maxChecks = 100
)

// A Chain is a certificate and the issuers above it. Each signature between them was verified.
type Chain struct {
	Certificates []*Certificate
	Complete     bool // the last one is self-signed

	// Rejected is a certificate with the name of the issuer that an incomplete chain lacks, and Reason says why it is not that issuer.
	Rejected *Certificate
	Reason   error
}

// Last returns the highest certificate.
func (c Chain) Last() *Certificate { return c.Certificates[len(c.Certificates)-1] }

// Expired reports whether the certificate's validity has ended.
func (c *Certificate) Expired(now time.Time) bool { return now.After(c.NotAfter) }

func (c *Certificate) validAt(now time.Time) bool { return !c.Expired(now) && !now.Before(c.NotBefore) }

// LooksSelfSigned reports whether the names and key identifiers of c are those of a root. It verifies nothing.
func (c *Certificate) LooksSelfSigned() bool {
	return c.SelfIssued() && Authority{KeyID: c.Extensions.Authority().KeyID}.Matches(c)
}

// key returns a text that two names share exactly if they are Equal. It is never empty.
func (n Name) key() string { return "/" + strings.Join(n.canonical(), "/") }

// Links returns the keys for finding chains without verification, which are identical for Equal names, and whether der is a root. The
// keys are empty if der is not a certificate.
func Links(der []byte) (subject, issuer string, root bool) {
	if c, err := Parse(der); err == nil {
		return c.Subject.key(), c.Issuer.key(), c.LooksSelfSigned()
	}
	n, err := pubkey.CertificateNames(der) // parses less of the certificate
	if err != nil {
		return "", "", true
	}
	subject = Name(n.Subject).key()
	issuer = Name(n.Issuer).key()
	return subject, issuer, subject == issuer
}

// CheckIssuer checks that issuer is the CA certificate under which c was issued. It does not compare their names.
func (c *Certificate) CheckIssuer(issuer *Certificate) error {
	if err := c.CheckSignature(issuer); err != nil {
		return err
	}
	return c.CheckAuthority(issuer)
}

// CheckAuthority is CheckIssuer for a certificate that the key of issuer is known to have signed.
func (c *Certificate) CheckAuthority(issuer *Certificate) error {
	usage, limited := issuer.Extensions.KeyUsage()
	switch a := c.Extensions.Authority(); {
	case !issuer.IsCA():
		return errors.New("the issuer's certificate is not a CA certificate")
	case limited && usage&CertSign == 0:
		return errors.New("the key usage of the issuer's certificate does not allow signing certificates")
	case !Authority{KeyID: a.KeyID}.Matches(issuer):
		return fmt.Errorf("it names the issuer's key identifier %x, but the issuer's certificate has %x", a.KeyID, issuer.Extensions.KeyID())
	case !a.Matches(issuer):
		return fmt.Errorf("it names another certificate of that issuer, with the serial number %x", a.Serial)
	}
	return nil
}

// ChainOf finds the best chain above c. Valid issuers come before expired ones, and a complete chain before an incomplete one. Among
// equal ones it takes preferred issuers, then roots instead of their cross-certificates, then those that are valid for longest.
func ChainOf(c *Certificate, preferred, others []*Certificate, now time.Time) Chain {
	s := search{now: now, preferred: preferred, bySubject: map[string][]*Certificate{}, checked: map[[2]*Certificate]error{}}
	for _, o := range slices.Concat(preferred, others) {
		name := o.Subject.key()
		if o.IsCA() || len(s.bySubject[name]) < maxChain { // the others only explain a failure
			s.bySubject[name] = append(s.bySubject[name], o)
		}
	}
	s.extend([]*Certificate{c})
	return s.best
}

// A search is a depth-first search for the best chain above one certificate.
type search struct {
	now       time.Time
	preferred []*Certificate
	bySubject map[string][]*Certificate
	checked   map[[2]*Certificate]error // the results of CheckIssuer, by certificate and issuer
	steps     int
	best      Chain
}

// rank orders chains; zero is the best.
func (s *search) rank(c Chain) (rank int) {
	if at := slices.IndexFunc(c.Certificates[1:], func(c *Certificate) bool { return !c.validAt(s.now) }); at >= 0 {
		rank = 2 * (maxChain - at) // the higher up, the likelier it is that clients need not go that far
	}
	if !c.Complete {
		rank++
	}
	return rank
}

// extend tries all extensions of a path, and reports whether the search is over.
func (s *search) extend(path []*Certificate) (done bool) {
	s.steps++
	chain := Chain{Certificates: path}
	last := chain.Last()

	extended := false
	chain.Complete = last.SelfSigned()
	for _, issuer := range s.candidates(chain) {
		err, known := s.checked[[2]*Certificate{last, issuer}]
		if s.steps >= maxChecks || (!known && len(s.checked) >= maxChecks) {
			break
		}
		if !known {
			err = last.CheckIssuer(issuer)
			s.checked[[2]*Certificate{last, issuer}] = err
		}
		if err == nil {
			extended = true
			if s.extend(append(slices.Clip(path), issuer)) {
				return true
			}
		} else if chain.Reason == nil || (chain.Reason == ErrBadSignature && err != ErrBadSignature) { // a bad signature may just mean another CA of that name
			chain.Rejected = issuer
			chain.Reason = err
		}
	}

	if !extended && (s.best.Certificates == nil || s.rank(chain) < s.rank(s.best)) {
		s.best = chain
	}
	return s.rank(s.best) == 0
}

// candidates returns the certificates that could continue a chain without a loop, the best first.
func (s *search) candidates(chain Chain) []*Certificate {
	if chain.Complete || len(chain.Certificates) >= maxChain {
		return nil
	}

	list := slices.DeleteFunc(slices.Clone(s.bySubject[chain.Last().Issuer.key()]), func(o *Certificate) bool {
		return slices.ContainsFunc(chain.Certificates, func(c *Certificate) bool {
			return bytes.Equal(c.PublicKey, o.PublicKey) && c.Subject.Equal(o.Subject)
		})
	})

	trueFirst := func(a, b bool) int {
		switch {
		case a == b:
			return 0
		case a:
			return -1
		}
		return 1
	}

	slices.SortFunc(list, func(a, b *Certificate) int {
		return cmp.Or(trueFirst(a.validAt(s.now), b.validAt(s.now)), trueFirst(slices.Contains(s.preferred, a), slices.Contains(s.preferred, b)),
			trueFirst(a.LooksSelfSigned(), b.LooksSelfSigned()), b.NotAfter.Compare(a.NotAfter), b.NotBefore.Compare(a.NotBefore), bytes.Compare(a.Raw, b.Raw))
	})
	return slices.CompactFunc(list, func(a, b *Certificate) bool { return bytes.Equal(a.Raw, b.Raw) })
}
