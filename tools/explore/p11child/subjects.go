package p11child

import "github.com/miekg/pkcs11"

const SetSubject Verb = "set-subject"

func (s session) setSubject(c Call) error {
	subject := []*pkcs11.Attribute{attribute(pkcs11.CKA_SUBJECT, c.Subject)}
	return s.each(c.ID, []uint{pkcs11.CKO_PRIVATE_KEY}, nil, func(o pkcs11.ObjectHandle) error { return s.p.SetAttributeValue(s.h, o, subject) })
}
