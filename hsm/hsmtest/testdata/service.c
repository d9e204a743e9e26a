// A PKCS#11 module that stands before SERVICE_MODULE, and behaves as some network HSMs do. A behavior is on while the directory
// SERVICE_DIR has a file with its name:
//   throttles       two of three searches for certificates, and of the calls that read or write one, are refused, as by AWS CloudHSM
//   loses-answers   a certificate is stored, and the call fails all the same
//   full            no certificate is stored
//   keeps-keys      no key is unwrapped to the token with the ID of a destroyed one, as by a Securosys Primus with key invalidation
//   passphrase      as Nitrokey's module for the NetHSM: a login holds only in its session, each signature presents its code again, and
//                   the template of a key pair counts only for its label and kind. The file has the code
//   away            and that device does not answer
// The file "events" gets a line for each call that is "throttled", each certificate that is "offered", each code that is "refused",
// and each key that is "destroyed" on the token, with its ID.
#include <dlfcn.h>
#include <p11-kit-1/p11-kit/pkcs11.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LINE = 1024, SESSIONS = 4096, CODE = 64 };

static CK_FUNCTION_LIST ours, *behind;
static char codes[SESSIONS][CODE]; // by session
static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;

static const char *path_of(const char *name) {
	static __thread char path[4096];
	snprintf(path, sizeof path, "%s/%s", getenv("SERVICE_DIR"), name);
	return path;
}

static int is_on(const char *behavior) { return access(path_of(behavior), F_OK) == 0; }

static void record(const char *event) {
	FILE *f = fopen(path_of("events"), "ae");
	if (!f) abort();
	fprintf(f, "%s\n", event);
	fclose(f);
}

// has_line reports whether a file has a line.
static int has_line(const char *name, const char *wanted) {
	FILE *f = fopen(path_of(name), "re");
	if (!f) return 0;
	char line[LINE];
	int found = 0;
	while (!found && fgets(line, sizeof line, f)) {
		line[strcspn(line, "\n")] = 0;
		found = strcmp(line, wanted) == 0;
	}
	fclose(f);
	return found;
}

static CK_ATTRIBUTE *attribute(CK_ATTRIBUTE *template, CK_ULONG count, CK_ATTRIBUTE_TYPE type) {
	for (CK_ULONG i = 0; i < count; i++)
		if (template[i].type == type) return &template[i];
	return NULL;
}

// fits_certificates reports whether a template has their class, or none.
static int fits_certificates(CK_ATTRIBUTE *template, CK_ULONG count) {
	CK_ATTRIBUTE *class = attribute(template, count, CKA_CLASS);
	return !class || *(CK_OBJECT_CLASS *)class->pValue == CKO_CERTIFICATE;
}

static CK_ULONG number_of(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type) {
	CK_ULONG value = 0;
	CK_ATTRIBUTE a = {type, &value, sizeof value};
	behind->C_GetAttributeValue(session, object, &a, 1);
	return value;
}

static int is_certificate(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object) { return number_of(session, object, CKA_CLASS) == CKO_CERTIFICATE; }

static int throttles(atomic_uint *calls) {
	if (!is_on("throttles") || ++*calls % 3 == 0) return 0;
	record("throttled");
	return 1;
}

// destruction words the event for a key with an ID.
static const char *destruction(const CK_ATTRIBUTE *id) {
	static __thread char event[LINE];
	char *end = stpcpy(event, "destroyed ");
	for (CK_ULONG i = 0; i < id->ulValueLen && end + 4 < event + sizeof event; i++) end += sprintf(end, "%02x", ((CK_BYTE *)id->pValue)[i]);
	return event;
}

static CK_RV find_init(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count) {
	static atomic_uint calls;
	if (fits_certificates(template, count) && throttles(&calls)) return CKR_FUNCTION_FAILED;
	return behind->C_FindObjectsInit(session, template, count);
}

static CK_RV get_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template, CK_ULONG count) {
	static atomic_uint calls;
	if (!is_certificate(session, object) || !throttles(&calls)) return behind->C_GetAttributeValue(session, object, template, count);
	for (CK_ULONG i = 0; i < count; i++) template[i].ulValueLen = 0;
	return CKR_DEVICE_ERROR;
}

static CK_RV create(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *object) {
	static atomic_uint calls;
	if (!fits_certificates(template, count)) return behind->C_CreateObject(session, template, count, object);
	record("offered");
	if (is_on("full") || throttles(&calls)) return CKR_FUNCTION_FAILED;
	CK_RV rv = behind->C_CreateObject(session, template, count, object);
	return is_on("loses-answers") ? CKR_FUNCTION_FAILED : rv;
}

static CK_RV destroy(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object) {
	static atomic_uint calls;
	CK_OBJECT_CLASS class = number_of(session, object, CKA_CLASS);
	if (class == CKO_CERTIFICATE && throttles(&calls)) return CKR_FUNCTION_FAILED;

	CK_BYTE value[LINE];
	CK_ATTRIBUTE id = {CKA_ID, value, sizeof value};
	int is_key = class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY;
	if (is_key && number_of(session, object, CKA_TOKEN) && behind->C_GetAttributeValue(session, object, &id, 1) == CKR_OK) record(destruction(&id));
	return behind->C_DestroyObject(session, object);
}

