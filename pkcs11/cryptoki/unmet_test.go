package cryptoki

import (
	"strings"

	"github.com/miekg/pkcs11"
)

func (s *memorySlot) Differs(kind, attributes string) {
	s.differences.Write([]byte(kind + ": " + attributes + "\n"))
}

func testUnmet(p program) {
	before := p.agent.slot.differences.String()
	pair := func(public attributes, private ...*pkcs11.Attribute) pkcs11.ObjectHandle {
		_, key, err := p.GenerateKeyPair(p.session, mech(pkcs11.CKM_EC_KEY_PAIR_GEN), append(public, p256), private)
		p.ok(err)
		return key
	}

	pair(nil, onToken, attr(pkcs11.CKA_LABEL, "met"), attr(pkcs11.CKA_DERIVE, []byte{0xff}), attr(pkcs11.CKA_WRAP, false))
	pair(attributes{onToken, attr(pkcs11.CKA_PRIVATE, true)}, onToken, attr(pkcs11.CKA_COPYABLE, false), attr(pkcs11.CKA_UNWRAP, true))
	session := pair(nil, attr(pkcs11.CKA_SENSITIVE, false), attr(pkcs11.CKA_UNWRAP, true))
	p.ok(second(p.CopyObject(p.session, session, attributes{onToken, attr(pkcs11.CKA_SENSITIVE, true), attr(pkcs11.CKA_VENDOR_DEFINED, "x")})))
	const want = `a key: CKA_PRIVATE=true (public key)
a key: CKA_COPYABLE=false, CKA_UNWRAP=true
a session key: CKA_SENSITIVE=false, CKA_UNWRAP=true
a key: CKA_UNWRAP=true, attribute 0x80000000
`
	if got := strings.TrimPrefix(p.agent.slot.differences.String(), before); got != want {
		p.Errorf("listed:\n%s", got)
	}
}
