package p11

/*
#include "cryptoki.h"

// ask calls a function with the session 0, which never exists, and little else.
static ulong_t ask(list_t *l, int n) {
	mech_t mech = { 0, NULL, 0 };
	attr_t none = { 0, NULL, 0 };
	unsigned char text[8] = "";
	ulong_t out = 0;
	if (!l->call[n]) return 0x54; // CKR_FUNCTION_NOT_SUPPORTED
	switch (n) {
	case SET_PIN: return ((ulong_t (*)(ulong_t, void *, ulong_t, void *, ulong_t))l->call[n])(0, text, 0, text, 0);
	case COPY_OBJECT: return ((ulong_t (*)(ulong_t, ulong_t, attr_t *, ulong_t, ulong_t *))l->call[n])(0, 0, &none, 0, &out);
	case SET_ATTRIBUTES: return ((ulong_t (*)(ulong_t, ulong_t, attr_t *, ulong_t))l->call[n])(0, 0, &none, 0);
	case WRAP_KEY: return ((ulong_t (*)(ulong_t, mech_t *, ulong_t, ulong_t, void *, ulong_t *))l->call[n])(0, &mech, 0, 0, text, &out);
	case UNWRAP_KEY: return ((ulong_t (*)(ulong_t, mech_t *, ulong_t, void *, ulong_t, attr_t *, ulong_t, ulong_t *))l->call[n])(0, &mech, 0, text, 0, &none, 0, &out);
	case DERIVE_KEY: return ((ulong_t (*)(ulong_t, mech_t *, ulong_t, attr_t *, ulong_t, ulong_t *))l->call[n])(0, &mech, 0, &none, 0, &out);
	}
	return 0;
}
*/
import "C"

import "github.com/miekg/pkcs11"

// Missing names functions that the module has only as stubs. They are called while no session is open: where they are more
// than stubs, they can do nothing but say that there is none.
func (c *Cryptoki) Missing() []string {
	names := []string{}
	for _, f := range []struct {
		name  string
		place C.int
	}{
		{"C_SetPIN", C.SET_PIN}, {"C_CopyObject", C.COPY_OBJECT}, {"C_SetAttributeValue", C.SET_ATTRIBUTES},
		{"C_WrapKey", C.WRAP_KEY}, {"C_UnwrapKey", C.UNWRAP_KEY}, {"C_DeriveKey", C.DERIVE_KEY},
	} {
		if rv(C.ask(c.list, f.place)) == pkcs11.Error(pkcs11.CKR_FUNCTION_NOT_SUPPORTED) {
			names = append(names, f.name)
		}
	}
	return names
}
