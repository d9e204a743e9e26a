package issuing_test

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"slices"
	"time"
)

// The tests in this package write and read DER without pki/certs, so that they do not share its mistakes.

const (
	tagBoolean, tagInteger, tagBits, tagOctets, tagNull, tagOID = 1, 2, 3, 4, 5, 6
	tagUTF8, tagPrintable, tagT61, tagIA5, tagUniversal, tagBMP = 12, 19, 20, 22, 28, 30
	tagSequence, tagSet, tagImplicit, tagExplicit               = 0x30, 0x31, 0x80, 0xa0

	idKeyID, idAuthority, idTimestamps = "2.5.29.14", "2.5.29.35", "1.3.6.1.4.1.11129.2.4.2"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func tlv(tag byte, parts ...[]byte) []byte {
	return must(asn1.Marshal(asn1.RawValue{Class: int(tag >> 6), IsCompound: tag&0x20 != 0, Tag: int(tag & 0x1f), Bytes: slices.Concat(parts...)}))
}

func seq(parts ...[]byte) []byte         { return tlv(tagSequence, parts...) }
func text(tag byte, s string) []byte     { return tlv(tag, []byte(s)) }
func number(n int) []byte                { return must(asn1.Marshal(n)) }
func oid(id string) []byte               { return tlv(tagOID, must(must(x509.ParseOID(id)).MarshalBinary())) }
func pemOf(kind string, b []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}) }

// inside returns the contents of a value.
func inside(der []byte) []byte {
	var v asn1.RawValue
	must(asn1.Unmarshal(der, &v))
	return v.Bytes
}

// children returns the values in a constructed value.
func children(der []byte) (list [][]byte) {
	for rest := inside(der); len(rest) > 0; {
		var v asn1.RawValue
		rest = must(asn1.Unmarshal(rest, &v))
		list = append(list, v.FullBytes)
	}
	return list
}

type extension struct {
	id       string
	critical bool
	value    string // DER
}

func (e extension) der() []byte {
	if e.critical {
		return seq(oid(e.id), tlv(tagBoolean, []byte{0xff}), text(tagOctets, e.value))
	}
	return seq(oid(e.id), text(tagOctets, e.value))
}

func extensionsIn(der []byte) (list []extension) {
	for _, one := range children(der) {
		var id x509.OID
		parts := children(one)
		must(0, id.UnmarshalBinary(inside(parts[0])))
		list = append(list, extension{id.String(), len(parts) == 3 && inside(parts[1])[0] != 0, string(inside(parts[len(parts)-1]))})
	}
	return list
}

func without(list []extension, ids ...string) []extension {
	return slices.DeleteFunc(slices.Clone(list), func(e extension) bool { return slices.Contains(ids, e.id) })
}

// A certificate has its fields in DER.
type certificate struct {
	raw                                                         []byte
	version, serial, algorithm, issuer, subject, key, uniqueIDs []byte
	from, until                                                 time.Time
	extensions                                                  []extension
}

func (c certificate) tbs() []byte {
	var list [][]byte
	for _, e := range c.extensions {
		list = append(list, e.der())
	}
	if len(list) > 0 {
		list = [][]byte{tlv(tagExplicit|3, seq(list...))}
	}
	validity := seq(must(asn1.Marshal(c.from)), must(asn1.Marshal(c.until)))
	return seq(c.version, c.serial, c.algorithm, c.issuer, validity, c.subject, c.key, c.uniqueIDs, slices.Concat(list...))
}

func readCertificate(der []byte) certificate {
	fields := children(children(der)[0])
	c := certificate{raw: der}
	if fields[0][0] == tagExplicit {
		c.version = fields[0]
		fields = fields[1:]
	}

	c.serial = fields[0]
	c.algorithm = fields[1]
	c.issuer = fields[2]
	c.subject = fields[4]
	c.key = fields[5]
	must(asn1.Unmarshal(children(fields[3])[0], &c.from))
	must(asn1.Unmarshal(children(fields[3])[1], &c.until))

	for _, f := range fields[6:] {
		if f[0] == tagExplicit|3 {
			c.extensions = extensionsIn(inside(f))
		} else {
			c.uniqueIDs = append(c.uniqueIDs, f...)
		}
	}
	return c
}

// value returns the value of an extension, or nil.
func (c certificate) value(id string) []byte {
	if at := slices.IndexFunc(c.extensions, func(e extension) bool { return e.id == id }); at >= 0 {
		return []byte(c.extensions[at].value)
	}
	return nil
}

// authoritySerial returns the serial number in the authority key identifier, or nil.
func (c certificate) authoritySerial() []byte {
	if a := c.value(idAuthority); a != nil {
		if last := children(a)[len(children(a))-1]; last[0] == tagImplicit|2 {
			return tlv(tagInteger, inside(last))
		}
	}
	return nil
}

// namesSerialOf reports whether c refers to the certificate of its issuer by the serial number.
func (c certificate) namesSerialOf(issuer certificate) bool {
	return bytes.Equal(c.authoritySerial(), issuer.serial)
}

func (c certificate) expired() bool { return c.until.Before(time.Now()) }

func chainPEM(chain ...certificate) (file []byte) {
	for _, c := range chain {
		file = append(file, pemOf("CERTIFICATE", c.raw)...)
	}
	return file
}

func fromPEM(file []byte) []byte {
	b, _ := pem.Decode(file)
	return b.Bytes
}
