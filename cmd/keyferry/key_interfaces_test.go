package main

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/keys/issuing"
	zx509 "github.com/zmap/zcrypto/x509"
	zlint "github.com/zmap/zlint/v3/lint"
)

// An entry is what a person enters for a certificate. An interface sends nothing for its empty fields.
type entry struct{ issuer, purpose, name, host, crlURL string }

// An operator runs a CA through one interface, in a slot of its own. Keys are named by their labels.
type operator interface {
	createKey(key string) error
	certify(key string, e entry) error
	signRequest(request string, e entry) error // the request is a file of the bench
	signCRL(key string) error                  // switches CRLs on first
	revoke(key, serial string) error
}

const (
	rootCRLAddress    = "http://pki.example.com/root.crl"
	issuingCRLAddress = "http://pki.example.com/issuing.crl"
)

// defaultSteps build a PKI with the least input.
var defaultSteps = []struct {
	key, request string // the key that is certified, or else the request that is signed
	entry
	want string // the description of the certificate, or the flag that the refusal names
}{
	{key: "root", entry: entry{name: "Root"}, want: "CN=Root by CN=Root, 7300 days, CA with path length -1, CRLs []"},
	{key: "issuing", entry: entry{issuer: "root", name: "Issuing", crlURL: rootCRLAddress}, want: "--purpose"},
	{key: "issuing", entry: entry{issuer: "root", name: "Issuing", purpose: "ca"}, want: "--crl-url"},
	{key: "issuing", entry: entry{issuer: "root", name: "Issuing", purpose: "ca", crlURL: rootCRLAddress},
		want: "CN=Issuing by CN=Root, 3650 days, CA with path length 0, CRLs [" + rootCRLAddress + "]"},
	{key: "www", entry: entry{issuer: "issuing", host: "www.example.com", crlURL: issuingCRLAddress},
		want: "CN=www.example.com by CN=Issuing, 397 days, [serverAuth clientAuth] for [www.example.com], CRLs [" + issuingCRLAddress + "]"},
	{key: "www",
		want: "CN=www.example.com by CN=Issuing, 397 days, [serverAuth clientAuth] for [www.example.com], CRLs [" + issuingCRLAddress + "]"},
	{key: "stated", entry: entry{issuer: "root", host: "www.example.com"}, want: "--purpose"},
	{key: "stated", entry: entry{issuer: "root"}, want: "CN=stated by CN=Root, 3650 days, CA with path length 0, CRLs [" + rootCRLAddress + "]"},
	{request: "ca.csr", entry: entry{issuer: "root"}, want: "--purpose"},
	{request: "ca.csr", entry: entry{issuer: "root", purpose: "ca"},
		want: "CN=ca.example.com by CN=Root, 3650 days, CA with path length 0, CRLs [" + rootCRLAddress + "]"},
	{request: "ocsp.csr", entry: entry{issuer: "issuing"}, want: "--purpose"},
	{request: "client.csr", entry: entry{issuer: "issuing"},
		want: "CN=client.example.com by CN=Issuing, 397 days, [clientAuth] for [client.example.com], CRLs [" + issuingCRLAddress + "]"},
}

// TestInterfacesHaveTheSameDefaults gives the command line, the API and the forms of WebConf the same input. They must sign the same
// certificates and CRLs, which zlint and OpenSSL must accept.
func TestInterfacesHaveTheSameDefaults(t *testing.T) {
	t.Parallel()
	b := newCRLBench(t)
	for name, extension := range map[string]string{
		"ca":     "basicConstraints=critical,CA:TRUE",
		"ocsp":   "extendedKeyUsage=serverAuth,OCSPSigning",
		"client": "extendedKeyUsage=clientAuth",
	} {
		b.openssl(fmt.Sprintf("req -new -key @leaf.key -out @%s.csr -subj /CN=%[1]s.example.com -addext %s", name, extension))
	}

	for slot, o := range map[string]operator{
		"commands": commandOperator{slotBench{b, "commands"}},
		"api":      apiOperator{slotBench{b, "api"}},
		"webconf":  newFormOperator(slotBench{b, "webconf"}),
	} {
		b.run("slots create " + slot)
		b.run("keys create " + slot + " stated --purpose ca")
		s := slotBench{b, slot}
		for _, key := range []string{"root", "issuing", "www"} {
			s.succeeds(o.createKey(key))
		}

		s.followDefaultSteps(o)
		s.checkDefaultCRLs(o)
	}
}

// A slotBench looks at what an operator has done in its slot.
type slotBench struct {
	crlBench
	slot string
}

func (s slotBench) succeeds(err error) {
	s.Helper()
	if err != nil {
		s.Fatalf("%s: %v", s.slot, err)
	}
}

