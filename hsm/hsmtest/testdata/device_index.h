// An addition to the limit "network", for benchmarks:
//   indexed   searches are answered from memory, where SoftHSM takes 0.3 s for 15,000 objects. All processes must use this library.
//             It takes one search of SoftHSM to see that another has added or removed an object, and their new names are not seen.

enum { LOGOUT = 19, SEARCHED = 7, SEARCHES = 64, SLOTS = 8 };
static const word searched[SEARCHED] = {0, 1, 3, 0x102, 0x81, 0x82, 0x120}; // class, token, label, ID, issuer, serial number, modulus
typedef struct { word handle, slot, session, hash[SEARCHED]; } row;         // the session is 0 for token objects

static row *rows;
static word row_count, writes_seen, current[SLOTS], current_count; // current are the slots whose rows are complete
static struct { word session, *found, count, next; } searches[SEARCHES];
static pthread_mutex_t index_lock = PTHREAD_MUTEX_INITIALIZER;

static word unindexed(int n, word *a) { return ours.f[n](a[0], a[1], a[2], a[3], a[4], a[5], a[6], a[7]); }

static word hash_of(attribute a) { // FNV-1a; 0 for a missing attribute
	word h = 14695981039346656037ul;
	if (a.length == -1ul) return 0;
	for (word i = 0; i < a.length; i++) h = (h ^ ((unsigned char *)a.value)[i]) * 1099511628211ul;
	return h;
}

static row row_of(word session, word object) {
	unsigned char values[SEARCHED][1100] = {0};
	attribute a[SEARCHED];
	for (int i = 0; i < SEARCHED; i++) a[i] = (attribute){searched[i], values[i], sizeof values[i]};
	CALL(GET_ATTRIBUTES, session, object, (word)a, SEARCHED);
	row r = {object, slot_of(session), values[1][0] ? 0 : session, {0}};
	for (int i = 0; i < SEARCHED; i++) r.hash[i] = hash_of(a[i]);
	return r;
}

static void add_row(row r) {
	if (!(rows = realloc(rows, (row_count / 4096 + 1) * 4096 * sizeof r))) abort();
	rows[row_count++] = r;
}
static int by_handle(const void *a, const void *b) { return (*(word *)a > *(word *)b) - (*(word *)a < *(word *)b); }

static void complete(word session, word slot) {
	word writes = network->writes, count = row_count, object, got;
	if (writes != writes_seen || current_count == SLOTS) writes_seen = writes, current_count = 0;
	for (word i = 0; i < current_count; i++) if (current[i] == slot) return;
	current[current_count++] = slot;
	row *old = rows, *known;
	if (old) qsort(old, count, sizeof *old, by_handle);
	rows = NULL, row_count = 0;
	for (word i = 0; i < count; i++) if (old[i].slot != slot || old[i].session) add_row(old[i]);
	attribute stored = {1, &yes_no[0], 1}; // CKA_TOKEN
	CALL(FIND_INIT, session, (word)&stored, 1);
	while (!CALL(FIND, session, (word)&object, 1, (word)&got) && got)
		add_row(old && (known = bsearch(&object, old, count, sizeof *old, by_handle)) ? *known : row_of(session, object));
	CALL(FIND_FINAL, session);
	free(old);
}

// look_up answers a call of a search, and returns 0 if the index cannot.
static int look_up(int n, word *a) {
	int at = 0;
	while (at < SEARCHES && searches[at].session != (n == FIND_INIT ? 0 : a[0])) at++;
	if (at == SEARCHES) return 0;
	typeof(&searches[0]) s = &searches[at];
	if (n == FIND_FINAL) return free(s->found), memset(s, 0, sizeof *s), 1;
	if (n == FIND) {
		word *got = (word *)a[3];
		for (*got = 0; *got < a[2] && s->next < s->count;) ((word *)a[1])[(*got)++] = s->found[s->next++];
		return 1;
	}
	word wanted[SEARCHED] = {0}, slot = slot_of(a[0]);
	for (word i = 0, j; i < a[2]; i++) {
		for (j = 0; searched[j] != ((attribute *)a[1])[i].type;) if (++j == SEARCHED) return 0;
		wanted[j] = hash_of(((attribute *)a[1])[i]);
	}
	complete(a[0], slot);
	s->session = a[0], s->found = malloc((row_count + 1) * sizeof(word));
	for (word i = 0, j; i < row_count; i++) {
		for (j = 0; j < SEARCHED && (!wanted[j] || wanted[j] == rows[i].hash[j]);) j++;
		if (j == SEARCHED && rows[i].slot == slot) s->found[s->count++] = rows[i].handle;
	}
	return 1;
}

// follow brings the index up to date after a call has succeeded.
static void follow(int n, word *a) {
	static const int created[68][2] = {[CREATE] = {3}, [COPY] = {4}, [GENERATE] = {4}, [GENERATE_PAIR] = {6, 7}, [UNWRAP] = {7}, [DERIVE] = {5}};
	int stored = 0;
	if (n == LOGIN || n == LOGOUT || n == FINALIZE) current_count = 0;
	if (n == FINALIZE) row_count = 0;
	for (int i = 0; i < 2 && created[n][i]; i++) add_row(row_of(a[0], *(word *)a[created[n][i]])), stored |= !rows[row_count - 1].session;
	for (word i = row_count, done = 0; !done && (n == DESTROY || n == SET_ATTRIBUTES || n == CLOSE_SESSION) && i--;) {
		if (n == CLOSE_SESSION ? rows[i].session != a[0] : rows[i].handle != a[1]) continue;
		stored |= !rows[i].session, done = n != CLOSE_SESSION;
		rows[i] = n == SET_ATTRIBUTES ? row_of(a[0], a[1]) : rows[--row_count];
	}
	network->writes += stored;
	writes_seen += stored;
}

// write_once creates a token object as a copy of a session object. SoftHSM would otherwise write its file thirty times.
static word write_once(int n, word *given) {
	int at = n == CREATE ? 1 : 5; // of the template
	word a[8], original, r;
	draft d;
	begin(&d, &given[at]);
	if (!number(find(&d, 1))) return unindexed(n, given); // CKA_TOKEN
	attribute stored = *find(&d, 1);
	put_flag(&d, 1, 0);
	memcpy(a, given, sizeof a);
	a[at] = (word)d.a, a[at + 2] = (word)&original;
	if ((r = unindexed(n, a))) return r;
	r = CALL(COPY, a[0], original, (word)&stored, 1, given[at + 2]);
	CALL(DESTROY, a[0], original);
	return r;
}

static word indexed(int n, word *a) {
	if (n >= FIND_INIT && n <= FIND_FINAL) {
		pthread_mutex_lock(&index_lock);
		int answered = look_up(n, a);
		pthread_mutex_unlock(&index_lock);
		if (answered) return OK;
	}
	word r = n == CREATE || n == UNWRAP ? write_once(n, a) : unindexed(n, a);
	if (!r) follow(n, a); // a call that changes the index has its turn alone
	return r;
}
