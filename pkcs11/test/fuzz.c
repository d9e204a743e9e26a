// Answers the module with damaged replies: fuzz SEED ROUNDS [SECONDS]. It is linked with the module, whose socket calls it replaces.
// Buffers have exactly their stated size, so that ASan notices a byte too many.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "../module.h"

static uint64_t state;
static buffer reply;
static size_t delivered;
static uint64_t fresh = FIRST_HANDLE; // near the handles that the module gives out

static uint64_t below(uint64_t n)
{
	state = state * 6364136223846793005u + 1442695040888963407u;
	return (state >> 33) % n;
}

// Sizes that functions expect, their neighbors, and extremes.
static uint64_t size(void)
{
	static const uint64_t sizes[] = {0, 0, 1, 7, 8, 8, 8, 9, 16, 24, 63, 64, 65, sizeof(CK_TOKEN_INFO), 1500};
	return sizes[below(sizeof sizes / sizeof *sizes)];
}

static uint64_t number(void) { return below(4) ? size() : (below(2) ? 0 : 1ull << below(64)) - below(18); }

static void compose(void)
{
	static const unsigned char filler[1500] = {1};
	buffer_set(&reply, filler, sizeof(uint64_t));
	field_append(&reply, below(4) ? CKR_OK : number(), NULL, 0);
	field_append(&reply, below(8) == 0, NULL, 0);
	for (uint64_t i = below(4); i; i--)
		field_append(&reply, below(2) ? 1 + below(2) : fresh + below(3), filler, size());
	field_append(&reply, 0, NULL, 0);
	for (uint64_t i = below(4); i; i--) {
		uint64_t len = size();
		field_append(&reply, below(4) ? len : number(), filler, len);
	}
	if (below(8) == 0)
		reply.len = sizeof(uint64_t) + below(reply.len - sizeof(uint64_t));
	memcpy(reply.data, &(uint64_t){reply.len}, sizeof(uint64_t));
	while (below(4) == 0)
		if (below(2))
			memcpy(reply.data + below(reply.len / 8) * 8, &(uint64_t){number()}, sizeof(uint64_t));
		else
			reply.data[below(reply.len)] ^= (unsigned char)(1 << below(8));
	delivered = 0;
}

int __wrap_connect(int, const struct sockaddr *, socklen_t) { return 0; }

int __wrap_nanosleep(const struct timespec *, struct timespec *) { return 0; }

ssize_t __wrap_send(int, const void *, size_t len, int)
{
	compose();
	return (ssize_t)len;
}

ssize_t __wrap_recv(int, void *to, size_t room, int)
{
	size_t n = below(4) ? room : 1 + below(room);
	if (n > reply.len - delivered)
		n = reply.len - delivered;
	memcpy(to, reply.data + delivered, n);
	delivered += n;
	return (ssize_t)n;
}

enum { FUNCTIONS = 17 };

// A call that succeeds must not report more than the room that it was given.
static CK_RV call_one(uint64_t function, CK_SESSION_HANDLE s)
{
	CK_ULONG room = size(), n = room, a, b, object = fresh + below(3);
	CK_BYTE *bytes = below(8) ? malloc(room) : NULL;
	CK_ULONG *words = malloc(room * sizeof *words);
	CK_MECHANISM m = {below(4), NULL, 0};
	CK_ATTRIBUTE t[] = {{CKA_ID, bytes, room}, {CKA_CLASS, &a, sizeof a}};
	CK_RV rv;
	switch (function) {
	case 0: rv = C_GetTokenInfo(0, &(CK_TOKEN_INFO){0}); break;
	case 1: rv = C_GetMechanismList(0, words, &n); break;
	case 2: rv = C_GetMechanismInfo(0, 0, &(CK_MECHANISM_INFO){0}); break;
	case 3: rv = C_Login(s, CKU_USER, NULL, 0); break;
	case 4: rv = C_Logout(s); break;
	case 5: rv = C_FindObjectsInit(s, NULL, 0); break;
	case 6: rv = C_FindObjects(s, words, room, &n); break;
	case 7: rv = C_FindObjectsFinal(s); break;
	case 8: rv = C_GetAttributeValue(s, object, t, 2), n = t[0].ulValueLen; break;
	case 9: rv = C_CreateObject(s, NULL, 0, &a); break;
	case 10: rv = C_GenerateKeyPair(s, &m, NULL, 0, NULL, 0, &a, &b); break;
	case 11: rv = C_DestroyObject(s, object); break;
	case 12: rv = C_SignInit(s, &m, object); break;
	case 13: rv = C_Sign(s, NULL, 0, bytes, &n); break;
	case 14: rv = C_GenerateRandom(s, bytes, room); break;
	case 15: rv = C_GetOperationState(s, bytes, &n); break;
	default: rv = C_GetSlotList(CK_TRUE, words, &n);
	}
	if (!rv && bytes && n > room) {
		fprintf(stderr, "function %lu reports %lu, and had room for %lu\n", function, n, room);
		exit(1);
	}
	free(bytes);
	free(words);
	return rv;
}

int main(int argc, char **argv)
{
	state = strtoull(argv[1], NULL, 10);
	time_t end = time(NULL) + (argc > 3 ? atol(argv[3]) : 0);
	unsigned long succeeded[FUNCTIONS] = {0}, rounds = strtoul(argv[2], NULL, 10);
	for (unsigned long round = 0; round < rounds || time(NULL) < end; round++) {
		CK_SESSION_HANDLE sessions[2] = {0};
		C_Initialize(NULL);
		for (int i = 0; i < 100; i++) {
			CK_SESSION_HANDLE *s = &sessions[below(2)];
			uint64_t function = below(FUNCTIONS);
			if (below(30) == 0)
				C_CloseSession(*s);
			CK_RV rv = call_one(function, *s);
			if (rv == CKR_SESSION_HANDLE_INVALID && !C_OpenSession(0, CKF_SERIAL_SESSION, NULL, NULL, s))
				fresh = *s + 1;
			succeeded[function] += !rv;
		}
		C_Finalize(NULL);
	}
	buffer_free(&reply);
	for (int i = 0; i < FUNCTIONS; i++)
		if (!succeeded[i]) {
			fprintf(stderr, "function %d never succeeded, so its results were not tested\n", i);
			return 1;
		}
	return 0;
}
