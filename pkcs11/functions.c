// The functions of PKCS#11 2.40. They check pointers and copy; the agent decides the rest.
#include <string.h>

#include "module.h"

#define BEGIN(traits, session, object) call c = call_begin(__func__, traits, session, object)

static void put_number(call *c, CK_ULONG number) { call_put(c, number, NULL, 0); }

static void put_template(call *c, const CK_ATTRIBUTE *attributes, CK_ULONG count, bool values)
{
	call_require(c, attributes || !count, CKR_ARGUMENTS_BAD);
	put_number(c, count);
	for (CK_ULONG i = 0; i < count && !c->rv; i++)
		call_put(c, attributes[i].type, attributes[i].pValue, values ? attributes[i].ulValueLen : 0);
}

// The only pointers in parameters that it follows are the label of OAEP, the point of ECDH, and the IV and the additional data of GCM.
static void put_mechanism(call *c, const CK_MECHANISM *m)
{
	call_require(c, m, CKR_ARGUMENTS_BAD);
	if (c->rv)
		return;
	size_t len = m->pParameter ? m->ulParameterLen : 0;
	call_put(c, m->mechanism, m->pParameter, len);
	if (m->mechanism == CKM_AES_GCM) {
		// CK_GCM_PARAMS has five or six words: the text of PKCS#11 2.40 lacks ulIvBits, and its header has it.
		struct {
			void *data;
			CK_ULONG len;
		} iv = {0}, aad = {0};
		if (len == 5 * sizeof(CK_ULONG) || len == 6 * sizeof(CK_ULONG)) {
			memcpy(&iv, m->pParameter, sizeof iv);
			memcpy(&aad, (const char *)m->pParameter + len - 3 * sizeof(CK_ULONG), sizeof aad);
		}
		call_put(c, 1, iv.data, iv.len);
		call_put(c, 0, aad.data, aad.len);
		return;
	}
	if (m->mechanism == CKM_ECDH1_DERIVE) {
		CK_ECDH1_DERIVE_PARAMS ecdh = {0};
		if (len == sizeof ecdh)
			memcpy(&ecdh, m->pParameter, sizeof ecdh);
		call_put(c, 1, ecdh.pPublicData, ecdh.ulPublicDataLen);
		return;
	}
	CK_RSA_PKCS_OAEP_PARAMS oaep = {0};
	if (m->mechanism == CKM_RSA_PKCS_OAEP && len == sizeof oaep)
		memcpy(&oaep, m->pParameter, sizeof oaep);
	call_put(c, 1, oaep.pSourceData, oaep.ulSourceDataLen);
}

// Copies a result whose number is its size, by the rules of PKCS#11 for buffers. The room and the count are in units.
static CK_RV copy_out(field f, void *to, CK_ULONG *count, size_t unit)
{
	CK_ULONG room = to ? *count : 0;
	*count = f.number / unit;
	if (!to)
		return CKR_OK;
	if (*count > room)
		return CKR_BUFFER_TOO_SMALL;
	if (f.len != *count * unit)
		return CKR_DEVICE_ERROR;
	if (f.len)
		memcpy(to, f.data, f.len);
	return CKR_OK;
}

// Runs a call that has one result of a fixed size, or none.
static CK_RV finish(call *c, void *result, size_t len)
{
	call_require(c, result || !len, CKR_ARGUMENTS_BAD);
	if (call_run(c) && result)
		call_take(c, result, len);
	return call_end(c);
}

static void pad(unsigned char *to, size_t len, const char *text)
{
	memset(to, ' ', len);
	memcpy(to, text, strlen(text));
}

// The library and its slots

// The module uses the locks of the system, whichever the program offers.
CK_RV C_Initialize(void *arguments)
{
	const CK_C_INITIALIZE_ARGS *a = arguments;
	if (a && (a->pReserved || (!a->CreateMutex + !a->DestroyMutex + !a->LockMutex + !a->UnlockMutex) % 4))
		return CKR_ARGUMENTS_BAD;
	return state_open();
}

