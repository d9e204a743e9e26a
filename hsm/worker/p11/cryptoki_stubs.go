package p11

/*
#include "cryptoki.h"

// ask calls a function with the session 0, which never exists, and little else.
static ulong_t ask(list_t *l, int n) {
	mech_t mech = { 0, NULL, 0 };
	attr_t none = { 0, NULL, 0 };
	unsigned char text[8] = "";
	ulong_t out = 0;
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

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// essentialFunctions are needed to find a token and to open it.
var essentialFunctions = []string{"C_Initialize", "C_GetInfo", "C_GetSlotList", "C_GetTokenInfo", "C_OpenSession", "C_GetSessionInfo", "C_Login"}

// nullFunctions names the entries of a function list that are NULL. PKCS#11 forbids that, but corePKCS11 has many.
func nullFunctions(list *C.list_t) (names []string) {
	for place, name := range hsm.Functions {
		if list.call[place] == nil {
			names = append(names, name)
		}
	}
	return names
}

// checkEssential returns an error if the module is of no use without the functions in null.
func checkEssential(null []string) error {
	lacking := slices.DeleteFunc(slices.Clone(null), func(name string) bool { return !slices.Contains(essentialFunctions, name) })
	if len(lacking) > 0 {
		return fmt.Errorf("its function list has no %s", strings.Join(lacking, " and no "))
	}
	return nil
}

// Missing names functions that are NULL, fatal or stubs. It calls some while no session is open: where they are more than stubs,
// they can do nothing but say that there is none.
func (c *Cryptoki) Missing(fatal hsm.FatalSteps) []string {
	missing := slices.Clone(c.null)
	for _, call := range fatal {
		missing = append(missing, call.Function)
	}

	for _, place := range []C.int{C.SET_PIN, C.COPY_OBJECT, C.SET_ATTRIBUTES, C.WRAP_KEY, C.UNWRAP_KEY, C.DERIVE_KEY} {
		if name := hsm.Functions[place]; !slices.Contains(missing, name) && c.isStub(place) {
			missing = append(missing, name)
		}
	}
	return missing
}

func (c *Cryptoki) isStub(place C.int) bool {
	defer BeginStep(hsm.Functions[place])()
	return rv(C.ask(c.list, place)) == pkcs11.Error(pkcs11.CKR_FUNCTION_NOT_SUPPORTED)
}
