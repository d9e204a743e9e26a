// This file has PKCS#11 constants that miekg/pkcs11 lacks. Those of ML-DSA are in mldsa.go.

package p11

const (
	MechCBCEncrypt     = 0x1105     // CKM_AES_CBC_ENCRYPT_DATA
	MechRSAAESWrap     = 0x1054     // CKM_RSA_AES_KEY_WRAP
	MechEdwardsGen     = 0x1055     // CKM_EC_EDWARDS_KEY_PAIR_GEN
	MechEdDSA          = 0x1057     // CKM_EDDSA
	KeyTypeEdwards     = 0x40       // CKK_EC_EDWARDS
	KeyTypeMontgomery  = 0x41       // CKK_EC_MONTGOMERY
	AttrDeriveTemplate = 0x40000213 // CKA_DERIVE_TEMPLATE (PKCS#11 2.40)
)

// AttrKMSAlgorithm is CKA_KMS_ALGORITHM of Google's libkmsp11.
const AttrKMSAlgorithm = 0x8001E101