static void close_sessions(CK_SLOT_ID slot)
{
	for (CK_SESSION_HANDLE session; (session = session_any(slot));)
		C_CloseSession(session);
}

CK_RV C_Finalize(void *reserved)
{
	CK_RV rv = reserved ? CKR_ARGUMENTS_BAD : ready();
	if (rv)
		return rv;
	for (CK_SLOT_ID slot = 0; slot < SLOTS; slot++)
		close_sessions(slot);
	state_close();
	return CKR_OK;
}

CK_RV C_GetInfo(CK_INFO *info)
{
	CK_RV rv = ready();
	if (rv || !info)
		return rv ? rv : CKR_ARGUMENTS_BAD;
	*info = (CK_INFO){.cryptokiVersion = {2, 40}, .libraryVersion = {PROTOCOL, 0}};
	pad(info->manufacturerID, sizeof info->manufacturerID, "Keyferry");
	pad(info->libraryDescription, sizeof info->libraryDescription, "Keyferry client");
	return CKR_OK;
}

CK_RV C_GetTokenInfo(CK_SLOT_ID slot, CK_TOKEN_INFO *info)
{
	BEGIN(SLOT, slot, 0);
	return finish(&c, info, sizeof *info);
}

static CK_RV probe(CK_SLOT_ID slot) { return C_GetTokenInfo(slot, &(CK_TOKEN_INFO){0}); }

// An agent that fails does not hide the tokens of the others.
CK_RV C_GetSlotList(CK_BBOOL with_token, CK_SLOT_ID *slots, CK_ULONG *count)
{
	CK_RV failure = count ? ready() : CKR_ARGUMENTS_BAD;
	if (failure)
		return failure;
	CK_SLOT_ID found[SLOTS];
	size_t n = 0;
	for (CK_SLOT_ID slot = 0; slot < SLOTS; slot++) {
		if (!slot_exists(slot))
			continue;
		CK_RV rv = with_token ? probe(slot) : CKR_OK;
		if (!rv)
			found[n++] = slot;
		else if (rv != CKR_TOKEN_NOT_PRESENT)
			failure = rv;
	}
	if (failure && !n)
		return failure;
	return copy_out((field){n * sizeof *found, (const void *)found, n * sizeof *found}, slots, count, sizeof *slots);
}

// A slot with a token is not called removable, because Java would then poll it and give up its keys after one failure.
CK_RV C_GetSlotInfo(CK_SLOT_ID slot, CK_SLOT_INFO *info)
{
	CK_RV rv = info ? probe(slot) : CKR_ARGUMENTS_BAD;
	if (rv && rv != CKR_TOKEN_NOT_PRESENT)
		return rv;
	*info = (CK_SLOT_INFO){.flags = CKF_HW_SLOT | (rv ? CKF_REMOVABLE_DEVICE : CKF_TOKEN_PRESENT)};
	pad(info->manufacturerID, sizeof info->manufacturerID, "Keyferry");
	pad(info->slotDescription, sizeof info->slotDescription, rv ? "Keyferry: no agent answers; run keyferry-client status" : "Keyferry");
	return CKR_OK;
}

CK_RV C_GetMechanismList(CK_SLOT_ID slot, CK_MECHANISM_TYPE *types, CK_ULONG *count)
{
	BEGIN(SLOT, slot, 0);
	call_require(&c, count, CKR_ARGUMENTS_BAD);
	if (call_run(&c) && !c.rv)
		c.rv = copy_out(field_next(&c.results), types, count, sizeof *types);
	return call_end(&c);
}

CK_RV C_GetMechanismInfo(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *info)
{
	BEGIN(SLOT, slot, 0);
	put_number(&c, type);
	return finish(&c, info, sizeof *info);
}

// Sessions

