package people

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

const composed, decomposed = "gr\u00fcne M\u00f6we am Dach", "gru\u0308ne Mo\u0308we am Dach"

// Earlier versions hashed the bytes that they got.
func TestStoredFormsOpen(t *testing.T) {
	ctx := t.Context()
	a := New(nil, Deps{WeakHashes: true})
	salt := make([]byte, hashSalt)
	for _, stored := range []string{composed, decomposed, "\ufeff" + composed, "\ufeff" + decomposed} {
		sum, hashErr := a.argon2(ctx, stored, salt, a.cost, hashSize)
		aead, err := a.sealer(ctx, stored, salt, a.cost)
		if err := errors.Join(hashErr, err); err != nil {
			t.Fatal(err)
		}

		account := model.Account{Name: "anna"}
		account.TOTP.Salt = salt
		account.TOTP.Sealed = aead.Seal(nil, nil, []byte("seed"), sealLabel("anna"))
		for typed, want := range map[string]bool{composed: true, decomposed: true, "grune Mowe am Dach": false} {
			right, err := a.verify(ctx, a.cost.encode(salt, sum), typed)
			_, totpErr := a.unseal(ctx, account, typed)
			_, custodianErr := a.OpenSealed(ctx, a.cost.encode(salt, account.TOTP.Sealed), []byte(typed), sealLabel("anna"))
			if err != nil || right != want || (totpErr == nil) != want || (custodianErr == nil) != want {
				t.Errorf("%+q for %+q: %t, %v, %v, %v", typed, stored, right, err, totpErr, custodianErr)
			}
		}
	}
}
