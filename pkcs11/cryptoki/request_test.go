package cryptoki

import (
	"context"
	"crypto"
	"log/slog"
	"testing"

	"github.com/fxamacker/cbor/v2"
	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

func request(version uint64, function string, records []field, arguments ...field) (b []byte) {
	for _, part := range [][]field{{{version, []byte(function)}, {number: pkcs11.CKF_RW_SESSION}}, records, {{}}, arguments} {
		for _, f := range part {
			b = f.appendTo(b)
		}
	}
	return b
}

func record[T operation | p11client.Object](number uint64, value T) field {
	data, _ := cbor.Marshal(value)
	return field{number, data}
}

func tokenWithKey(t testing.TB, g p11client.Generate) (*Token, []p11client.Object) {
	slot := newMemorySlot()
	pair, err := slot.Generate(context.Background(), rightProof, g)
	if err != nil {
		t.Fatal(err)
	}
	return New(slot, slog.New(slog.DiscardHandler)), pair
}

// A program can send anything, also records that the agent never wrote.
func TestForgedRequests(t *testing.T) {
	token, pair := tokenWithKey(t, p11client.Generate{Curve: "P-256", Usage: p11client.UseSign})
	login := field{recordLogin, rightProof}
	guessed := field{recordLogin, []byte("guessed")}
	key := field{number: handleOf(pair[0])}

	room := field{64, message}
	signs := record(recordOperation, operation{Kind: signing, Mechanism: pkcs11.CKM_ECDSA, Key: pair[0].Ref, Size: 64})
	for name, c := range map[string]struct {
		request []byte
		rv      uint64
	}{
		"honest":           {request(protocol, "C_Sign", []field{login, signs}, room, field{}), pkcs11.CKR_OK},
		"sign":             {request(protocol, "C_Sign", []field{guessed, signs}, room, field{}), pkcs11.CKR_USER_NOT_LOGGED_IN},
		"search":           {request(protocol, "C_FindObjectsInit", []field{guessed}, field{}), pkcs11.CKR_USER_NOT_LOGGED_IN},
		"attributes":       {request(protocol, "C_GetAttributeValue", []field{guessed}, key, field{}), pkcs11.CKR_USER_NOT_LOGGED_IN},
		"half a request":   {request(protocol, "C_SetAttributeValue", []field{login}, key, field{number: 2}), pkcs11.CKR_DEVICE_ERROR},
		"a huge template":  {request(protocol, "C_SetAttributeValue", []field{login}, key, field{number: 1 << 60}), pkcs11.CKR_ARGUMENTS_BAD},
		"the first module": {request(protocol, "C_GetOperationState", []field{login, signs}), pkcs11.CKR_FUNCTION_NOT_SUPPORTED},
		"a newer module":   {request(protocol+1, "C_DestroyObject", []field{login}, key), pkcs11.CKR_DEVICE_ERROR},
		"a newer function": {request(protocol, "C_SignMessage", nil), pkcs11.CKR_FUNCTION_NOT_SUPPORTED},
		"state of a hash": {request(protocol, "C_DigestFinal", []field{record(recordOperation,
			operation{Kind: digesting, Mechanism: pkcs11.CKM_SHA256, Updated: true, Input: message})}, room, field{}), pkcs11.CKR_DEVICE_ERROR},
	} {
		if got := token.answer(t.Context(), c.request); got.rv != c.rv || (got.rv == pkcs11.CKR_OK) != (len(got.results) > 0) {
			t.Errorf("%s: %+v, want %v", name, got, pkcs11.Error(c.rv))
		}
	}
}

func FuzzRequest(f *testing.F) {
	token, pair := tokenWithKey(f, p11client.Generate{Type: pubkey.RSA, Bits: 1024, Usage: p11client.UseSign | p11client.UseDecrypt})
	slot := token.slot.(*memorySlot)
	slot.setFault(func(_ context.Context, request string) error {
		if request == "generate" { // too slow
			return p11client.Errorf(p11client.Busy, "busy")
		}
		return nil
	})

	for name, function := range functions {
		for _, op := range []operation{{Kind: verifying, Mechanism: pkcs11.CKM_SHA256_RSA_PKCS_PSS}, {Kind: encrypting, Mechanism: pkcs11.CKM_RSA_PKCS_OAEP}} {
			op.Size = 128
			op.Public = pair[1].Value
			op.Hash = crypto.SHA256
			op.MGF = crypto.SHA256
			var arguments []field
			for _, a := range function.arguments {
				arguments = append(arguments, map[rune][]field{
					'f': {{200, make([]byte, 128)}},
					'm': {{op.Mechanism, ulongs(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256, 32)}, {}},
					't': {{number: 2}, {pkcs11.CKA_CLASS, classes[p11client.PublicKey]}, {pkcs11.CKA_MODULUS, message}},
				}[a]...)
			}
			f.Add(request(protocol, name, []field{{recordLogin, rightProof}, record(recordOperation, op), record(200, pair[1])}, arguments...))
		}
	}

	f.Fuzz(func(t *testing.T, request []byte) {
		if reply := token.answer(t.Context(), request).appendTo(nil); len(reply) > maxMessage {
			t.Errorf("a reply of %d bytes", len(reply))
		}
	})
}
