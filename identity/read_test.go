package identity

import (
	"bytes"
	"crypto/elliptic"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"golang.org/x/text/encoding/unicode"
)

// saved is a text as programs save it.
func saved(t *testing.T, text []byte) map[string][]byte {
	t.Helper()
	as := func(endian unicode.Endianness, mark unicode.BOMPolicy) []byte {
		b, err := unicode.UTF16(endian, mark).NewEncoder().Bytes(text)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}

	replace := func(old, new string) []byte { return bytes.ReplaceAll(text, []byte(old), []byte(new)) }
	return map[string][]byte{
		"as it is":                  text,
		"byte-order mark":           append([]byte("\xef\xbb\xbf"), text...),
		"UTF-16, little-endian":     as(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16, big-endian":        as(unicode.BigEndian, unicode.UseBOM),
		"line ends of Windows":      replace("\n", "\r\n"),
		"line ends of old Macs":     replace("\n", "\r"),
		"every line end twice":      replace("\n", "\r\n\r\n"),
		"without the last line end": bytes.TrimRight(text, "\n"),
	}
}

// samples are files with the certificate of node1 and its request, most of them made by OpenSSL.
type samples struct {
	pic, poc          *x509.Certificate
	csr               []byte // DER
	dir               string
	key, chain, alone []byte // PEM
}

func (s *samples) openssl(t *testing.T, args ...string) []byte {
	t.Helper()
	c := exec.Command(hsmtest.Tool(t, "openssl"), args...)
	c.Dir = s.dir
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		t.Fatalf("openssl %v: %v\n%s", args, err, stderr.String())
	}
	return out
}

