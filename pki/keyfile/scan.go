package keyfile

import (
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pemtext"
)

// scan finds the keys and certificates in a file. It goes by content: file names and PEM labels are often wrong.
func (f *file) scan(data []byte) error {
	sections, err := certs.Sections(data)
	for _, section := range sections {
		if err := f.scanSection(section); err != nil {
			return err
		}
	}
	return err
}

func (f *file) scanSection(data []byte) error {
	if certs.IsBinary(data) {
		return f.scanBinary(data)
	}
	if err := f.foreignBinary(data); err != nil {
		return err
	}

	text := strings.TrimSpace(string(files.Decode(data)))
	if err := f.foreignText(text); err != nil {
		return err
	}

	blocks, err := pemtext.Decode(data)
	switch {
	case err != nil:
		return err
	case len(blocks) > 0:
		return f.scanPEM(blocks)
	case strings.HasPrefix(text, "{"):
		return f.scanJWK([]byte(text))
	}

	if der, ok := pemtext.Base64(text); ok && certs.IsBinary(der) {
		return f.scan(der)
	}
	return nil
}

func (f *file) scanBinary(data []byte) error {
	v, _ := next(data)
	if v.items() == nil {
		return damagedError("the file")
	}
	known, err := f.object(v, "")
	if !known {
		f.leaveOut("data in an unknown format")
	}
	return err
}

// leaveOut records an object that is neither a private key nor a certificate.
func (f *file) leaveOut(what string) {
	const most = 10
	if len(f.leftOut) < most && !slices.Contains(f.leftOut, what) {
		f.leftOut = append(f.leftOut, what)
	}
}

// object collects the contents of an element, and reports whether it has a known structure.
func (f *file) object(v value, name string) (known bool, err error) {
	l := v.items()
	switch {
	case l.begin(tagInteger, tagSequence) && l[0].count() == 3:
		return true, f.scanPKCS12(l)
	case l.begin(tagSequence, tagOctets):
		return true, f.add(entry{name, v.raw, func() (*Key, error) {
			return f.openPKCS8(v, f.convertKey)
		}})
	case isPlainKey(l):
		return true, f.add(entry{name, v.raw, func() (*Key, error) { return f.plainKey(v) }})
	case l.begin(tagSequence, tagSequence, tagBits) && !isCertificate(v):
		f.actualType = "a revocation list"
		if l[0].items().begin(tagInteger, tagSequence, tagSequence) && l[0].items().at(3).tag&^tag0 == 0 {
			f.actualType = "a certificate request"
		}
		f.leaveOut(f.actualType)
	case l.begin(tagSequence, tagSequence, tagBits):
		return true, f.addCertificate(v)
	case l.begin(tagSequence, tagBits), len(l) == 2 && l.begin(tagInteger, tagInteger):
		f.actualType = "a public key"
	case l.at(0).oid() == oidSignedData:
		return true, f.addPKCS7(l.tagged(tag0).items())
	default:
		return false, nil
	}

	return true, nil
}

// friendlyName finds the name of a key in OpenSSL's "Bag Attributes".
var friendlyName = regexp.MustCompile(`(?m)^[\s>]*friendlyName: (.*)$`)

func (f *file) scanPEM(blocks []pemtext.Block) error {
	for _, b := range blocks {
		name := ""
		if m := friendlyName.FindStringSubmatch(b.Before); m != nil {
			name = strings.TrimSpace(m[1])
		}
		if err := f.block(b.Block, name); err != nil {
			return err
		}
	}

	return nil
}

func (f *file) block(b pem.Block, name string) error {
	label := b.Type
	der := b.Bytes
	cipher, iv, _ := strings.Cut(b.Headers["DEK-Info"], ",")
	switch {
	case cipher != "":
		return f.add(entry{name, der, func() (*Key, error) { return f.openDEK(cipher, iv, der) }})
	case label == openSSHLabel:
		return f.add(entry{name, der, func() (*Key, error) { return f.openSSH(der) }})
	case label == "EC PARAMETERS":
		f.curve = der
		return nil
	case strings.HasSuffix(label, "PARAMETERS"):
		return nil
	case label == "TSS2 PRIVATE KEY":
		return errors.New("this key is bound to a TPM and cannot leave it: create a new key")
	}

	known, err := f.object(parse(der), name)
	switch {
	case known || err != nil:
		return err
	case certs.IsBinary(der) && parse(der).items() == nil, strings.HasSuffix(label, "CERTIFICATE"), standardKey.MatchString(label):
		return damagedError(fmt.Sprintf("the block %q", label))
	}

	f.actualType = fmt.Sprintf("a PEM file with %q, which is not supported", label)
	f.leaveOut(fmt.Sprintf("a block %q", label))
	return nil
}

var standardKey = regexp.MustCompile(`^(RSA |EC |ENCRYPTED )?PRIVATE KEY$`)
