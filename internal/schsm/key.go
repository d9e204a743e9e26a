package schsm

import (
	"bytes"
	"cmp"
	"crypto/elliptic"
	"errors"
	"math/big"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/internal/tlv"
)

// A Place is a key reference, with its three files. Reference 0 is the card's own key.
type Place struct {
	Card      *Card
	Reference byte
}

func (p Place) key() File         { return File{0xcc, p.Reference} }
func (p Place) description() File { return File{0xc4, p.Reference} } // in PKCS #15; modules show no key without it
func (p Place) certificate() File { return File{0xce, p.Reference} } // or a request; modules take the public key from it

const tagRequest = 0x67

// Free returns an unused place. It searches from the end, because other programs begin at 1.
func (c *Card) Free() (Place, error) {
	files, err := c.Files()
	for p := (Place{c, 255}); err == nil && p.Reference > 0; p.Reference-- {
		if files[p.key()] || files[p.description()] {
			continue
		}
		var left []byte
		// OpenSC leaves the certificate request of a deleted key behind, so a place with only a request is free.
		if left, err = p.Certificate(); err == nil && (len(left) == 0 || left[0] == tagRequest) {
			return p, c.delete(p.certificate())
		}
	}
	return Place{}, cmp.Or(err, error(Full))
}

// WithID returns the places of the keys with a CKA_ID.
func (c *Card) WithID(id []byte) (found []Place, err error) {
	files, err := c.Files()
	for f := range files {
		if p := (Place{c, f[1]}); f == p.key() && files[p.description()] {
			if has, _, err := p.Names(); err != nil {
				return nil, err
			} else if bytes.Equal(has, id) {
				found = append(found, p)
			}
		}
	}
	return found, err
}

// Names returns nothing for a key without a description.
func (p Place) Names() (id, label []byte, err error) {
	description, err := p.Card.Read(p.description())
	id, label = namesIn(description)
	return id, label, err
}

func namesIn(description []byte) (id, label []byte) {
	_, body, _ := tlv.Cut(description)
	_, common, rest := tlv.Cut(body)
	return tlv.Find(rest, 0x30, 0x04), tlv.Find(common, 0x0c)
}

// Certificate returns the key's certificate or request.
func (p Place) Certificate() ([]byte, error) { return p.Card.Read(p.certificate()) }

// SetCertificate writes the key's certificate or request.
func (p Place) SetCertificate(content []byte) error { return p.Card.Write(p.certificate(), 0, content) }

// IsWhole reports whether a file was written to its end.
func IsWhole(content []byte) bool {
	_, value, _ := tlv.Cut(content)
	return len(value) > 0
}

// Unfinished reports whether the place holds no more than the remains of an interrupted operation. That is so if nobody has given the
// key a label or ID, and the key is missing, is a test key, or is one for which the callback ours returns true.
func (p Place) Unfinished(ours func() (bool, error)) (bool, error) {
	files, err1 := p.Card.Files()
	description, err2 := p.Card.Read(p.description())
	certificate, err3 := p.Certificate()
	id, label := namesIn(description)
	named := IsWhole(description) && (len(label) > 0 || string(id) != strconv.Itoa(int(p.Reference))) // a Pico HSM gives each key that ID
	if err := cmp.Or(err1, err2, err3); err != nil || named {
		return false, err
	}
	if !files[p.key()] || bytes.Contains(certificate, []byte(testHolder)) {
		return true, nil
	}
	return ours()
}

// Clear deletes the key and its files, in an order that leaves the place Unfinished if it is interrupted.
func (p Place) Clear() error {
	p.Card.delete(buffer) // not all cards have it
	return p.Card.delete(p.description(), p.key(), p.certificate())
}

const testHolder = "UTTESTKEY00001"