func newSamples(t *testing.T) *samples {
	owner := newIssuer(t, epoch)
	key := newKey(t, elliptic.P521())
	s := &samples{pic: owner.identity(t, "node1", "01", key, epoch), poc: owner.poc, dir: t.TempDir()}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	if s.csr, err = Request("node1", "01", key); err != nil {
		t.Fatal(err)
	}

	s.key = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	s.chain = EncodeCertificates(s.pic, s.poc)
	s.alone = EncodeCertificates(s.pic)
	for name, b := range map[string][]byte{"key.pem": s.key, "chain.pem": s.chain, "pic.pem": s.alone, "poc.pem": EncodeCertificates(s.poc)} {
		if err := os.WriteFile(filepath.Join(s.dir, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func quoted(text []byte) []byte {
	return []byte("On Monday, Alice wrote:\n> " + strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", "\n> ") + "\n\n-- \nAlice\n")
}

func TestSavedCertificates(t *testing.T) {
	s := newSamples(t)
	files := saved(t, s.chain)
	for name, b := range map[string][]byte{
		"the owner first":        EncodeCertificates(s.poc, s.pic),
		"DER":                    s.pic.Raw,
		"DER and a line end":     append(bytes.Clone(s.pic.Raw), "\r\n"...),
		"two in DER":             append(bytes.Clone(s.pic.Raw), s.poc.Raw...),
		"DER in two lines":       slices.Concat(s.pic.Raw, []byte("\r\n"), s.poc.Raw),
		"DER, then PEM":          slices.Concat(s.pic.Raw, EncodeCertificates(s.poc)),
		"PEM, then DER":          slices.Concat(s.alone, s.poc.Raw),
		"base64 alone":           []byte(base64.StdEncoding.EncodeToString(s.pic.Raw)),
		"in one line":            bytes.ReplaceAll(s.alone, []byte("\n"), []byte(" ")),
		"from JSON":              bytes.ReplaceAll(s.alone, []byte("\n"), []byte(`\n`)),
		"quoted in a mail":       quoted(s.chain),
		"source of a mail":       bytes.ReplaceAll(s.chain, []byte("="), []byte("=3D")),
		"openssl x509 -text":     s.openssl(t, "x509", "-text", "-in", "pic.pem"),
		"openssl x509 -trustout": s.openssl(t, "x509", "-trustout", "-addtrust", "clientAuth", "-in", "pic.pem"),
		"PKCS #7":                s.openssl(t, "crl2pkcs7", "-nocrl", "-certfile", "chain.pem"),
		"PKCS #7 in DER":         s.openssl(t, "crl2pkcs7", "-nocrl", "-certfile", "chain.pem", "-outform", "DER"),
		"PKCS #7 with its text":  s.openssl(t, "pkcs7", "-print_certs", "-in", s.file(t, "p7", s.openssl(t, "crl2pkcs7", "-nocrl", "-certfile", "chain.pem"))),
		"PKCS #7 in BER": s.openssl(t, "cms", "-sign", "-stream", "-nodetach", "-binary", "-signer", "pic.pem",
			"-inkey", "key.pem", "-in", "poc.pem", "-outform", "DER"),
		"with its request": append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: s.csr}), s.chain...),
		"certutil -encode": pem.EncodeToMemory(&pem.Block{
			Type:  "CERTIFICATE",
			Bytes: s.openssl(t, "crl2pkcs7", "-nocrl", "-certfile", "pic.pem", "-outform", "DER"),
		}),
	} {
		files[name] = b
	}

	for name, b := range files {
		chain, err := DecodeChain(b)
		if err != nil || !chain[0].Equal(s.pic) || (len(chain) == 2 && !chain[1].Equal(s.poc)) {
			t.Errorf("%s: %d certificates, %v", name, len(chain), err)
		}
	}

	for _, name := range []string{
		"PKCS #7", "PKCS #7 in DER", "two in DER", "DER in two lines", "DER, then PEM", "PEM, then DER", "quoted in a mail", "UTF-16, big-endian",
	} {
		if chain, _ := DecodeChain(files[name]); len(chain) != 2 {
			t.Errorf("%s: %d certificates of 2", name, len(chain))
		}
	}
}

func (s *samples) file(t *testing.T, name string, b []byte) string {
	t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSavedRequests(t *testing.T) {
	s := newSamples(t)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: s.csr})
	files := saved(t, text)
	files["DER"] = s.csr
	files["certreq"] = pem.EncodeToMemory(&pem.Block{Type: "NEW CERTIFICATE REQUEST", Bytes: s.csr})
	files["quoted in a mail"] = quoted(text)
	files["openssl req -text"] = s.openssl(t, "req", "-text", "-in", s.file(t, "csr", text))
	for name, b := range files {
		if r, err := DecodeRequest(b); err != nil || !bytes.Equal(r.Raw, s.csr) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestNotCertificates: who brings another file is told what it is and what to do, and nothing of a key in it.
func TestNotCertificates(t *testing.T) {
	s := newSamples(t)
	block, _ := pem.Decode(s.key)
	request := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: s.csr})
	p12 := s.openssl(t, "pkcs12", "-export", "-inkey", "key.pem", "-in", "pic.pem", "-passout", "pass:secret")
	for name, c := range map[string]struct {
		file []byte
		says string
	}{
		"empty":                   {[]byte{}, "the file is empty"},
		"blank":                   {[]byte("\xef\xbb\xbf\r\n"), "the file is empty"},
		"a key":                   {s.key, "this is a private key, but a certificate is needed"},
		"a key in DER":            {block.Bytes, "this is a private key, but a certificate is needed"},
		"a key in UTF-16":         {saved(t, s.key)["UTF-16, little-endian"], "this is a private key"},
		"a key of OpenSSL":        {s.openssl(t, "ec", "-in", "key.pem"), "this is a private key"},
		"an encrypted key":        {s.openssl(t, "pkcs8", "-topk8", "-in", "key.pem", "-passout", "pass:secret"), "this is a private key"},
		"an encrypted key in DER": {s.openssl(t, "pkcs8", "-topk8", "-in", "key.pem", "-passout", "pass:secret", "-outform", "DER"), "this is a private key"},
		"a key beside it":         {append(bytes.Clone(s.key), s.alone...), "also contains a private key: use a copy with a certificate only"},
		"PKCS #12":                {p12, "this is a PKCS #12 file, which contains a private key: export only the certificate"},
		"PKCS #12 in base64":      {[]byte(base64.StdEncoding.EncodeToString(p12)), "this is a PKCS #12 file"},
		"a request":               {request, "this is a certificate request, but a certificate is needed: use the file that you got back"},
		"a request in DER":        {s.csr, "this is a certificate request"},
		"a public key":            {s.openssl(t, "pkey", "-in", "key.pem", "-pubout"), "this is a public key"},
		"a keystore":              {[]byte("\xfe\xed\xfe\xed\x00\x00\x00\x02"), "Java keystore"},
		"a log-in page":           {[]byte("<!doctype html><title>Log in</title>"), "web page"},
		"cut off":                 {s.alone[:200], "cut off"},
		"the second cut off":      {s.chain[:len(s.chain)-100], "cut off"},
		"the first cut off":       {s.chain[100:], "cut off"},
		"two encodings":           {slices.Concat(saved(t, s.alone)["UTF-16, little-endian"], s.alone), "save all parts as UTF-8"},
		"UTF-16 without its mark": {saved(t, s.alone)["UTF-16, little-endian"][2:], "UTF-16 with a byte order mark"},
		"data after DER":          {slices.Concat(s.pic.Raw, s.poc.Raw[1:]), "neither DER nor PEM"},
		"cut off in DER":          {s.pic.Raw[:200], "cut off"},
		"another text":            {[]byte("owner = node1\n"), "this is not a certificate in PEM, DER or PKCS #7"},
	} {
		_, err := DecodeChain(c.file)
		refused(t, name, err, c.says)
		if err != nil && len(err.Error()) > 200 {
			t.Errorf("%s: %v", name, err)
		}
	}

	_, err := DecodeRequest(s.alone)
	refused(t, "a certificate as request", err, "this is a certificate, but a certificate request is needed")
	_, err = DecodeRequest(append(bytes.Clone(s.key), request...))
	refused(t, "a key beside the request", err, "also contains a private key")
}
