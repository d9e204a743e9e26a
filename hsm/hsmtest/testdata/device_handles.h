// The limits of device.c that concern handles and sessions:
//   session-handles       the handle of an object holds only in the session that got it
//   reused-handles        an object gets the lowest handle that is free, also that of one just destroyed
//   finds-one             C_FindObjects returns one object at a time
//   finds-no-labels       a search for a label finds nothing
//   finds-only-keys       a search for an ID finds only private keys
//   only-write-sessions   a session cannot be opened for reading only

enum { HANDLE_BITS = 20, HANDLES = 4096 };
static word handles[HANDLES]; // SoftHSM's, by the reused ones
static pthread_mutex_t handles_lock = PTHREAD_MUTEX_INITIALIZER;

static word outward(word session, word object) {
	if (limit(NULL, "reused-handles")) {
		word i = 1, size;
		pthread_mutex_lock(&handles_lock);
		while (handles[i] && handles[i] != object) i++;
		if (!handles[i]) for (i = 1; handles[i] && CALL(OBJECT_SIZE, session, handles[i], (word)&size) != OBJECT_HANDLE_INVALID;) i++;
		if (i == HANDLES - 1) abort();
		handles[i] = object, object = i;
		pthread_mutex_unlock(&handles_lock);
	}
	return limit(NULL, "session-handles") ? session << HANDLE_BITS | object : object;
}

static word inward(word session, word object) { // 0 is CK_INVALID_HANDLE, for which SoftHSM has the right answers
	if (limit(NULL, "session-handles")) object = object >> HANDLE_BITS == session ? object % (1 << HANDLE_BITS) : 0;
	if (!limit(NULL, "reused-handles")) return object;
	pthread_mutex_lock(&handles_lock);
	object = object < HANDLES ? handles[object] : 0;
	pthread_mutex_unlock(&handles_lock);
	return object;
}

// enter is where each call begins.
static word enter(int n, word *a) {
	static const struct { int in[2], out[2]; } objects[68] = { // the arguments that are handles of objects
		[CREATE] = {{0}, {3}}, [COPY] = {{1}, {4}}, [DESTROY ... SET_ATTRIBUTES] = {{1}, {0}}, [ENCRYPT_INIT] = {{2}, {0}}, [DECRYPT_INIT] = {{2}, {0}},
		[SIGN_INIT] = {{2}, {0}}, [VERIFY_INIT] = {{2}, {0}}, [GENERATE] = {{0}, {4}}, [GENERATE_PAIR] = {{0}, {6, 7}}, [WRAP] = {{2, 3}, {0}},
		[UNWRAP] = {{2}, {7}}, [DERIVE] = {{2}, {5}}};
	const int *in = objects[n].in, *out = objects[n].out;
	word r;
	if (n == OPEN_SESSION && !(a[1] & 2) && limit(NULL, "only-write-sessions")) return FUNCTION_FAILED; // CKF_RW_SESSION
	if (n == FIND && a[2] && limit(NULL, "finds-one")) a[2] = 1;
	attribute nothing = {3, "no such label", 13}; // CKA_LABEL
	for (word i = 0; n == FIND_INIT && i < a[2] && limit(NULL, "finds-no-labels"); i++)
		if (((attribute *)a[1])[i].type == nothing.type) a[1] = (word)&nothing, a[2] = 1;
	word private_key = 3;
	attribute keys[2] = {{0, &private_key, sizeof private_key}}; // CKA_CLASS
	for (word i = 0; n == FIND_INIT && !keys[1].type && i < a[2] && limit(NULL, "finds-only-keys"); i++)
		if (((attribute *)a[1])[i].type == 0x102) keys[1] = ((attribute *)a[1])[i], a[1] = (word)keys, a[2] = 2; // CKA_ID
	for (int i = 0; i < 2 && in[i]; i++) a[in[i]] = inward(a[0], a[in[i]]);
	if (n == GET_ATTRIBUTES) return read_attributes(a[0], a[1], (attribute *)a[2], a[3]);
	if ((r = *out || n == DESTROY || n == SET_ATTRIBUTES ? change(n, a) : pass(n, a))) return r;
	for (int i = 0; i < 2 && out[i]; i++) *(word *)a[out[i]] = outward(a[0], *(word *)a[out[i]]);
	for (word i = 0; n == FIND && i < *(word *)a[3]; i++) ((word *)a[1])[i] = outward(a[0], ((word *)a[1])[i]);
	return OK;
}
