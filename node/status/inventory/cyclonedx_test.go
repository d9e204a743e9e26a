package inventory

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

func TestSignedCertificateKeepsItsReference(t *testing.T) {
	c := Certificate{Slot: "ca", SignedBy: "5f3a", Serial: "01", SHA256: "9c01", NotAfter: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	whole := c.ref()

	c.SHA256 = ""
	if got := c.ref(); got != whole {
		t.Errorf("the reference was %q, and is %q without the digest", whole, got)
	}

	c.Serial = "02"
	if c.ref() == whole {
		t.Error("two certificates have one reference")
	}
}

func orDash(n *int) string {
	if n == nil {
		return "-"
	}
	return fmt.Sprint(*n)
}

func TestAlgorithms(t *testing.T) {
	for a, want := range map[algorithm]string{ // primitive, safety, category, bits and object identifier
		{name: "RSA 2048"}:                   "signature no 0 2048 1.2.840.113549.1.1.1",
		{name: "RSA 2048", cannotSign: true}: "pke no 0 2048 1.2.840.113549.1.1.1",
		{name: "EC P-521", cannotSign: true}: "key-agree no 0 521 1.2.840.10045.2.1",
		{name: "EC brainpoolP384r1"}:         "signature no 0 384 1.2.840.10045.2.1",
		{name: "EC 0605123456"}:              "signature no 0 - 1.2.840.10045.2.1",
		{name: "Ed25519"}:                    "signature no 0 - 1.3.101.112",
		{name: "RSA with SHA-1"}:             "signature no 0 - 1.2.840.113549.1.1.5",
		{name: "RSA-PSS with SHA-256"}:       "signature no 0 - 1.2.840.113549.1.1.10",
		{name: "ML-DSA-44"}:                  "signature yes 2 - 2.16.840.1.101.3.4.3.17",
		{name: "SLH-DSA-SHA2-192f"}:          "signature yes 3 - 2.16.840.1.101.3.4.3.23",
		{name: "ML-KEM", cannotSign: true}:   "kem yes - - ",
		{name: "AES 128", cannotSign: true}:  "block-cipher yes 1 128 ",
		{name: "AES"}:                        "block-cipher yes - - ",
		{name: "DES3 192"}:                   "block-cipher no 0 192 ",
		{name: "generic 384"}:                "mac yes 5 384 ",
		{name: "generic 64"}:                 "mac no 0 64 ",
		{name: "generic"}:                    "mac unknown - - ",
		{name: "HMAC-SHA1 256"}:              "mac yes 1 256 ",
		{name: "0x80000001"}:                 "unknown unknown - - ",
	} {
		p := a.component().CryptoProperties
		got := fmt.Sprintf("%s %s %s %s %s", p.AlgorithmProperties.Primitive, a.safety(), orDash(p.AlgorithmProperties.NistQuantumSecurityLevel),
			orDash(a.bits()), p.OID)
		if got != want {
			t.Errorf("%+v is %q, want %q", a, got, want)
		}
	}
}

func TestCertificateIsAsSafeAsItsWeakestAlgorithm(t *testing.T) {
	s := sample()
	s.Issued[2].KeyType = "" // as recorded by 1.2.0
	s.Issued[2].SignatureAlgorithm = ""

	var bom cdx.BOM
	if err := json.Unmarshal(written(t, inventoryOf(s).WriteCycloneDX), &bom); err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]struct{ safe, signature, key string }{
		"CN=key-0001": {"no", "algorithm/RSA%20with%20SHA-1", keyRef(slot, testKey(0).Fingerprint)}, // no node has read it since it started
		"CN=server-0": {"yes", "algorithm/ML-DSA-87", fmt.Sprintf("public-key/%064x", 0)},
		"CN=server-1": {"no", "algorithm/ECDSA%20with%20SHA-256", fmt.Sprintf("public-key/%064x", 0)},
		"CN=server-2": {"unknown", "", ""},
	} {
		c := (*bom.Components)[slices.IndexFunc(*bom.Components, func(c cdx.Component) bool { return c.Name == name })]
		fields := c.CryptoProperties.CertificateProperties
		rated := slices.Contains(*c.Properties, cdx.Property{Name: "keyferry:quantum_safe", Value: want.safe})
		if !rated || string(fields.SignatureAlgorithmRef) != want.signature || string(fields.SubjectPublicKeyRef) != want.key {
			t.Errorf("%s has %+v and %+v, want %+v", name, fields, *c.Properties, want)
		}
	}
}

func TestKeyIsInAnHSMOnlyIfAllItsTokensAre(t *testing.T) {
	for _, c := range []struct {
		levels []int
		want   string
	}{{[]int{3, 2}, "HSM"}, {[]int{3, 1}, "Software"}, {[]int{0, 1}, "Software"}, {[]int{3, 0}, ""}, {nil, ""}} {
		var k Key
		for _, level := range c.levels {
			k.Copies = append(k.Copies, Copy{Token: &Token{Level: level}})
		}

		got := ""
		if by := k.securedBy(); by != nil {
			got = by.Mechanism
		}
		if got != c.want {
			t.Errorf("the levels %v give %q, want %q", c.levels, got, c.want)
		}
	}
}

// A countedBuffer counts the writes to it.
type countedBuffer struct {
	content []byte
	writes  int
}

func (b *countedBuffer) Write(p []byte) (int, error) {
	b.writes++
	b.content = append(b.content, p...)
	return len(p), nil
}

func TestCycloneDXIsStreamedInTheFormOfItsLibrary(t *testing.T) {
	var got countedBuffer
	if err := inventoryOf(sample()).WriteCycloneDX(&got); err != nil {
		t.Fatal(err)
	}
	if got.writes < 2 {
		t.Error("the file is written in one piece")
	}

	var bom cdx.BOM
	if err := json.Unmarshal(got.content, &bom); err != nil {
		t.Fatal(err)
	}

	var want bytes.Buffer
	if err := cdx.NewBOMEncoder(&want, cdx.BOMFileFormatJSON).SetPretty(true).SetEscapeHTML(false).Encode(&bom); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got.content, want.Bytes()) {
		t.Errorf("the library writes %d bytes, which differ from these %d", want.Len(), len(got.content))
	}
}
