// This file has PKCS#11 constants that miekg/pkcs11 lacks. Those of ML-DSA are in mldsa.go.

package worker

const (
	mechCBCEncrypt     = 0x1105     // CKM_AES_CBC_ENCRYPT_DATA
	mechRSAAESWrap     = 0x1054     // CKM_RSA_AES_KEY_WRAP
	mechEdwardsGen     = 0x1055     // CKM_EC_EDWARDS_KEY_PAIR_GEN
	mechEdDSA          = 0x1057     // CKM_EDDSA
	keyTypeEdwards     = 0x40       // CKK_EC_EDWARDS
	keyTypeMontgomery  = 0x41       // CKK_EC_MONTGOMERY
	attrDeriveTemplate = 0x40000213 // CKA_DERIVE_TEMPLATE (PKCS#11 2.40)
)