CK_RV C_OpenSession(CK_SLOT_ID slot, CK_FLAGS flags, void *, CK_NOTIFY, CK_SESSION_HANDLE *session)
{
	CK_RV rv = probe(slot);
	if (rv || !session)
		return rv ? rv : CKR_ARGUMENTS_BAD;
	if (!(flags & CKF_SERIAL_SESSION))
		return CKR_SESSION_PARALLEL_NOT_SUPPORTED;
	return session_add(slot, flags & (CKF_SERIAL_SESSION | CKF_RW_SESSION), session);
}

// A session closes also without the agent. Nodes remove temporary keys that nobody destroys.
CK_RV C_CloseSession(CK_SESSION_HANDLE session)
{
	CK_RV rv = session_info(session, &(CK_SESSION_INFO){0});
	if (rv)
		return rv;
	BEGIN(RELEASE, session, 0);
	if (c.objects)
		call_run(&c);
	call_end(&c);
	session_remove(session);
	return CKR_OK;
}

CK_RV C_CloseAllSessions(CK_SLOT_ID slot)
{
	CK_RV rv = ready();
	if (rv || !slot_exists(slot))
		return rv ? rv : CKR_SLOT_ID_INVALID;
	close_sessions(slot);
	return CKR_OK;
}

CK_RV C_GetSessionInfo(CK_SESSION_HANDLE session, CK_SESSION_INFO *info) { return session_info(session, info); }

CK_RV C_Login(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_BYTE *pin, CK_ULONG len)
{
	BEGIN(NEW_LOGIN, session, 0);
	call_put(&c, user, pin, len);
	return finish(&c, NULL, 0);
}

CK_RV C_Logout(CK_SESSION_HANDLE session)
{
	BEGIN(RELEASE | ALL_OBJECTS, session, 0);
	CK_RV rv = finish(&c, NULL, 0);
	if (rv != CKR_SESSION_HANDLE_INVALID)
		login_forget(c.slot); // also without the agent
	return rv;
}

// Objects

CK_RV C_FindObjectsInit(CK_SESSION_HANDLE session, CK_ATTRIBUTE *attributes, CK_ULONG count)
{
	BEGIN(ALL_OBJECTS, session, 0);
	put_template(&c, attributes, count, true);
	if (call_run(&c) && !c.rv) {
		field found = field_next(&c.results);
		if (!c.results.bad)
			c.rv = search_start(session, found);
	}
	return call_end(&c);
}

CK_RV C_FindObjects(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *objects, CK_ULONG most, CK_ULONG *count)
{
	return search_next(session, objects, most, count);
}

CK_RV C_FindObjectsFinal(CK_SESSION_HANDLE session) { return search_end(session); }

static CK_RV get_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *attributes, CK_ULONG count)
{
	call c = call_begin("C_GetAttributeValue", 0, session, object);
	put_number(&c, object);
	put_template(&c, attributes, count, false);
	if (call_run(&c))
		for (CK_ULONG i = 0; i < count; i++) {
			CK_ATTRIBUTE *a = &attributes[i];
			field f = field_next(&c.results);
			CK_RV rv = f.number == CK_UNAVAILABLE_INFORMATION ? CKR_DEVICE_ERROR : copy_out(f, a->pValue, &a->ulValueLen, 1);
			if (rv)
				a->ulValueLen = CK_UNAVAILABLE_INFORMATION;
			call_require(&c, !rv, rv); // for a missing attribute, the agent has already given the reason
		}
	return call_end(&c);
}

// After these failures, the other attributes are still read.
static bool about_one_attribute(CK_RV rv) { return rv == CKR_ATTRIBUTE_SENSITIVE || rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_BUFFER_TOO_SMALL; }

CK_RV C_GetAttributeValue(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *attributes, CK_ULONG count)
{
	for (CK_RV first = CKR_OK;; attributes += MAX_ATTRIBUTES, count -= MAX_ATTRIBUTES) {
		CK_RV rv = get_attributes(session, object, attributes, count < MAX_ATTRIBUTES ? count : MAX_ATTRIBUTES);
		if (rv && !about_one_attribute(rv))
			return rv;
		first = first ? first : rv;
		if (count <= MAX_ATTRIBUTES)
			return first;
	}
}

