// This file keeps pointers away from pkcs11-proxy. That proxy sends attribute values and mechanism parameters as plain bytes, and
// its daemon crashes when it follows a pointer in them. The C code wraps the module's function list, and refuses such calls: those
// with a nested template, such as CKA_UNWRAP_TEMPLATE, or with a label for RSA-OAEP.

package p11

/*
#include <stddef.h>

// PKCS#11 v2.40 with the layout of Linux LP64, as in cryptoki.h.
typedef unsigned long word;
typedef struct { word type; void *value; word len; } attribute;
typedef struct { word type; void *parameter; word len; } mechanism;
typedef struct { word hash, mgf, source; void *label; word len; } oaep_parameter;
typedef struct { unsigned char major, minor; void *call[68]; } function_list;

enum { CREATE = 20, COPY = 21, GET = 24, SET = 25, DECRYPT_INIT = 33, GENERATE = 58, GENERATE_PAIR = 59, UNWRAP = 61, DERIVE = 62 };
enum { RSA_PKCS_OAEP = 9 };
enum { ATTRIBUTE_TYPE_INVALID = 0x12, MECHANISM_PARAM_INVALID = 0x71, BUFFER_TOO_SMALL = 0x150 };

static function_list *real, guarded;

// BEHIND is the module's function that a guard stands before.
#define BEHIND(place, guard) ((__typeof__(guard) *)real->call[place])

static int is_template(word type) {
	return type >= 0x40000211 && type <= 0x40000213; // CKA_WRAP_TEMPLATE, CKA_UNWRAP_TEMPLATE, CKA_DERIVE_TEMPLATE
}

static int has_template(const attribute *a, word n) {
	for (word i = 0; i < n; i++) {
		if (is_template(a[i].type)) return 1;
	}
	return 0;
}

static word create(word s, attribute *a, word n, word *h) {
	if (has_template(a, n)) return ATTRIBUTE_TYPE_INVALID;
	return BEHIND(CREATE, create)(s, a, n, h);
}

static word copy(word s, word o, attribute *a, word n, word *h) {
	if (has_template(a, n)) return ATTRIBUTE_TYPE_INVALID;
	return BEHIND(COPY, copy)(s, o, a, n, h);
}

static word set(word s, word o, attribute *a, word n) {
	if (has_template(a, n)) return ATTRIBUTE_TYPE_INVALID;
	return BEHIND(SET, set)(s, o, a, n);
}

static word generate(word s, mechanism *m, attribute *a, word n, word *h) {
	if (has_template(a, n)) return ATTRIBUTE_TYPE_INVALID;
	return BEHIND(GENERATE, generate)(s, m, a, n, h);
}

static word generate_pair(word s, mechanism *m, attribute *a, word n, attribute *b, word k, word *public, word *private) {
	if (has_template(a, n) || has_template(b, k)) return ATTRIBUTE_TYPE_INVALID;
	return BEHIND(GENERATE_PAIR, generate_pair)(s, m, a, n, b, k, public, private);
}

static word unwrap(word s, mechanism *m, word key, void *blob, word len, attribute *a, word n, word *h) {
	if (has_template(a, n)) return ATTRIBUTE_TYPE_INVALID;
	return BEHIND(UNWRAP, unwrap)(s, m, key, blob, len, a, n, h);
}

static word derive(word s, mechanism *m, word key, attribute *a, word n, word *h) {
	if (has_template(a, n)) return ATTRIBUTE_TYPE_INVALID;
	return BEHIND(DERIVE, derive)(s, m, key, a, n, h);
}

static word decrypt_init(word s, mechanism *m, word key) {
	const oaep_parameter *oaep = m->parameter;
	if (m->type == RSA_PKCS_OAEP && oaep && oaep->len > 0) return MECHANISM_PARAM_INVALID; // it has a label
	return BEHIND(DECRYPT_INIT, decrypt_init)(s, m, key);
}

// get asks only for the size of a template, and leaves its buffer as it is. The daemon would hand its module a buffer of wild pointers.
static word get(word s, word o, attribute *a, word n) {
	if (!has_template(a, n)) return BEHIND(GET, get)(s, o, a, n);

	attribute asked[n];
	for (word i = 0; i < n; i++) {
		asked[i] = a[i];
		if (is_template(a[i].type)) asked[i].value = NULL;
	}
	word rv = BEHIND(GET, get)(s, o, asked, n);
	for (word i = 0; i < n; i++) {
		if (rv == 0 && a[i].value && asked[i].len > a[i].len) rv = BUFFER_TOO_SMALL;
		a[i].len = asked[i].len;
	}
	return rv;
}

static function_list *guard(function_list *module) {
	real = module;
	guarded = *module;
	guarded.call[CREATE] = create;
	guarded.call[COPY] = copy;
	guarded.call[GET] = get;
	guarded.call[SET] = set;
	guarded.call[DECRYPT_INIT] = decrypt_init;
	guarded.call[GENERATE] = generate;
	guarded.call[GENERATE_PAIR] = generate_pair;
	guarded.call[UNWRAP] = unwrap;
	guarded.call[DERIVE] = derive;
	return &guarded;
}
*/
import "C"

import "unsafe"

// withoutPointers returns a function list that refuses attributes and parameters with pointers in them, as a module without those
// features would. The proxy itself refuses the other mechanisms that have such parameters. A process has one module, so this is
// called once.
func withoutPointers(list unsafe.Pointer) unsafe.Pointer {
	return unsafe.Pointer(C.guard((*C.function_list)(list)))
}
