package cryptoki

import (
	"context"
	"strings"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func (s *memorySlot) Refused(_ context.Context, function, reason string) {
	s.refusals.Write([]byte(function + ": " + reason + "\n"))
}

func TestRefusalsAreReported(t *testing.T) {
	login := []field{{recordLogin, rightProof}}
	search := func(records []field, class uint64, more ...field) []byte {
		return request(protocol, "C_FindObjectsInit", records, append([]field{{number: uint64(1 + len(more))}, {pkcs11.CKA_CLASS, ulongs(class)}}, more...)...)
	}

	label := func(text string) field { return field{pkcs11.CKA_LABEL, []byte(text)} }
	for name, c := range map[string]struct {
		request []byte
		says    string
	}{
		"a function": {request(protocol, "C_DeriveKey", login),
			`C_DeriveKey: ECDH needs the right "derive", which a crypto officer can grant (CKR_FUNCTION_NOT_SUPPORTED)`},
		"an unknown function": {request(protocol, "C_SignRecover", login), "C_SignRecover: Keyferry does not offer"},
		"a mechanism":         {request(protocol, "C_SignInit", login, field{number: pkcs11.CKM_RSA_X_509}, field{}, field{}), "mechanism 0x3"},
		"a malformed request": {request(protocol, "C_SignInit", login), "malformed"},
		"a missing key":       {search(login, pkcs11.CKO_PRIVATE_KEY, label("other")), `the label "other"`},
		"a missing ID":        {search(login, pkcs11.CKO_PRIVATE_KEY, field{pkcs11.CKA_ID, []byte{7}}), "with the ID"},
		"no login":            {search(nil, pkcs11.CKO_PRIVATE_KEY, label("ca")), "has not logged in"},
		"a data object":       {search(login, pkcs11.CKO_DATA), "no data objects"},

		"a key that is found": {search(login, pkcs11.CKO_PRIVATE_KEY, label("ca")), ""},
		"no certificate":      {search(login, pkcs11.CKO_CERTIFICATE, label("ca")), ""},
		"normal use":          {request(protocol, "C_SignFinal", login, field{}, field{}), ""},
		"the slot's own":      {request(protocol, "C_Login", nil, field{pkcs11.CKU_USER, []byte("wrong")}), ""},
	} {
		token, _ := tokenWithKey(t, p11client.Generate{Curve: "P-256", Label: "ca"})
		token.answer(t.Context(), c.request)
		if got := token.slot.(*memorySlot).refusals.String(); !strings.Contains(got, c.says) || (c.says == "" && got != "") {
			t.Errorf("%s: the status has %q, want %q", name, got, c.says)
		}
	}
}
