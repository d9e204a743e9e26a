// The limits of device.c that concern whole objects:
//   no-certificates
//   room COUNT            for objects on the token
//   unique-ids            no two objects of one class on the token have the same CKA_ID
//   adds-public [apart]   unwrapping an EC or RSA key also creates its public half, which is destroyed with it unless it is "apart"
//   dies-after COUNT      writes, each of which adds a byte to the file "writes". The process is killed, and no other loads the module.
//   rsa-pool              no limit: RSA keys come from the file "rsa-BITS" while it lasts. Each has its eight numbers, of BITS each.

// search counts the objects that fit a template.
static word search(word session, attribute *a, word count, word *first) {
	word all[1024], found = 0;
	if (CALL(FIND_INIT, session, (word)a, count)) return 0;
	CALL(FIND, session, (word)all, 1024, (word)&found);
	CALL(FIND_FINAL, session);
	if (found && first) *first = all[0];
	return found;
}

// admit decides whether the token takes a new object.
static word admit(int n, word session, word class, draft *d) {
	const char *room = limit(NULL, "room"), *stores = limit(NULL, "stores-session-keys");
	attribute same[3] = {YES(1), {0, &class, sizeof class}}, *id = find(d, 0x102);
	if (class == 1 && limit(NULL, "no-certificates")) return ATTRIBUTE_VALUE_INVALID;
	if (!number(find(d, 1)) && !(stores && (n == GENERATE_PAIR || *stores != '\n'))) return OK;
	if (room && search(session, same, 1, NULL) + 1 + (n == GENERATE_PAIR) > strtoul(room, NULL, 16)) return DEVICE_MEMORY;
	if (!id || !id->length || !limit(NULL, "unique-ids")) return OK;
	same[2] = *id;
	return search(session, same, 3, NULL) ? ATTRIBUTE_VALUE_INVALID : OK;
}

// point_of computes CKA_EC_POINT from the arguments of C_UnwrapKey. SoftHSM does not show it, so the key is opened once more.
static word point_of(const word *unwrap, attribute *point) {
	static word private_class = 3, ec_key = 3;
	unsigned char value[512], *der = point->value, *bare = NULL;
	const unsigned char *from = value;
	attribute open[] = {{0, &private_class, sizeof(word)}, {0x100, &ec_key, sizeof(word)}, NO(1), YES(0x103), YES(0x162)}, read = {0x11, value, sizeof value};
	word twin, a[] = {unwrap[0], unwrap[1], unwrap[2], unwrap[3], unwrap[4], (word)open, 5, (word)&twin}, r = perform(UNWRAP, a);
	if (r || (r = reveal(a[0], twin, &read))) return r;
	void *key = ((void *(*)(void *, void *, long))openssl("d2i_AutoPrivateKey"))(NULL, &from, read.length);
	int bytes = key ? ((int (*)(void *, void *))openssl("i2d_PublicKey"))(key, &bare) : 0;
	if (bytes <= 0) abort();
	*der++ = 4;
	if (bytes > 127) *der++ = 0x81;
	*der++ = bytes;
	point->length = (char *)mempcpy(der, bare, bytes) - (char *)point->value;
	((void (*)(void *))openssl("EVP_PKEY_free"))(key);
	free(bare);
	return CALL(DESTROY, a[0], twin);
}

static word add_public(const word *unwrap) {
	word session = unwrap[0], key = *(word *)unwrap[7], type = number_of(session, key, 0x100), half, r;
	if (type != 0 && type != 3) return OK; // CKK_RSA, CKK_EC
	unsigned char room[9][1024];
	word shared[] = {0x108, 0x105, 1, 3, 0x100, 0x102, TAG, type ? 0x180 : 0x120, type ? 0x181 : 0x122};
	attribute a[13] = {[9] = {0, &public_class, sizeof(word)}, NO(0x106), NO(0x10B), {2, &yes_no[!limit(NULL, "only-private")], 1}};
	for (int i = 0; i < 9; i++) a[i] = (attribute){shared[i], room[i], sizeof room[i]};
	DO(GET_ATTRIBUTES, session, key, (word)a, type ? 8 : 9);
	if (type && (r = point_of(unwrap, &a[8]))) return r == TEMPLATE_INCONSISTENT ? OK : r; // CKA_UNWRAP_TEMPLATE keeps it from this file
	a[0].type = 0x10A, a[1].type = 0x104; // it verifies and encrypts if the key signs and decrypts
	return CALL(CREATE, session, (word)a, 13, (word)&half);
}

