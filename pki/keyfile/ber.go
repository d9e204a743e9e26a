package keyfile

import (
	"crypto/x509"
	"math"
	"math/big"

	"github.com/keyferry/keyferry/pki/certs"
)

// Tags, without the bit for constructed values: BER may split any string into parts.
const (
	tagInteger  = 0x02
	tagBits     = 0x03
	tagOctets   = 0x04
	tagOID      = 0x06
	tagSequence = 0x10
	tagBMP      = 0x1e
	tag0        = 0x80
	tag1        = 0x81

	constructed = 0x20
)

const (
	maxDepth = 24
	maxItems = 1 << 16
)

// A value is one BER element. The zero value stands for one that is absent or malformed, and all methods accept it, so
// callers check the shape once instead of each step. cryptobyte and encoding/asn1 read only DER.
type value struct {
	tag       byte
	body, raw []byte
}

// next splits the first element off b.
func next(b []byte) (v value, rest []byte) {
	body, rest, ok := certs.NextBER(b)
	if !ok || b[0]&0x1f == 0x1f { // no structure here has tags above 30
		return value{}, nil
	}
	return value{b[0] &^ constructed, body, b[:len(b)-len(rest)]}, rest
}

// parse returns the first element of b.
func parse(b []byte) value {
	v, _ := next(b)
	return v
}

type items []value

// items returns the elements of a constructed value. It is nil if v is not constructed or one of them is malformed.
func (v value) items() items {
	if v.tag == 0 || v.raw[0]&constructed == 0 {
		return nil
	}
	list := items{}
	for rest := v.body; len(rest) > 0; {
		var item value
		if item, rest = next(rest); item.tag == 0 || len(list) == maxItems {
			return nil
		}
		list = append(list, item)
	}
	return list
}

// begin reports whether the first elements have these tags.
func (l items) begin(tags ...byte) bool {
	for i, tag := range tags {
		if l.at(i).tag != tag {
			return false
		}
	}
	return true
}

func (l items) at(i int) value {
	if i < len(l) {
		return l[i]
	}
	return value{}
}

// tagged returns what the explicit tag among the elements wraps.
func (l items) tagged(tag byte) value {
	for _, v := range l {
		if v.tag == tag {
			return v.items().at(0)
		}
	}
	return value{}
}

// octets returns the content of a string, joined if it comes in parts.
func (v value) octets() []byte { return v.appendOctets(nil, 0) }

func (v value) appendOctets(to []byte, depth int) []byte {
	if v.tag == 0 || v.raw[0]&constructed == 0 {
		return append(to, v.body...)
	}
	if depth < maxDepth {
		for _, part := range v.items() {
			to = part.appendOctets(to, depth+1)
		}
	}
	return to
}

// number reads an INTEGER as unsigned: some programs omit the zero byte before a high bit.
func (v value) number() *big.Int { return new(big.Int).SetBytes(v.body) }

// count returns an INTEGER that is limited to 31 bits, or 0 for anything else.
func (v value) count() int {
	if v.tag != tagInteger {
		return 0
	}
	if n := v.number(); n.BitLen() < 32 {
		return int(n.Int64())
	}
	return math.MaxInt32
}

// oid returns an object identifier in dotted form, or "".
func (v value) oid() string {
	var id x509.OID
	if v.tag != tagOID || len(v.body) > 64 || id.UnmarshalBinary(v.body) != nil {
		return ""
	}
	return id.String()
}

// algorithm splits an AlgorithmIdentifier.
func (v value) algorithm() (oid string, params value) {
	l := v.items()
	return l.at(0).oid(), l.at(1)
}
