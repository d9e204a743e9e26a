// Sixteen threads use two slots at once. TestThreads links it with the module under ThreadSanitizer.
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <p11-kit/pkcs11.h>

#define CHECK(condition) ((condition) ? (void)0 : (fprintf(stderr, "line %d: %s\n", __LINE__, #condition), _exit(1)))
#define OK(call) CHECK((call) == CKR_OK)
#define PIN (CK_BYTE *)"the PIN", 7

enum { THREADS = 16, ROUNDS = 16, SLOTS = 2 };

static CK_MECHANISM ecdsa = {CKM_ECDSA_SHA256, NULL, 0}, sha256 = {CKM_SHA256, NULL, 0};
static pthread_barrier_t together;

typedef struct {
	CK_OBJECT_HANDLE public, private;
} pair;

static pair shared[SLOTS];

static CK_RV open_session(CK_SLOT_ID slot, CK_SESSION_HANDLE *s) { return C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, s); }

static CK_RV generate(CK_SESSION_HANDLE s, CK_BBOOL permanent, CK_ULONG id, pair *k)
{
	CK_BYTE p256[] = {6, 8, 42, 134, 72, 206, 61, 3, 1, 7};
	CK_ATTRIBUTE t[] = {{CKA_TOKEN, &permanent, 1}, {CKA_ID, &id, sizeof id}, {CKA_EC_PARAMS, p256, sizeof p256}};
	return C_GenerateKeyPair(s, &(CK_MECHANISM){CKM_EC_KEY_PAIR_GEN, NULL, 0}, t, 3, t, 2, &k->public, &k->private);
}

// Each message is another one, so a reply that goes to the wrong thread is noticed.
static CK_RV sign_and_verify(CK_SESSION_HANDLE s, pair k, CK_ULONG message)
{
	CK_BYTE signature[64];
	CK_ULONG n;
	CK_RV rv = C_SignInit(s, &ecdsa, k.private);
	rv = rv ? rv : C_Sign(s, (CK_BYTE *)&message, sizeof message, NULL, &n);
	rv = rv ? rv : C_Sign(s, (CK_BYTE *)&message, sizeof message, signature, &n);
	rv = rv ? rv : C_VerifyInit(s, &ecdsa, k.public);
	return rv ? rv : C_Verify(s, (CK_BYTE *)&message, sizeof message, signature, n);
}

static void finds(CK_SESSION_HANDLE s, CK_ULONG id, pair k)
{
	CK_OBJECT_HANDLE found[3];
	CK_ULONG n, read;
	OK(C_FindObjectsInit(s, &(CK_ATTRIBUTE){CKA_ID, &id, sizeof id}, 1));
	OK(C_FindObjects(s, found, 3, &n));
	OK(C_FindObjectsFinal(s));
	CHECK(n == 2 && (found[0] == k.private || found[1] == k.private));
	OK(C_GetAttributeValue(s, k.private, &(CK_ATTRIBUTE){CKA_ID, &read, sizeof read}, 1));
	CHECK(read == id);
}

static void clones_digest(CK_SESSION_HANDLE s, CK_ULONG message)
{
	CK_BYTE state[512], sums[2][32];
	CK_ULONG size = sizeof state, n = 32;
	OK(C_DigestInit(s, &sha256));
	OK(C_DigestUpdate(s, (CK_BYTE *)&message, sizeof message));
	OK(C_GetOperationState(s, state, &size));
	OK(C_DigestFinal(s, sums[0], &n));
	OK(C_SetOperationState(s, state, size, 0, 0));
	OK(C_DigestFinal(s, sums[1], &n));
	CHECK(!memcmp(sums[0], sums[1], n));
}

static void works(CK_SLOT_ID slot, CK_ULONG unique)
{
	CK_SESSION_HANDLE s;
	CK_ULONG n;
	pair own;
	OK(C_GetSlotList(CK_TRUE, NULL, &n));
	CHECK(n == SLOTS);
	OK(open_session(slot, &s));
	OK(generate(s, unique % 3 == 0, unique, &own));
	finds(s, unique, own);
	OK(sign_and_verify(s, own, unique));
	OK(sign_and_verify(s, shared[slot], unique));
	clones_digest(s, unique);
	if (unique % 2)
		OK(C_DestroyObject(s, own.private));
	OK(C_CloseSession(s));
}

// The threads take sessions and logins from each other. Calls may fail, but only for that reason.
static void interferes(CK_SLOT_ID slot, CK_ULONG unique)
{
	CK_SESSION_HANDLE s;
	OK(open_session(slot, &s));
	C_Login(s, CKU_USER, PIN);
	generate(s, CK_FALSE, unique, &(pair){0});
	CK_RV rv = sign_and_verify(s, shared[slot], unique);
	CHECK(!rv || rv == CKR_SESSION_HANDLE_INVALID || rv == CKR_USER_NOT_LOGGED_IN);
	if (unique % 8 == 0)
		C_CloseAllSessions(slot);
	else if (unique % 8 == 1)
		C_Logout(s);
	C_CloseSession(s);
}

static void *run(void *argument)
{
	CK_ULONG thread = (CK_ULONG)argument, first = 1 + thread * ROUNDS;
	pthread_barrier_wait(&together);
	for (CK_ULONG i = first; i < first + ROUNDS; i++)
		works(thread % SLOTS, i);
	pthread_barrier_wait(&together);
	for (CK_ULONG i = first; i < first + ROUNDS; i++)
		interferes(thread % SLOTS, i);
	return NULL;
}

int main(void)
{
	OK(C_Initialize(&(CK_C_INITIALIZE_ARGS){.flags = CKF_OS_LOCKING_OK}));
	for (CK_SLOT_ID slot = 0; slot < SLOTS; slot++) {
		CK_SESSION_HANDLE s;
		OK(open_session(slot, &s));
		OK(C_Login(s, CKU_USER, PIN));
		OK(generate(s, CK_TRUE, 0, &shared[slot]));
	}
	pthread_t threads[THREADS];
	CHECK(pthread_barrier_init(&together, NULL, THREADS) == 0);
	for (CK_ULONG i = 0; i < THREADS; i++)
		CHECK(pthread_create(&threads[i], NULL, run, (void *)i) == 0);
	for (int i = 0; i < THREADS; i++)
		CHECK(pthread_join(threads[i], NULL) == 0);
	OK(C_Finalize(NULL));
	return 0;
}