static word added_public(word session, word key) { // 0 if there is none
	word tag, half = 0;
	attribute a[] = {{TAG, &tag, sizeof tag}, {0, &public_class, sizeof(word)}};
	if (number_of(session, key, 0) == 3 && !CALL(GET_ATTRIBUTES, session, key, (word)a, 1) && a->length) search(session, a, 2, &half);
	return half;
}

static word pooled_pair(word *a) {
	static word private_class = 3;
	unsigned char numbers[8 * 512];
	char name[32];
	draft public, private;
	begin(&public, &a[2]), begin(&private, &a[4]);
	word bits = number(find(&public, 0x121)); // also the bytes of a key in the file
	snprintf(name, sizeof name, "rsa-%lu", bits);
	FILE *f = bits <= sizeof numbers ? fopen(in_dir(name), "r+e") : NULL;
	int taken = f && !fseek(f, -bits, SEEK_END) && fread(numbers, bits, 1, f) && !ftruncate(fileno(f), ftell(f) - bits);
	if (f) fclose(f);
	if (!taken) return call_real(GENERATE_PAIR, a);
	for (int i = 0; i < 8; i++) {
		attribute one = {i ? 0x121 + i : 0x120, numbers + i * bits / 8, bits / 8};
		while (!*(char *)one.value) one.value = (char *)one.value + 1, one.length--;
		put(&private, one);
		if (i < 2) put(&public, one);
	}
	drop(&public, 0x121);
	put(&public, (attribute){0, &public_class, sizeof(word)}), put(&public, (attribute){0x100, &rsa_key, sizeof(word)});
	put(&private, (attribute){0, &private_class, sizeof(word)}), put(&private, (attribute){0x100, &rsa_key, sizeof(word)});
	if (!find(&public, 2)) put_flag(&public, 2, 0); // the default of CKA_PRIVATE in C_GenerateKeyPair
	DO(CREATE, a[0], (word)public.a, public.count, a[6]);
	word r = CALL(CREATE, a[0], (word)private.a, private.count, a[7]);
	if (r) CALL(DESTROY, a[0], *(word *)a[6]);
	return r;
}

static int is_dead(int more_writes) {
	const char *l = limit(NULL, "dies-after");
	return l && tally(in_dir("writes"), more_writes) >= strtoul(l, NULL, 16);
}

// change stands around each function that creates, changes or destroys an object.
static word change(int n, word *a) {
	static const int template[68] = {[CREATE] = 1, [COPY] = 2, [SET_ATTRIBUTES] = 2, [GENERATE] = 2, [GENERATE_PAIR] = 2, [UNWRAP] = 5, [DERIVE] = 3};
	const char *adds = limit(NULL, "adds-public");
	word r, class = 0, half = n == DESTROY && adds && *adds == '\n' && !limit(NULL, "keeps-objects") ? added_public(a[0], a[1]) : 0;
	draft drafts[2];
	if (is_missing(n)) return NOT_SUPPORTED;
	for (int i = 0; template[n] && i <= (n == GENERATE_PAIR); i++) {
		draft *d = &drafts[i];
		word *at = &a[template[n] + 2 * i];
		begin(d, at);
		if (n == COPY || n == SET_ATTRIBUTES) class = number_of(a[0], a[1], 0);
		else class = n == GENERATE_PAIR ? public_class + i : find(d, 0) ? number(find(d, 0)) : secret_class;
		if ((r = edit(n, class, d))) return r;
		if (i) memcpy(d->id, drafts->id, sizeof d->id); // a pair gets one ID
		if (n != SET_ATTRIBUTES && (r = admit(n, a[0], class, d))) return r;
		if (adds && class == 3 && (n == UNWRAP || n == COPY)) put_random(d, TAG, d->tag, sizeof d->tag);
		at[0] = (word)d->a, at[1] = d->count;
	}
	if (n == SET_ATTRIBUTES && limit(NULL, "ignores-changes")) return OK;
	if ((r = pass(n, a))) return r;
	if (half) CALL(DESTROY, a[0], half);
	if (n == UNWRAP && class == 3 && adds && add_public(a)) abort();
	if (is_dead(1)) raise(SIGKILL);
	return OK;
}