// GenerateTestKey creates a P-256 key, and returns its point.
func (p Place) GenerateTestKey() ([]byte, error) {
	holder := tlv.Encode(0x5f20, []byte(testHolder))
	curve := elliptic.P256().Params()
	if err := p.SetCertificate(tlv.Encode(tagRequest, holder)); err != nil { // lets Unfinished recognize the test key
		return nil, err
	}
	kind := tlv.Encode(0x7f49, tlv.Encode(0x06, []byte{4, 0, 0x7f, 0, 7, 2, 2, 2, 2, 3}), // ECDSA with SHA-256, in BSI TR-03110
		tlv.Encode(0x81, curve.P.Bytes()), tlv.Encode(0x82, new(big.Int).Sub(curve.P, big.NewInt(3)).Bytes()), tlv.Encode(0x83, curve.B.Bytes()),
		tlv.Encode(0x84, []byte{4}, curve.Gx.Bytes(), curve.Gy.Bytes()), tlv.Encode(0x85, curve.N.Bytes()), tlv.Encode(0x87, []byte{1}))
	body := slices.Concat(tlv.Encode(0x5f29, []byte{0}), tlv.Encode(0x42, []byte(testHolder)), kind, holder)
	request, err := p.Card.send([4]byte{0, 0x46, p.Reference, 0}, body, all)
	return tlv.Find(request, tagRequest, 0x7f21, 0x7f4e, 0x7f49, 0x86), err
}

// SignRSA is CKM_RSA_PKCS for a key of size bytes.
func (p Place) SignRSA(data []byte, size int) ([]byte, error) {
	padded := slices.Concat([]byte{0, 1}, bytes.Repeat([]byte{0xff}, max(8, size-len(data)-3)), []byte{0}, data)
	return p.Card.send([4]byte{0x80, 0x68, p.Reference, 0x20}, padded, all)
}

// SignECDSA is CKM_ECDSA for a curve of size bytes.
func (p Place) SignECDSA(digest []byte, size int) ([]byte, error) {
	der, err := p.Card.send([4]byte{0x80, 0x68, p.Reference, 0x70}, digest, all)
	_, r, rest := tlv.Cut(tlv.Find(der, 0x30))
	pad := func(n []byte) []byte { return append(make([]byte, size), n...)[len(n):] }
	return append(pad(r), pad(tlv.Find(rest, 0x02))...), err
}

// Wrap returns the key under the DKEK, with its other files, as `sc-hsm-tool --wrap-key` writes it.
func (p Place) Wrap() ([]byte, error) {
	key, err1 := p.Card.send([4]byte{0x80, 0x72, p.Reference, 0x92}, nil, all)
	description, err2 := p.Card.Read(p.description())
	certificate, err3 := p.Certificate()
	_, _, stale := tlv.Cut(description) // files do not shrink
	return tlv.Encode(0x30, tlv.Encode(0x04, key), description[:len(description)-len(stale)], certificate), cmp.Or(err1, err2, err3)
}

// IsUnder reports whether a result of Wrap names the DKEK with a check value.
func IsUnder(blob, dkek []byte) bool { return bytes.HasPrefix(tlv.Find(blob, 0x30, 0x04), dkek) }

// buffer takes a wrapped key that is too large for one command. sc-hsm-tool passes all keys through it.
var buffer = File{0x2f, 0x10}

// Unwrap stores the key in a result of Wrap, without its other files. The place must be free: some cards overwrite it.
func (p Place) Unwrap(blob []byte) error {
	key := tlv.Find(blob, 0x30, 0x04)
	if len(key) > MaxPart {
		p.Card.delete(buffer)
		defer p.Card.delete(buffer)
		if err := p.Card.Write(buffer, 0, key); err != nil {
			return err
		}
		key = nil
	}
	_, err := p.Card.send([4]byte{0x80, 0x74, p.Reference, 0x93}, key, 0)
	return err
}

// ErrNames means that a key cannot get its names.
var ErrNames = errors.New("its description is missing, or its label or ID has more than 254 bytes")

// Publish stores the other files of an unwrapped key. Its last command shows the key to modules that start later.
func (p Place) Publish(blob, id []byte, label string) error {
	_, _, files := tlv.Cut(tlv.Find(blob, 0x30))
	kind, body, certificate := tlv.Cut(files)
	_, common, body := tlv.Cut(body)
	_, key, body := tlv.Cut(body)
	description := tlv.Encode(kind, withFirst(common, 0x0c, []byte(label)), withFirst(key, 0x04, id), body)
	if key == nil || max(len(id), len(label)) > 254 {
		return ErrNames
	}
	if err := p.SetCertificate(certificate); err != nil {
		return err
	}
	return p.Card.Write(p.description(), 0, description)
}

// withFirst returns a sequence of fields, with another value for the optional first one.
func withFirst(fields []byte, tag uint16, value []byte) []byte {
	if first, _, rest := tlv.Cut(fields); first == tag {
		fields = rest
	}
	return tlv.Encode(0x30, tlv.Encode(tag, value), fields)
}