static CK_RV unwrap(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE kek, CK_BYTE *blob, CK_ULONG size,
		CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *key) {
	CK_ATTRIBUTE *id = attribute(template, count, CKA_ID), *token = attribute(template, count, CKA_TOKEN);
	int stores = id && token && *(CK_BBOOL *)token->pValue;
	if (stores && is_on("keeps-keys") && has_line("events", destruction(id))) return CKR_FUNCTION_FAILED;
	return behind->C_UnwrapKey(session, mechanism, kek, blob, size, template, count, key);
}

// authenticates presents the code of a session to the device.
static int authenticates(CK_SESSION_HANDLE session) {
	if (session >= SESSIONS) abort();
	if (!*codes[session] || is_on("away")) return 0;
	if (has_line("passphrase", codes[session])) return 1;
	record("refused");
	return 0;
}

static CK_RV login(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_UTF8CHAR *code, CK_ULONG size) {
	if (!is_on("passphrase")) return behind->C_Login(session, user, code, size);
	if (session >= SESSIONS) abort();
	snprintf(codes[session], CODE, "%.*s", (int)size, code);
	if (!authenticates(session)) return CKR_USER_TYPE_INVALID;

	char *own = getenv("SERVICE_CODE");
	CK_RV rv = behind->C_Login(session, user, (CK_UTF8CHAR *)own, strlen(own));
	return rv == CKR_USER_ALREADY_LOGGED_IN ? CKR_OK : rv;
}

static CK_RV set_pin(CK_SESSION_HANDLE session, CK_UTF8CHAR *old, CK_ULONG old_size, CK_UTF8CHAR *code, CK_ULONG size) {
	if (!is_on("passphrase")) return behind->C_SetPIN(session, old, old_size, code, size);
	if (!authenticates(session)) return CKR_DEVICE_ERROR;
	FILE *f = fopen(path_of("passphrase"), "we");
	if (!f) abort();
	fwrite(code, 1, size, f);
	fclose(f);
	return CKR_OK;
}

static CK_RV slot_info(CK_SLOT_ID slot, CK_SLOT_INFO *info) {
	CK_RV rv = behind->C_GetSlotInfo(slot, info);
	if (is_on("away")) info->flags &= ~CKF_TOKEN_PRESENT;
	return rv;
}

static CK_RV sign_init(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key) {
	if (is_on("passphrase") && !authenticates(session)) return CKR_USER_NOT_LOGGED_IN;
	return behind->C_SignInit(session, mechanism, key);
}

static CK_RV generate_pair(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_ATTRIBUTE *public, CK_ULONG public_count,
		CK_ATTRIBUTE *private, CK_ULONG private_count, CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *private_key) {
	if (!is_on("passphrase")) return behind->C_GenerateKeyPair(session, mechanism, public, public_count, private, private_count, public_key, private_key);
	int rsa = mechanism->mechanism == CKM_RSA_PKCS_KEY_PAIR_GEN;
	CK_ATTRIBUTE *label = attribute(private, private_count, CKA_LABEL), *kind = attribute(public, public_count, rsa ? CKA_MODULUS_BITS : CKA_EC_PARAMS);
	if (!label || !kind) return CKR_FUNCTION_FAILED;

	CK_ATTRIBUTE id = {CKA_ID, label->pValue, label->ulValueLen}, token = {CKA_TOKEN, &yes, 1};
	CK_ATTRIBUTE half[] = {*kind, *label, id, token};
	CK_ATTRIBUTE key[] = {*label, id, token, {CKA_SENSITIVE, &yes, 1}, {CKA_EXTRACTABLE, &no, 1}, {CKA_SIGN, &yes, 1}, {rsa ? CKA_DECRYPT : CKA_DERIVE, &yes, 1}};
	return behind->C_GenerateKeyPair(session, mechanism, half, sizeof half / sizeof *half, key, sizeof key / sizeof *key, public_key, private_key);
}

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **list) {
	if (!behind) {
		void *library = dlopen(getenv("SERVICE_MODULE"), RTLD_NOW | RTLD_DEEPBIND);
		CK_C_GetFunctionList get = library ? (CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList") : NULL;
		if (!get || get(&behind) != CKR_OK) return CKR_GENERAL_ERROR;
		ours = *behind;
		ours.C_GetFunctionList = C_GetFunctionList;
		ours.C_GetSlotInfo = slot_info;
		ours.C_Login = login;
		ours.C_SetPIN = set_pin;
		ours.C_FindObjectsInit = find_init;
		ours.C_GetAttributeValue = get_attributes;
		ours.C_CreateObject = create;
		ours.C_DestroyObject = destroy;
		ours.C_UnwrapKey = unwrap;
		ours.C_SignInit = sign_init;
		ours.C_GenerateKeyPair = generate_pair;
	}
	*list = &ours;
	return CKR_OK;
}