func (s slotBench) status(key string) (status issuing.Status) {
	s.Helper()
	s.succeeds(json.Unmarshal([]byte(s.run("keys certificate-history "+s.slot+" "+key+" -o json")), &status))
	return status
}

// followDefaultSteps saves each certificate as NAME.pem, where NAME is that of its key or request.
func (s slotBench) followDefaultSteps(o operator) {
	for _, step := range defaultSteps {
		var err error
		if step.key != "" {
			err = o.certify(step.key, step.entry)
		} else {
			err = o.signRequest(step.request, step.entry)
		}

		if strings.HasPrefix(step.want, "--") {
			if err == nil || !strings.Contains(err.Error(), step.want) {
				s.Fatalf("%s, %+v: %v", s.slot, step, err)
			}
			continue
		}
		s.succeeds(err)

		var signed string
		if step.key != "" {
			signed = s.status(step.key).Chain[0].PEM
		} else {
			signed = s.status(step.issuer).Issued[0].ChainPEM
		}

		s.save(step.key+step.request+".pem", signed)
		block, _ := pem.Decode([]byte(signed))
		s.lintCertificate(block.Bytes)
		if got := s.describeCertificate(block.Bytes); got != step.want {
			s.Errorf("%s signs\n%s instead of\n%s", s.slot, got, step.want)
		}
	}
}

func (s slotBench) describeCertificate(der []byte) string {
	c, err := x509.ParseCertificate(der)
	s.succeeds(err)

	powers := fmt.Sprint(c.ExtKeyUsage, " for ", c.DNSNames)
	if c.IsCA {
		powers = fmt.Sprint("CA with path length ", c.MaxPathLen)
	}
	return fmt.Sprintf("%s by %s, %.0f days, %s, CRLs %v", c.Subject, c.Issuer, c.NotAfter.Sub(c.NotBefore).Hours()/24, powers, c.CRLDistributionPoints)
}

// rfcLints returns zlint's rules from RFC 5280 and the RFCs that add to it.
func (s slotBench) rfcLints() zlint.Registry {
	registry, err := zlint.GlobalRegistry().Filter(zlint.FilterOptions{IncludeSources: zlint.SourceList{zlint.RFC5280, zlint.RFC5480, zlint.RFC3279}})
	s.succeeds(err)
	return registry
}

func (s slotBench) lintCertificate(der []byte) {
	c, err := zx509.ParseCertificate(der)
	s.succeeds(err)

	registry := s.rfcLints()
	for _, l := range registry.CertificateLints().Lints() {
		if r := l.Execute(c, registry.GetConfiguration()); r.Status > zlint.Pass {
			s.Errorf("%s, %s: zlint: %s: %s", s.slot, c.Subject, l.Name, r.Details)
		}
	}
}

// checkDefaultCRLs has the root sign an empty CRL, and the issuing CA revoke the client.
func (s slotBench) checkDefaultCRLs(o operator) {
	s.succeeds(o.signCRL("root"))
	s.succeeds(o.revoke("issuing", s.status("issuing").Issued[0].Serial))

	var lists string
	for key, want := range map[string]string{"root": "365 days, entries: 0", "issuing": "7 days, entries: 1"} {
		text := s.run("keys crl show " + s.slot + " " + key + " --pem")
		lists += text

		block, _ := pem.Decode([]byte(text))
		list, err := zx509.ParseRevocationList(block.Bytes)
		s.succeeds(err)
		if got := fmt.Sprintf("%.0f days, entries: %d", list.NextUpdate.Sub(list.ThisUpdate).Hours()/24, len(list.RevokedCertificates)); got != want {
			s.Errorf("%s: the CRL of %s has %s", s.slot, key, got)
		}

		registry := s.rfcLints()
		for _, l := range registry.RevocationListLints().Lints() {
			if r := l.Execute(list, registry.GetConfiguration()); r.Status > zlint.Pass {
				s.Errorf("%s, CRL of %s: zlint: %s: %s", s.slot, key, l.Name, r.Details)
			}
		}
	}

	s.run("keys crl show "+s.slot+" root", "signed by people")
	s.run("keys crl show "+s.slot+" issuing", "renewed automatically")

	s.save("lists.pem", lists)
	const verify = "verify -x509_strict -check_ss_sig -crl_check_all -CRLfile @lists.pem -trusted @root.pem -untrusted @issuing.pem "
	s.openssl(verify + "@root.pem @issuing.pem @www.pem @ca.csr.pem")
	if out, err := s.try("openssl", s.args(verify+"@client.csr.pem")...); err == nil || !strings.Contains(out, "certificate revoked") {
		s.Errorf("%s: OpenSSL says of the revoked certificate: %s", s.slot, out)
	}
}
