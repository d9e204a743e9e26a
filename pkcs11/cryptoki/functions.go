// This file has the table of the PKCS#11 functions that the agent answers, with the arguments of each.

package cryptoki

import (
	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A function is a PKCS#11 function that the module forwards to the agent.
type function struct {
	run       func(*call) error
	arguments string // one letter for each: f is a field, m a mechanism, t a template
	isChange  bool
}

var functions = map[string]function{
	"C_GetTokenInfo":     {run: (*call).tokenInfo},
	"C_GetMechanismList": {run: (*call).mechanismList},
	"C_GetMechanismInfo": {run: (*call).mechanismInfo, arguments: "f"},
	"C_GenerateRandom":   {run: (*call).random, arguments: "f"},
	"C_Login":            {run: (*call).login, arguments: "f"},
	"C_Logout":           {run: (*call).logout},
	"C_CloseSession":     {run: (*call).destroySessionKeys},

	"C_FindObjectsInit":   {run: (*call).find, arguments: "t"},
	"C_GetAttributeValue": {run: (*call).attributes, arguments: "ft"},
	"C_GetObjectSize":     {run: (*call).objectSize, arguments: "f"},

	"C_GenerateKeyPair":   {run: (*call).generate, arguments: "fmtt", isChange: true},
	"C_GenerateKey":       {run: (*call).generateSecret, arguments: "fmt", isChange: true},
	"C_CreateObject":      {run: (*call).create, arguments: "ft", isChange: true},
	"C_SetAttributeValue": {run: (*call).setAttributes, arguments: "ft", isChange: true},
	"C_CopyObject":        {run: (*call).copy, arguments: "ft", isChange: true},
	"C_DestroyObject":     {run: (*call).destroy, arguments: "f", isChange: true},

	"C_SignInit":      signing.step((*call).initOperation, "mf"),
	"C_Sign":          signing.step((*call).singlePart, "ff"),
	"C_SignUpdate":    signing.step((*call).update, "ff"),
	"C_SignFinal":     signing.step((*call).final, "ff"),
	"C_VerifyInit":    verifying.step((*call).initOperation, "mf"),
	"C_Verify":        verifying.step((*call).singlePart, "ff"),
	"C_VerifyUpdate":  verifying.step((*call).update, "ff"),
	"C_VerifyFinal":   verifying.step((*call).final, "ff"),
	"C_DecryptInit":   decrypting.step((*call).initOperation, "mf"),
	"C_Decrypt":       decrypting.step((*call).singlePart, "ff"),
	"C_DecryptUpdate": decrypting.step((*call).update, "ff"),
	"C_DecryptFinal":  decrypting.step((*call).final, "ff"),
	"C_EncryptInit":   encrypting.step((*call).initOperation, "mf"),
	"C_Encrypt":       encrypting.step((*call).singlePart, "ff"),
	"C_EncryptUpdate": encrypting.step((*call).update, "ff"),
	"C_EncryptFinal":  encrypting.step((*call).final, "ff"),
	"C_DigestInit":    digesting.step((*call).initOperation, "mf"),
	"C_Digest":        digesting.step((*call).singlePart, "ff"),
	"C_DigestUpdate":  digesting.step((*call).update, "ff"),
	"C_DigestFinal":   digesting.step((*call).final, "ff"),

	// C_GetOperationState and C_SetOperationState have other names here. The first release of the module sends their PKCS#11 names
	// without arguments, and expects a refusal.
	"SaveOperation":    {run: (*call).saveOperation},
	"RestoreOperation": {run: (*call).restoreOperation, arguments: "fff"},
	"TooLarge":         {run: (*call).tooLarge, arguments: "f"},

	// Likewise, earlier releases of the module send the PKCS#11 names of these three functions without arguments.
	"DeriveKey":   requiringRight(p11client.RightDerive, "C_DeriveKey", (*call).derive, "fmft"),
	"WrapKey":     requiringRight(p11client.RightWrap, "C_WrapKey", (*call).wrap, "mfff"),
	"UnwrapKey":   requiringRight(p11client.RightWrap, "C_UnwrapKey", (*call).unwrap, "fmft"),
	"C_DeriveKey": requiringRight(p11client.RightDerive, "C_DeriveKey", (*call).earlierModule, ""),
	"C_WrapKey":   requiringRight(p11client.RightWrap, "C_WrapKey", (*call).earlierModule, ""),
	"C_UnwrapKey": requiringRight(p11client.RightWrap, "C_UnwrapKey", (*call).earlierModule, ""),

	"C_DigestKey":         unsupported("clients cannot digest keys, because that could reveal them"),
	"C_InitToken":         unsupported("clients cannot initialize a token: slots are managed in WebConf"),
	"C_InitPIN":           unsupported("the PIN is set when the client enrolls"),
	"C_SetPIN":            unsupported("the PIN is set when the client enrolls"),
	"C_SeedRandom":        refused(pkcs11.CKR_RANDOM_SEED_NOT_SUPPORTED, ""), // a normal answer: NSS offers a seed to every token
	"C_GetFunctionStatus": refused(pkcs11.CKR_FUNCTION_NOT_PARALLEL, ""),
	"C_CancelFunction":    refused(pkcs11.CKR_FUNCTION_NOT_PARALLEL, ""),
}

// step returns the function for one step of an operation of this kind, such as its Init or Final.
func (k operationKind) step(run func(*call, operationKind) error, arguments string) function {
	return function{run: func(c *call) error { return run(c, k) }, arguments: arguments}
}

func refused(rv uint64, reason string) function {
	return function{run: func(*call) error { return &failure{rv, reason} }}
}

func unsupported(reason string) function { return refused(pkcs11.CKR_FUNCTION_NOT_SUPPORTED, reason) }

// tooLarge reports a call that the module could not send.
func (c *call) tooLarge() error {
	c.function = nameIn(c.arguments.next())
	return refusal(pkcs11.CKR_DATA_LEN_RANGE, "the call has more than %d MiB", maxMessage>>20)
}

// check returns an error unless exactly these arguments follow, so that no function acts on half a request.
func (r fields) check(arguments string) error {
	for _, a := range arguments {
		switch a {
		case 'f':
			r.next()
		case 'm':
			r.mechanism()
		case 't':
			if ahead := r; ahead.next().number > maxAttributes {
				return refusal(pkcs11.CKR_ARGUMENTS_BAD, "the template has more than %d attributes", maxAttributes)
			}
			r.template()
		}
	}

	if r.bad || len(r.rest) > 0 {
		return errMalformed
	}
	return nil
}
