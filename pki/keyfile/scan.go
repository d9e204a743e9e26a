package keyfile

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pki/certs"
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

	decoded, err := files.Text(data)
	if err != nil {
		return err
	}

	text := strings.TrimSpace(string(decoded))
	if err := f.foreignText(text); err != nil {
		return err
	}
	if strings.Contains(text, "-----BEGIN") || strings.Contains(text, "-----END") {
		return cmp.Or(f.scanPEM(text), certs.CheckAroundPEM(text))
	}
	if strings.HasPrefix(text, "{") {
		return f.scanJWK([]byte(text))
	}
	if der, ok := fromBase64(text); ok && certs.IsBinary(der) {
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

var (
	pemBlock     = regexp.MustCompile(`(?s)-----BEGIN ([^-\n]{1,64})-----(.*?)-----END [^-\n]{1,64}-----`)
	pemHeader    = regexp.MustCompile(`Proc-Type:\s*4,\s*ENCRYPTED|DEK-Info:\s*([\w-]+),?[ \t]*([0-9A-Fa-f]*)|[\w-]+:.*`)
	pemIndent    = regexp.MustCompile(`(?m)^[ \t>]+`)
	friendlyName = regexp.MustCompile(`(?m)^friendlyName: (.*)$`)
	// JSON and environment files escape line ends; mail programs and web pages add the rest.
	pemMarks = strings.NewReplacer(`\r`, "", `\n`, "\n", `\/`, "/", "=3D\n", "=\n", "=3D=3D", "==", "\u00a0", " ", "\u200b", "", "\ufeff", "")
)

// scanPEM is more tolerant than encoding/pem, which also skips a damaged block silently.
func (f *file) scanPEM(text string) error {
	text = pemIndent.ReplaceAllString(pemMarks.Replace(text), "")
	blocks := pemBlock.FindAllStringSubmatchIndex(text, -1)
	if len(blocks) != strings.Count(text, "-----BEGIN") || len(blocks) != strings.Count(text, "-----END") {
		return errors.New("the file is damaged or cut off between \"-----BEGIN\" and \"-----END\": copy it again")
	}

	end := 0
	for _, at := range blocks {
		name := ""
		if m := friendlyName.FindStringSubmatch(text[end:at[0]]); m != nil { // in OpenSSL's "Bag Attributes"
			name = strings.TrimSpace(m[1])
		}
		if err := f.block(text[at[2]:at[3]], text[at[4]:at[5]], name); err != nil {
			return err
		}
		end = at[1]
	}

	return nil
}

func (f *file) block(label, body, name string) error {
	var cipher, iv string
	for _, m := range pemHeader.FindAllStringSubmatch(body, -1) {
		if m[1] != "" {
			cipher = m[1]
			iv = m[2]
		}
	}

	der, ok := fromBase64(pemHeader.ReplaceAllString(body, ""))
	broken := damagedError(fmt.Sprintf("the block %q", label))
	switch {
	case !ok:
		return broken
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
		return broken
	}

	f.actualType = fmt.Sprintf("a PEM file with %q, which is not supported", label)
	f.leaveOut(fmt.Sprintf("a block %q", label))
	return nil
}

var standardKey = regexp.MustCompile(`^(RSA |EC |ENCRYPTED )?PRIVATE KEY$`)

func fromBase64(text string) ([]byte, bool) {
	b := bytes.Join(bytes.Fields([]byte(text)), nil)
	der, err := base64.RawStdEncoding.AppendDecode(nil, bytes.TrimRight(b, "="))
	return der, err == nil
}
