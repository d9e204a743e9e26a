package objects

import (
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func TestClientLearnsOfARefusedCurve(t *testing.T) {
	for rv, want := range map[uint]bool{pkcs11.CKR_CURVE_NOT_SUPPORTED: true, pkcs11.CKR_DOMAIN_PARAMS_INVALID: true, pkcs11.CKR_MECHANISM_INVALID: false} {
		refusal := toClientError(notCreated(&hsm.Error{Code: hsm.Unsupported, RV: rv}))
		if refusal.Code != p11client.Unsupported || p11client.LacksCurve(refusal) != want {
			t.Errorf("CKR %#x becomes %+v", rv, *refusal)
		}
	}
}
