package keyfile

import (
	"crypto/hmac"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

// RFC 7292 and RFC 9579.
const (
	oidData          = "1.2.840.113549.1.7.1"
	oidSignedData    = "1.2.840.113549.1.7.2"
	oidEnvelopedData = "1.2.840.113549.1.7.3"
	oidEncryptedData = "1.2.840.113549.1.7.6"
	oidFriendlyName  = "1.2.840.113549.1.9.20"
	oidX509          = "1.2.840.113549.1.9.22.1"
	oidKeyBag        = "1.2.840.113549.1.12.10.1.1"
	oidShroudedBag   = "1.2.840.113549.1.12.10.1.2"
	oidCertBag       = "1.2.840.113549.1.12.10.1.3"
	oidSecretBag     = "1.2.840.113549.1.12.10.1.5"
	oidSafeBag       = "1.2.840.113549.1.12.10.1.6"
	oidPBMAC1        = "1.2.840.113549.1.5.14"
)

var (
	errPKCS12    = damagedError("the PKCS #12 file")
	errPublicKey = errors.New("the PKCS #12 file is signed or encrypted with another key, which is not supported: export it again with a password")
)

// A pfx is a PKCS #12 file while it is read.
type pfx struct {
	*file
	safes    []encrypted // encrypted lists of bags
	shrouded []value     // encrypted keys
}

// scanPKCS12 reads the unencrypted parts first, to avoid needless password prompts.
func (f *file) scanPKCS12(l items) error {
	outer := l[1].items()
	if outer.at(0).oid() == oidSignedData {
		return errPublicKey
	}

	content := outer.tagged(tag0).octets()
	parts := parse(content).items()
	if outer.at(0).oid() != oidData || parts == nil {
		return errPKCS12
	}

	p := pfx{file: f}
	f.actualType = "a PKCS #12 file without one"
	for _, part := range parts {
		if err := p.part(part.items()); err != nil {
			return f.convertPKCS12(err)
		}
	}

	if len(f.keys)+len(p.safes) == 0 {
		return nil
	}

	if len(l) > 2 {
		if err := p.verify(l[2].items(), content); err != nil {
			return f.convertPKCS12(err)
		}
	}

	for _, safe := range p.safes {
		bags, err := f.decrypt("the contents", safe)
		if err == nil {
			err = p.bags(bags, 0)
		}
		if err != nil {
			return f.convertPKCS12(err)
		}
	}

	return nil
}

// part reads one ContentInfo.
func (p *pfx) part(l items) error {
	content := l.tagged(tag0)
	switch l.at(0).oid() {
	case oidData:
		return p.bags(parse(content.octets()), 0)
	case oidEncryptedData:
		info := content.items().at(1).items()
		if !info.begin(tagOID, tagSequence, tag0) {
			return errPKCS12
		}
		safe, err := newEncrypted(info[1], info[2].octets())
		p.safes = append(p.safes, safe)
		return err
	case oidEnvelopedData:
		return errPublicKey
	}

	return errPKCS12
}

// bags reads a SafeContents. Revocation lists, secrets and bags of unknown types are left out.
func (p *pfx) bags(safe value, depth int) error {
	list := safe.items()
	if list == nil || depth > maxDepth {
		return errPKCS12
	}

	for _, bag := range list {
		l := bag.items()
		if !l.begin(tagOID, tag0) {
			return errPKCS12
		}

		var err error
		v := l.tagged(tag0)
		switch l[0].oid() {
		case oidKeyBag:
			err = p.add(entry{bagName(l.at(2)), v.raw, func() (*Key, error) { return p.plainKey(v) }})
		case oidShroudedBag:
			p.shrouded = append(p.shrouded, v)
			err = p.add(entry{bagName(l.at(2)), v.raw, func() (*Key, error) { return p.openPKCS8(v, p.convertPKCS12) }})
		case oidCertBag:
			if cert := v.items(); cert.at(0).oid() == oidX509 {
				err = p.addCertificate(parse(cert.tagged(tag0).octets()))
			}
		case oidSafeBag:
			err = p.bags(v, depth+1)
		case oidSecretBag:
			p.leaveOut(fmt.Sprintf("the secret %.64q", bagName(l.at(2))))
		default:
			p.leaveOut("a revocation list or other data")
		}
		if err != nil {
			return err
		}
	}

	return nil
}

func bagName(attributes value) string {
	for _, a := range attributes.items() {
		oid, values := a.algorithm()
		if name := values.items().at(0); oid == oidFriendlyName && name.tag == tagBMP {
			text, _ := unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder().Bytes(name.octets()) // it replaces what is invalid
			return strings.TrimRight(string(text), "\x00")
		}
	}
	return ""
}

// verify checks the MAC. A mismatch means a wrong password only if that password decrypts nothing either.
func (p *pfx) verify(mac items, content []byte) error {
	digest := mac.at(0).items()
	if !mac.begin(tagSequence, tagOctets) || !digest.begin(tagSequence, tagOctets) {
		return errPKCS12
	}

	derive, h, size, err := macScheme(digest[0], mac[1].octets(), max(1, mac.at(2).count()))
	if err != nil {
		return err
	}

	fits := func(pw password) (bool, error) {
		return derive.each(pw, size, &p.work, len(content), func(key []byte) (bool, error) {
			m := hmac.New(h.new, key)
			m.Write(content)
			return hmac.Equal(m.Sum(nil), digest[1].octets()), nil
		})
	}

	if err := p.passwords.unlock("the integrity check", fits); !errors.Is(err, errPassword) {
		return err
	}

	encrypted := slices.Clone(p.safes)
	for _, v := range p.shrouded {
		if s, err := encryptedPKCS8(v); err == nil {
			encrypted = append(encrypted, s)
		}
	}

	if len(encrypted) == 0 {
		return fmt.Errorf("%w, or the file is damaged", errPassword)
	}
	if !slices.ContainsFunc(encrypted[:min(len(encrypted), 3)], p.opens) {
		return errPassword
	}
	if err := p.passwords.unlock("the integrity check", fits); err != nil { // as after "openssl pkcs12 -twopass"
		return errors.New("the password decrypts the file, but its integrity check (MAC) fails: the file is damaged, or that check has a second password")
	}
	return nil
}

// macScheme returns how the key of a MAC is derived, its hash and the size of the key.
func macScheme(algorithm value, salt []byte, iterations int) (kdf, digest, int, error) {
	oid, params := algorithm.algorithm()
	if oid != oidPBMAC1 {
		h, err := digestOf(oid)
		if err != nil {
			return kdf{}, h, 0, err
		}
		return pkcs12KDF(h, salt, iterations, forMAC), h, h.new().Size(), nil
	}

	derive, size, err := parseKDF(params.items().at(0))
	if err != nil {
		return kdf{}, digest{}, 0, err
	}
	if size < 20 || size > 128 { // with a short key, wrong passwords would pass
		return kdf{}, digest{}, 0, errPKCS12
	}

	oid, _ = params.items().at(1).algorithm()
	h, err := digestOf(oid)
	return derive, h, size, err
}
