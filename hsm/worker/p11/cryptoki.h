// The types that the files cryptoki*.go share.

#include <stdlib.h>
#include <string.h>

// PKCS#11 v2.40 with the layout of Linux LP64: CK_ULONG is an unsigned long, structures are not packed.
typedef unsigned long ulong_t;
typedef struct { ulong_t type; void *value; ulong_t len; } attr_t;
typedef struct { ulong_t mechanism; void *parameter; ulong_t len; } mech_t;
typedef struct { unsigned char iv[16]; void *data; ulong_t len; } cbc_data_t;
typedef struct { ulong_t hash, mgf, source; void *label; ulong_t len; } oaep_t;
typedef struct { ulong_t bits; oaep_t *oaep; } rsa_aes_t;
typedef struct { void *iv; ulong_t iv_len, iv_bits; void *aad; ulong_t aad_len, tag_bits; } gcm_t;
typedef struct { unsigned char major, minor; void *call[68]; } list_t;

// Positions in CK_FUNCTION_LIST.
enum { INIT_PIN = 10, SET_PIN = 11, LOGIN = 18, COPY_OBJECT = 21, GET_ATTRIBUTES = 24, SET_ATTRIBUTES = 25, ENCRYPT_INIT = 29, DECRYPT_INIT = 33, DECRYPT = 34, SIGN_INIT = 42, SIGN = 43, WRAP_KEY = 60, UNWRAP_KEY = 61, DERIVE_KEY = 62 };