CK_RV C_GetObjectSize(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ULONG *size)
{
	BEGIN(0, session, object);
	put_number(&c, object);
	return finish(&c, size, sizeof *size);
}

CK_RV C_SetAttributeValue(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *attributes, CK_ULONG count)
{
	BEGIN(CHANGE, session, object);
	put_number(&c, object);
	put_template(&c, attributes, count, true);
	return finish(&c, NULL, 0);
}

CK_RV C_CreateObject(CK_SESSION_HANDLE session, CK_ATTRIBUTE *attributes, CK_ULONG count, CK_OBJECT_HANDLE *object)
{
	BEGIN(CHANGE, session, 0);
	put_number(&c, c.fresh);
	put_template(&c, attributes, count, true);
	return finish(&c, object, sizeof *object);
}

CK_RV C_CopyObject(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *attributes, CK_ULONG count, CK_OBJECT_HANDLE *copy)
{
	BEGIN(CHANGE, session, object);
	put_number(&c, object);
	put_template(&c, attributes, count, true);
	return finish(&c, copy, sizeof *copy);
}

CK_RV C_DestroyObject(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	BEGIN(CHANGE, session, object);
	put_number(&c, object);
	return finish(&c, NULL, 0);
}

CK_RV C_GenerateKeyPair(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_ATTRIBUTE *public_attributes, CK_ULONG public_count,
			CK_ATTRIBUTE *private_attributes, CK_ULONG private_count, CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *private_key)
{
	BEGIN(CHANGE, session, 0);
	call_require(&c, public_key && private_key, CKR_ARGUMENTS_BAD);
	put_number(&c, c.fresh);
	put_mechanism(&c, mechanism);
	put_template(&c, public_attributes, public_count, true);
	put_template(&c, private_attributes, private_count, true);
	if (call_run(&c)) {
		call_take(&c, public_key, sizeof *public_key);
		call_take(&c, private_key, sizeof *private_key);
	}
	return call_end(&c);
}

CK_RV C_GenerateKey(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_ATTRIBUTE *attributes, CK_ULONG count, CK_OBJECT_HANDLE *key)
{
	BEGIN(CHANGE, session, 0);
	put_number(&c, c.fresh);
	put_mechanism(&c, mechanism);
	put_template(&c, attributes, count, true);
	return finish(&c, key, sizeof *key);
}

static CK_RV key_from(const char *function, CK_SESSION_HANDLE session, const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE base,
		      const CK_BYTE *data, CK_ULONG len, const CK_ATTRIBUTE *attributes, CK_ULONG count, CK_OBJECT_HANDLE *key)
{
	call c = call_begin(function, CREATES, session, base);
	put_number(&c, c.fresh);
	put_mechanism(&c, mechanism);
	call_put(&c, base, data, len);
	put_template(&c, attributes, count, true);
	return finish(&c, key, sizeof *key);
}

CK_RV C_DeriveKey(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE base, CK_ATTRIBUTE *attributes, CK_ULONG count, CK_OBJECT_HANDLE *key)
{
	CK_ECDH1_DERIVE_PARAMS ecdh = {0};
	if (mechanism && mechanism->mechanism == CKM_ECDH1_DERIVE && mechanism->pParameter && mechanism->ulParameterLen == sizeof ecdh)
		memcpy(&ecdh, mechanism->pParameter, sizeof ecdh);
	return key_from("DeriveKey", session, mechanism, base, ecdh.pSharedData, ecdh.ulSharedDataLen, attributes, count, key);
}

CK_RV C_UnwrapKey(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE wrapping, CK_BYTE *wrapped, CK_ULONG len,
		  CK_ATTRIBUTE *attributes, CK_ULONG count, CK_OBJECT_HANDLE *key)
{
	return key_from("UnwrapKey", session, mechanism, wrapping, wrapped, len, attributes, count, key);
}

