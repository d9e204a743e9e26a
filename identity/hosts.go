package identity

import (
	"crypto"
	"crypto/rand"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
)

// An identity key certifies its node's TLS certificate, and programs that trust the owner accept that. So an identity
// certificate is limited to the hosts that its request names (name constraints, RFC 5280, section 4.2.1.10).

const (
	maxHosts = 16
	maxHost  = 253 // bytes
)

var (
	hostPattern = regexp.MustCompile(`^[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*$`)

	// A request names hosts in this attribute (unstructuredAddress, RFC 2985), because earlier releases refuse extensions.
	oidAddress         = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 8}
	oidECDSAWithSHA512 = asn1.ObjectIdentifier{1, 2, 840, 10045, 4, 3, 4}
)

// IsHost reports whether certificates can name a host: a name or an IP address.
func IsHost(h string) bool {
	return net.ParseIP(h) != nil || (len(h) <= maxHost && hostPattern.MatchString(h))
}

// requestInfo is the signed part of a request (RFC 2986, section 4.1).
type requestInfo struct {
	Version    int
	Subject    asn1.RawValue
	Key        asn1.RawValue
	Attributes []asn1.RawValue `asn1:"tag:0"`
}

type addresses struct {
	Type  asn1.ObjectIdentifier
	Hosts []string `asn1:"set"`
}

// requestWith creates a request that names hosts. crypto/x509 cannot create one with this attribute.
func requestWith(subject pkix.Name, identity crypto.Signer, hosts []string) ([]byte, error) {
	name, err := asn1.Marshal(subject.ToRDNSequence())
	if err != nil {
		return nil, err
	}

	key, err := x509.MarshalPKIXPublicKey(identity.Public())
	if err != nil {
		return nil, err
	}

	attribute, err := asn1.Marshal(addresses{oidAddress, hosts})
	if err != nil {
		return nil, err
	}

	info, err := asn1.Marshal(requestInfo{Subject: asn1.RawValue{FullBytes: name},
		Key: asn1.RawValue{FullBytes: key}, Attributes: []asn1.RawValue{{FullBytes: attribute}}})
	if err != nil {
		return nil, err
	}

	digest := sha512.Sum512(info)
	signature, err := identity.Sign(rand.Reader, digest[:], crypto.SHA512)
	if err != nil {
		return nil, err
	}

	return asn1.Marshal(struct {
		Info      asn1.RawValue
		Algorithm pkix.AlgorithmIdentifier
		Signature asn1.BitString
	}{asn1.RawValue{FullBytes: info}, pkix.AlgorithmIdentifier{Algorithm: oidECDSAWithSHA512}, asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}})
}

// RequestedHosts returns the hosts that a request names. Requests of older programs and of devices without a node have none.
func RequestedHosts(r *x509.CertificateRequest) ([]string, error) {
	var info requestInfo
	if _, err := asn1.Unmarshal(r.RawTBSCertificateRequest, &info); err != nil {
		return nil, fmt.Errorf("the certificate request cannot be read: %w", err)
	}

	var hosts []string
	for _, raw := range info.Attributes {
		var kind asn1.ObjectIdentifier
		if _, err := asn1.Unmarshal(raw.Bytes, &kind); err != nil || !kind.Equal(oidAddress) {
			continue
		}
		var a addresses
		if _, err := asn1.Unmarshal(raw.FullBytes, &a); err != nil {
			return nil, fmt.Errorf("the hosts in the certificate request cannot be read: %w", err)
		}
		hosts = append(hosts, a.Hosts...)
	}

	if len(hosts) > maxHosts {
		return nil, fmt.Errorf("the certificate request names %d hosts; at most %d are allowed", len(hosts), maxHosts)
	}
	if i := slices.IndexFunc(hosts, func(h string) bool { return !IsHost(h) }); i >= 0 {
		return nil, fmt.Errorf("the certificate request names %.100q, which is not a host", hosts[i])
	}
	return hosts, nil
}

// constrainHosts constrains an identity certificate to these hosts. Without any, it has no constraints.
func constrainHosts(t *x509.Certificate, hosts []string) {
	if len(hosts) == 0 {
		return
	}

	t.PermittedDNSDomainsCritical = true
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.PermittedIPRanges = append(t.PermittedIPRanges, singleIPNet(ip))
		} else {
			t.PermittedDNSDomains = append(t.PermittedDNSDomains, h)
		}
	}

	// A constraint applies only to its own kind of name, so a kind of which no host is permitted has to be ruled out explicitly.
	if len(t.PermittedIPRanges) == 0 {
		t.ExcludedIPRanges = []*net.IPNet{{IP: net.IPv4zero.To4(), Mask: net.CIDRMask(0, 32)}, {IP: net.IPv6zero, Mask: net.CIDRMask(0, 128)}}
	}
	if len(t.PermittedDNSDomains) == 0 {
		t.PermittedDNSDomains = []string{"invalid"} // RFC 6761: there is no such host
	}
}

func singleIPNet(ip net.IP) *net.IPNet {
	if v4 := ip.To4(); v4 != nil {
		return &net.IPNet{IP: v4, Mask: net.CIDRMask(32, 32)}
	}
	return &net.IPNet{IP: ip, Mask: net.CIDRMask(128, 128)}
}

// Limited reports whether an identity certificate is valid for certain hosts only. Those without limits are from older
// programs, or for devices that are not nodes.
func Limited(pic *x509.Certificate) bool {
	return len(pic.PermittedDNSDomains)+len(pic.PermittedIPRanges)+len(pic.ExcludedDNSDomains)+len(pic.ExcludedIPRanges) > 0
}

// Hosts returns the hosts for which a Limited identity certificate is valid, sorted.
func Hosts(pic *x509.Certificate) []string {
	hosts := slices.Clone(pic.PermittedDNSDomains)
	for _, r := range pic.PermittedIPRanges {
		hosts = append(hosts, r.IP.String())
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(hosts, func(h string) bool { return h == "invalid" })
}

// Permits reports whether an identity certificate is valid for a host.
func Permits(pic *x509.Certificate, host string) bool {
	if !Limited(pic) {
		return true
	}
	if ip := net.ParseIP(host); ip != nil {
		return slices.ContainsFunc(pic.PermittedIPRanges, func(r *net.IPNet) bool { return r.Contains(ip) })
	}
	return IsHost(host) && slices.ContainsFunc(pic.PermittedDNSDomains, func(d string) bool { return strings.EqualFold(d, host) })
}

// Covers reports whether the names of a TLS certificate satisfy the constraints of its issuer's identity certificate.
func Covers(pic, leaf *x509.Certificate) bool {
	if !Limited(pic) {
		return true
	}

	for _, h := range leaf.DNSNames {
		if !Permits(pic, h) {
			return false
		}
	}

	for _, ip := range leaf.IPAddresses {
		if !Permits(pic, ip.String()) {
			return false
		}
	}

	for _, u := range leaf.URIs {
		if u.Host == "" { // some programs refuse one under any name constraints
			return false
		}
	}
	return true
}