CK_RV C_WrapKey(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE wrapping, CK_OBJECT_HANDLE key, CK_BYTE *to, CK_ULONG *len)
{
	call c = call_begin("WrapKey", 0, session, key);
	call_require(&c, len, CKR_ARGUMENTS_BAD);
	put_mechanism(&c, mechanism);
	put_number(&c, wrapping);
	put_number(&c, key);
	put_number(&c, to && len ? *len : 0);
	if (call_run(&c) && !c.rv)
		c.rv = copy_out(field_next(&c.results), to, len, 1);
	return call_end(&c);
}

// Operations

static CK_RV start(const char *function, CK_SESSION_HANDLE session, const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	call c = call_begin(function, 0, session, key);
	put_mechanism(&c, mechanism);
	put_number(&c, key);
	return finish(&c, NULL, 0);
}

// A step without a result.
static CK_RV feed(const char *function, CK_SESSION_HANDLE session, const CK_BYTE *data, CK_ULONG len, const CK_BYTE *signature, CK_ULONG signature_len)
{
	call c = call_begin(function, STEP, session, 0);
	call_put(&c, 0, data, len);
	call_put(&c, 0, signature, signature_len);
	return finish(&c, NULL, 0);
}

// A step with a result. A query for its length goes without the data, and has one more than their length.
static CK_RV produce(const char *function, CK_SESSION_HANDLE session, const CK_BYTE *data, CK_ULONG len, CK_BYTE *result, CK_ULONG *result_len)
{
	call c = call_begin(function, STEP, session, 0);
	call_require(&c, result_len && (data || !len), CKR_ARGUMENTS_BAD);
	call_put(&c, result && result_len ? *result_len : 0, data, result ? len : 0);
	put_number(&c, result ? 0 : len + 1 ? len + 1 : len);
	if (call_run(&c) && !c.rv)
		c.rv = copy_out(field_next(&c.results), result, result_len, 1);
	return call_end(&c);
}

// More than LARGE bytes may not fit into a message. They are signed, verified or digested in parts.
enum { LARGE = MAX_MESSAGE - (256 << 10), PART = 128 << 10 };

// Sends the parts that wait in the module. That must precede any other use of the operation.
static CK_RV flush(CK_SESSION_HANDLE session)
{
	buffer parts = {0};
	const char *function = parts_take(session, &parts);
	CK_RV rv = function ? feed(function, session, parts.data, parts.len, NULL, 0) : CKR_OK;
	buffer_free(&parts);
	return rv;
}

static CK_RV update_part(const char *function, CK_SESSION_HANDLE session, const CK_BYTE *data, CK_ULONG len)
{
	if (part_hold(session, function, data, len))
		return CKR_OK;
	CK_RV rv = flush(session);
	rv = rv ? rv : feed(function, session, data, len, NULL, 0);
	if (!rv)
		parts_collect(session, function);
	return rv;
}

static CK_RV update(const char *function, CK_SESSION_HANDLE session, const CK_BYTE *data, CK_ULONG len)
{
	for (; data && len > PART; data += PART, len -= PART) {
		CK_RV rv = update_part(function, session, data, PART);
		if (rv)
			return rv;
	}
	return update_part(function, session, data, len);
}

static CK_RV produce_final(const char *function, CK_SESSION_HANDLE session, CK_BYTE *result, CK_ULONG *result_len)
{
	CK_RV rv = flush(session);
	return rv ? rv : produce(function, session, NULL, 0, result, result_len);
}

static CK_RV verify_final(CK_SESSION_HANDLE session, const CK_BYTE *signature, CK_ULONG len)
{
	CK_RV rv = flush(session);
	return rv ? rv : feed("C_VerifyFinal", session, NULL, 0, signature, len);
}

// A function that takes all input at once, and the two that take it in parts.
typedef struct {
	const char *single, *update, *final;
} family;

static CK_RV produce_whole(family f, CK_SESSION_HANDLE session, const CK_BYTE *data, CK_ULONG len, CK_BYTE *result, CK_ULONG *result_len)
{
	if (data && !result)
		len = 0; // the length of the result does not depend on it, so the query is the same each time
	if (len <= LARGE || !data || !result_len)
		return produce(f.single, session, data, len, result, result_len);
	// The program repeats a call that had too little room, so no part may be sent before that is known.
	CK_ULONG size;
	CK_RV rv = produce(f.single, session, NULL, 0, NULL, &size);
	if (!rv && size > *result_len) {
		*result_len = size;
		return CKR_BUFFER_TOO_SMALL;
	}
	rv = rv ? rv : update(f.update, session, data, len);
	return rv ? rv : produce_final(f.final, session, result, result_len);
}

#define WHOLE(name) \
	CK_RV name(CK_SESSION_HANDLE s, CK_BYTE *data, CK_ULONG len, CK_BYTE *to, CK_ULONG *n) \
	{ \
		return produce_whole((family){#name, #name "Update", #name "Final"}, s, data, len, to, n); \
	}
#define START(name) \
	CK_RV name(CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE key) { return start(#name, s, m, key); }
#define UPDATE(name) \
	CK_RV name(CK_SESSION_HANDLE s, CK_BYTE *data, CK_ULONG len) { return update(#name, s, data, len); }
#define SINGLE(name) \
	CK_RV name(CK_SESSION_HANDLE s, CK_BYTE *data, CK_ULONG len, CK_BYTE *to, CK_ULONG *n) { return produce(#name, s, data, len, to, n); }
#define FINAL(name) \
	CK_RV name(CK_SESSION_HANDLE s, CK_BYTE *to, CK_ULONG *n) { return produce_final(#name, s, to, n); }

START(C_SignInit) WHOLE(C_Sign) UPDATE(C_SignUpdate) FINAL(C_SignFinal)
START(C_DecryptInit) SINGLE(C_Decrypt) SINGLE(C_DecryptUpdate) FINAL(C_DecryptFinal)
START(C_EncryptInit) SINGLE(C_Encrypt) SINGLE(C_EncryptUpdate) FINAL(C_EncryptFinal)
WHOLE(C_Digest) UPDATE(C_DigestUpdate) FINAL(C_DigestFinal)
START(C_VerifyInit) UPDATE(C_VerifyUpdate)

CK_RV C_DigestInit(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism) { return start(__func__, session, mechanism, 0); }

CK_RV C_Verify(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG len, CK_BYTE *signature, CK_ULONG signature_len)
{
	if (len <= LARGE)
		return feed(__func__, session, data, len, signature, signature_len);
	CK_RV rv = update("C_VerifyUpdate", session, data, len);
	return rv ? rv : verify_final(session, signature, signature_len);
}

CK_RV C_VerifyFinal(CK_SESSION_HANDLE session, CK_BYTE *signature, CK_ULONG len) { return verify_final(session, signature, len); }

CK_RV C_GetOperationState(CK_SESSION_HANDLE session, CK_BYTE *state, CK_ULONG *len)
{
	CK_RV rv = flush(session);
	if (rv)
		return rv;
	call c = call_begin("SaveOperation", 0, session, 0);
	call_require(&c, len, CKR_ARGUMENTS_BAD);
	if (call_run(&c) && !c.rv)
		c.rv = copy_out(field_next(&c.results), state, len, 1);
	return call_end(&c);
}

CK_RV C_SetOperationState(CK_SESSION_HANDLE session, CK_BYTE *state, CK_ULONG len, CK_OBJECT_HANDLE encryption_key, CK_OBJECT_HANDLE signing_key)
{
	call c = call_begin("RestoreOperation", 0, session, 0);
	call_put(&c, 0, state, len);
	put_number(&c, encryption_key);
	put_number(&c, signing_key);
	return finish(&c, NULL, 0);
}

CK_RV C_GenerateRandom(CK_SESSION_HANDLE session, CK_BYTE *to, CK_ULONG len)
{
	BEGIN(0, session, 0);
	put_number(&c, len);
	return finish(&c, to, len);
}

// Refusals. The agent gets no arguments; it gives the return value, and records the reason.

static CK_RV refuse(const char *function, unsigned traits, CK_ULONG session_or_slot)
{
	call c = call_begin(function, traits, session_or_slot, 0);
	CK_RV rv = finish(&c, NULL, 0);
	return rv ? rv : CKR_DEVICE_ERROR;
}

#define REFUSE(name, traits, ...) \
	CK_RV name(CK_ULONG s __VA_OPT__(,) __VA_ARGS__) { return refuse(#name, traits, s); }
#define IN CK_BYTE *, CK_ULONG
#define OUT CK_BYTE *, CK_ULONG *

REFUSE(C_InitToken, SLOT, IN, CK_BYTE *)
REFUSE(C_InitPIN, 0, IN)
REFUSE(C_SetPIN, 0, IN, IN)
REFUSE(C_DigestKey, STEP, CK_OBJECT_HANDLE)
REFUSE(C_SignRecoverInit, 0, CK_MECHANISM *, CK_OBJECT_HANDLE)
REFUSE(C_SignRecover, 0, IN, OUT)
REFUSE(C_VerifyRecoverInit, 0, CK_MECHANISM *, CK_OBJECT_HANDLE)
REFUSE(C_VerifyRecover, 0, IN, OUT)
REFUSE(C_DigestEncryptUpdate, 0, IN, OUT)
REFUSE(C_DecryptDigestUpdate, 0, IN, OUT)
REFUSE(C_SignEncryptUpdate, 0, IN, OUT)
REFUSE(C_DecryptVerifyUpdate, 0, IN, OUT)
REFUSE(C_SeedRandom, 0, IN)
REFUSE(C_GetFunctionStatus, 0)
REFUSE(C_CancelFunction, 0)

CK_RV C_WaitForSlotEvent(CK_FLAGS flags, CK_SLOT_ID *, void *)
{
	CK_RV rv = ready();
	return rv ? rv : flags & CKF_DONT_BLOCK ? CKR_NO_EVENT : CKR_FUNCTION_NOT_SUPPORTED;
}

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **list)
{
	static CK_FUNCTION_LIST functions = {
		{2, 40}, C_Initialize, C_Finalize, C_GetInfo, C_GetFunctionList, C_GetSlotList, C_GetSlotInfo, C_GetTokenInfo,
		C_GetMechanismList, C_GetMechanismInfo, C_InitToken, C_InitPIN, C_SetPIN, C_OpenSession, C_CloseSession, C_CloseAllSessions,
		C_GetSessionInfo, C_GetOperationState, C_SetOperationState, C_Login, C_Logout, C_CreateObject, C_CopyObject, C_DestroyObject,
		C_GetObjectSize, C_GetAttributeValue, C_SetAttributeValue, C_FindObjectsInit, C_FindObjects, C_FindObjectsFinal,
		C_EncryptInit, C_Encrypt, C_EncryptUpdate, C_EncryptFinal, C_DecryptInit, C_Decrypt, C_DecryptUpdate, C_DecryptFinal,
		C_DigestInit, C_Digest, C_DigestUpdate, C_DigestKey, C_DigestFinal, C_SignInit, C_Sign, C_SignUpdate, C_SignFinal,
		C_SignRecoverInit, C_SignRecover, C_VerifyInit, C_Verify, C_VerifyUpdate, C_VerifyFinal, C_VerifyRecoverInit, C_VerifyRecover,
		C_DigestEncryptUpdate, C_DecryptDigestUpdate, C_SignEncryptUpdate, C_DecryptVerifyUpdate, C_GenerateKey, C_GenerateKeyPair,
		C_WrapKey, C_UnwrapKey, C_DeriveKey, C_SeedRandom, C_GenerateRandom, C_GetFunctionStatus, C_CancelFunction, C_WaitForSlotEvent,
	};
	if (!list)
		return CKR_ARGUMENTS_BAD;
	*list = &functions;
	return CKR_OK;
}
