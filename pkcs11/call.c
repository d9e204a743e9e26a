// The state of the application, and the calls that carry it to the agent and back.
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "module.h"

// An entry is a session or a session object. Only the agent understands its record.
typedef struct {
	CK_ULONG handle;
	CK_SLOT_ID slot;
	CK_SESSION_HANDLE owner; // of an object; 0 for a session
	buffer record;           // the object, or the session's operation
	bool inherited;          // from the parent process

	const char *collecting; // the function whose parts may wait in pending: see part_hold
	buffer pending;

	CK_FLAGS flags;
	bool searching;
	buffer found;
	size_t returned; // bytes of found
} entry;

// The lock guards all of this, and is never held while the module waits for the agent.
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static bool initialized, forked;
static struct {
	buffer record;
	bool inherited;
} logins[SLOTS];
static entry *entries;
static size_t entry_count, entry_room;
static CK_ULONG next_handle = FIRST_HANDLE;

// Replies that the agent has marked as valid for the same request again. They save C_SignInit and length queries the round trip.
enum { MEMOS = 32 };
static struct {
	CK_SLOT_ID slot;
	buffer request, reply;
} memos[MEMOS];
static size_t next_memo;

// The program's name is copied at once, because servers overwrite their arguments.
static char program[32];
__attribute__((constructor)) static void note_program(void)
{
	const char *name = program_invocation_short_name;
	for (size_t i = 0; name && name[i] && i < sizeof program - 1; i++)
		program[i] = name[i];
}

void lock(void) { pthread_mutex_lock(&mutex); }
void unlock(void) { pthread_mutex_unlock(&mutex); }

static void memos_clear(void)
{
	for (size_t i = 0; i < MEMOS; i++) {
		buffer_free(&memos[i].request);
		buffer_free(&memos[i].reply);
	}
}

static entry *find(CK_ULONG handle, bool session)
{
	for (size_t i = 0; i < entry_count; i++)
		if (entries[i].handle == handle && session == !entries[i].owner)
			return &entries[i];
	return NULL;
}

// Adding and dropping move other entries.
static entry *add(CK_ULONG handle, CK_SLOT_ID slot, CK_SESSION_HANDLE owner)
{
	if (entry_count == entry_room) {
		entry *grown = realloc(entries, (2 * entry_room + 8) * sizeof *entries); // not reallocarray: see DESIGN.md
		if (!grown)
			return NULL;
		entries = grown;
		entry_room = 2 * entry_room + 8;
	}
	entries[entry_count] = (entry){.handle = handle, .slot = slot, .owner = owner};
	return &entries[entry_count++];
}

static void stop_collecting(entry *e)
{
	e->collecting = NULL;
	buffer_free(&e->pending);
}

static void drop(entry *e)
{
	stop_collecting(e);
	buffer_free(&e->record);
	buffer_free(&e->found);
	*e = entries[--entry_count];
}

// Takes the lock, also if it fails.
static CK_RV lock_session(CK_SESSION_HANDLE handle, entry **session)
{
	lock();
	*session = find(handle, true);
	return !initialized ? CKR_CRYPTOKI_NOT_INITIALIZED : *session ? CKR_OK : CKR_SESSION_HANDLE_INVALID;
}

CK_RV ready(void)
{
	lock();
	CK_RV rv = initialized ? CKR_OK : CKR_CRYPTOKI_NOT_INITIALIZED;
	unlock();
	return rv;
}

// A child process may initialize again, as PKCS#11 demands, or not, as many programs do. It keeps its sessions in both cases.
CK_RV state_open(void)
{
	lock();
	CK_RV rv = initialized && !forked ? CKR_CRYPTOKI_ALREADY_INITIALIZED : CKR_OK;
	initialized = true;
	forked = false;
	unlock();
	return rv;
}

void state_close(void)
{
	lock();
	while (entry_count)
		drop(entries);
	free(entries);
	entries = NULL;
	entry_room = 0;
	for (size_t slot = 0; slot < SLOTS; slot++)
		buffer_free(&logins[slot].record);
	memos_clear();
	sockets_close(false);
	initialized = false;
	unlock();
}

static void in_child(void)
{
	sockets_close(true);
	forked = true;
	for (size_t slot = 0; slot < SLOTS; slot++)
		logins[slot].inherited = true;
	for (size_t i = 0; i < entry_count; i++)
		entries[i].inherited = true;
	unlock();
}

// These handlers are never removed, because the module is never unloaded.
__attribute__((constructor)) static void watch_forks(void) { pthread_atfork(lock, unlock, in_child); }

CK_RV session_add(CK_SLOT_ID slot, CK_FLAGS flags, CK_SESSION_HANDLE *handle)
{
	lock();
	entry *s = add(next_handle++, slot, 0);
	if (s) {
		s->flags = flags;
		*handle = s->handle;
	}
	unlock();
	return s ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV session_info(CK_SESSION_HANDLE handle, CK_SESSION_INFO *info)
{
	entry *s;
	CK_RV rv = lock_session(handle, &s);
	if (!rv && !info)
		rv = CKR_ARGUMENTS_BAD;
	if (!rv) {
		bool logged_in = logins[s->slot].record.len;
		*info = (CK_SESSION_INFO){.slotID = s->slot, .flags = s->flags};
		if (s->flags & CKF_RW_SESSION)
			info->state = logged_in ? CKS_RW_USER_FUNCTIONS : CKS_RW_PUBLIC_SESSION;
		else
			info->state = logged_in ? CKS_RO_USER_FUNCTIONS : CKS_RO_PUBLIC_SESSION;
	}
	unlock();
	return rv;
}

static CK_SESSION_HANDLE first_session(CK_SLOT_ID slot)
{
	for (size_t i = 0; i < entry_count; i++)
		if (entries[i].slot == slot && !entries[i].owner)
			return entries[i].handle;
	return CK_INVALID_HANDLE;
}

CK_SESSION_HANDLE session_any(CK_SLOT_ID slot)
{
	lock();
	CK_SESSION_HANDLE handle = first_session(slot);
	unlock();
	return handle;
}

static void log_out(CK_SLOT_ID slot)
{
	buffer_free(&logins[slot].record);
	memos_clear(); // their requests have the login
}

void login_forget(CK_SLOT_ID slot)
{
	lock();
	log_out(slot);
	unlock();
}

void session_remove(CK_SESSION_HANDLE handle)
{
	entry *s;
	if (!lock_session(handle, &s)) {
		CK_SLOT_ID slot = s->slot;
		for (size_t i = entry_count; i--;)
			if (entries[i].handle == handle || entries[i].owner == handle)
				drop(&entries[i]);
		if (!first_session(slot))
			log_out(slot);
	}
	unlock();
}

CK_RV search_start(CK_SESSION_HANDLE handle, field found)
{
	entry *s;
	CK_RV rv = lock_session(handle, &s);
	if (!rv && s->searching)
		rv = CKR_OPERATION_ACTIVE;
	if (!rv && !buffer_set(&s->found, found.data, found.len))
		rv = CKR_HOST_MEMORY;
	if (!rv) {
		s->searching = true;
		s->returned = 0;
	}
	unlock();
	return rv;
}

CK_RV search_next(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE *to, CK_ULONG most, CK_ULONG *count)
{
	entry *s;
	CK_RV rv = lock_session(handle, &s);
	if (!rv)
		rv = !to || !count ? CKR_ARGUMENTS_BAD : s->searching ? CKR_OK : CKR_OPERATION_NOT_INITIALIZED;
	if (!rv)
		for (*count = 0; *count < most && s->found.len - s->returned >= sizeof *to; s->returned += sizeof *to)
			memcpy(&to[(*count)++], s->found.data + s->returned, sizeof *to);
	unlock();
	return rv;
}

CK_RV search_end(CK_SESSION_HANDLE handle)
{
	entry *s;
	CK_RV rv = lock_session(handle, &s);
	if (!rv) {
		rv = s->searching ? CKR_OK : CKR_OPERATION_NOT_INITIALIZED;
		s->searching = false;
		buffer_free(&s->found);
	}
	unlock();
	return rv;
}

// Mechanisms that sign whole messages have all input so far in their record, which each call carries to the agent and back. So parts
// wait until they are as large as the record. Otherwise the time for a message in small parts would grow with the square of its size.
enum { LARGE_RECORD = 128 << 10 };

void parts_collect(CK_SESSION_HANDLE handle, const char *function)
{
	entry *s;
	if (!lock_session(handle, &s) && s->record.len > LARGE_RECORD)
		s->collecting = function;
	unlock();
}

bool part_hold(CK_SESSION_HANDLE handle, const char *function, const void *data, size_t len)
{
	entry *s;
	bool held = !lock_session(handle, &s) && data && s->collecting == function &&
		    len < s->record.len - s->pending.len && buffer_reserve(&s->pending, len);
	if (held)
		buffer_append(&s->pending, data, len);
	unlock();
	return held;
}

const char *parts_take(CK_SESSION_HANDLE handle, buffer *parts)
{
	entry *s;
	const char *function = NULL;
	if (!lock_session(handle, &s) && s->pending.len) {
		function = s->collecting;
		*parts = s->pending;
		s->pending = (buffer){0};
	}
	unlock();
	return function;
}

static bool needed(const call *c, const entry *e, CK_OBJECT_HANDLE named)
{
	if (!e->owner || e->slot != c->slot || (c->traits & RELEASE && e->inherited))
		return false;
	return c->traits & ALL_OBJECTS || (c->traits & RELEASE ? e->owner == c->session : e->handle == named);
}

// The request does not have the session's handle, so that all sessions share the memos.
call call_begin(const char *function, unsigned traits, CK_ULONG session_or_slot, CK_OBJECT_HANDLE object)
{
	call c = {.function = function, .traits = traits, .session = traits & SLOT ? CK_INVALID_HANDLE : session_or_slot};
	bool has_slot = traits & SLOT && slot_exists(session_or_slot);
	entry *s;
	c.rv = lock_session(c.session, &s);
	c.slot = s ? s->slot : has_slot ? session_or_slot : 0;
	if (traits & SLOT && initialized)
		c.rv = has_slot ? CKR_OK : CKR_SLOT_ID_INVALID;
	buffer_append(&c.request, &(uint64_t){0}, sizeof(uint64_t)); // the length
	call_put(&c, PROTOCOL, function, strlen(function));
	call_put(&c, s ? s->flags : 0, program, strlen(program));
	if (s) {
		if (!(traits & NEW_LOGIN && logins[c.slot].inherited))
			call_put(&c, RECORD_LOGIN, logins[c.slot].record.data, logins[c.slot].record.len);
		call_put(&c, RECORD_OPERATION, s->record.data, s->record.len);
		for (entry *e = entries; e < entries + entry_count; e++)
			if (needed(&c, e, object)) {
				call_put(&c, e->handle, e->record.data, e->record.len);
				c.objects++;
			}
	}
	call_put(&c, 0, NULL, 0); // ends the records
	if (traits & (CHANGE | CREATES)) {
		c.fresh = next_handle;
		next_handle += 2;
	}
	unlock();
	return c;
}

void call_require(call *c, bool condition, CK_RV otherwise)
{
	if (!c->rv && !condition)
		c->rv = otherwise;
}

void call_put(call *c, uint64_t number, const void *data, size_t len)
{
	call_require(c, data || !len, CKR_ARGUMENTS_BAD);
	if (!c->rv) {
		field_append(&c->request, number, data, len);
		c->rv = c->request.failure;
	}
}

// An empty record removes its object. Another thread may have closed the session or destroyed the object meanwhile.
static bool store(const call *c, field record)
{
	entry *s = find(c->session, true);
	if (!s)
		return true;
	if (record.number == RECORD_OPERATION) {
		stop_collecting(s);
		return buffer_set(&s->record, record.data, record.len);
	}
	if (record.number == RECORD_LOGIN) {
		log_out(c->slot);
		logins[c->slot].inherited = false;
		return buffer_set(&logins[c->slot].record, record.data, record.len);
	}
	entry *o = find(record.number, false);
	if (o && o->slot != c->slot)
		return true;
	if (!o && c->fresh && record.number - c->fresh < 2 && !(o = add(record.number, c->slot, c->session)))
		return false;
	bool stored = !o || buffer_set(&o->record, record.data, record.len);
	if (o && !o->record.len)
		drop(o);
	return stored;
}

static bool recall(call *c)
{
	bool hit = false;
	lock();
	for (size_t i = 0; i < MEMOS && !hit; i++)
		hit = memos[i].slot == c->slot && memos[i].request.len == c->request.len &&
		      !memcmp(memos[i].request.data, c->request.data, c->request.len) &&
		      buffer_set(&c->reply, memos[i].reply.data, memos[i].reply.len);
	unlock();
	return hit;
}

static void remember(const call *c)
{
	size_t i = next_memo++ % MEMOS;
	memos[i].slot = c->slot;
	if (!buffer_set(&memos[i].reply, c->reply.data, c->reply.len) || !buffer_set(&memos[i].request, c->request.data, c->request.len))
		buffer_free(&memos[i].request);
}

bool call_run(call *c)
{
	if (c->rv)
		return false;
	memcpy(c->request.data, &(uint64_t){c->request.len}, sizeof(uint64_t));
	bool recalled = recall(c);
	if (!recalled)
		c->rv = exchange(c->slot, &c->request, &c->reply, c->traits & CHANGE);

	lock();
	if (c->traits & CHANGE)
		memos_clear();
	if (!c->rv) {
		reader r = {c->reply.data + sizeof(uint64_t), c->reply.len - sizeof(uint64_t), false};
		CK_RV rv = field_next(&r).number;
		bool reusable = field_next(&r).number;
		for (field record; (record = field_next(&r)).number;)
			call_require(c, store(c, record), CKR_HOST_MEMORY);
		call_require(c, !r.bad, CKR_DEVICE_ERROR);
		if (!c->rv) {
			if (reusable && !recalled && find(c->session, true))
				remember(c);
			c->rv = rv;
			c->results = r;
		}
	}
	unlock();
	return !c->rv || c->results.left;
}

void call_take(call *c, void *to, size_t len)
{
	field f = field_next(&c->results);
	call_require(c, f.len == len, CKR_DEVICE_ERROR);
	if (!c->rv && len)
		memcpy(to, f.data, len);
}

// The agent has not seen such a call, and would not know why the program fails.
static void report_too_large(const call *failed)
{
	call c = call_begin("TooLarge", SLOT, failed->slot, 0);
	call_put(&c, 0, failed->function, strlen(failed->function));
	call_run(&c);
	call_end(&c);
}

CK_RV call_end(call *c)
{
	if (c->request.failure == CKR_DATA_LEN_RANGE)
		report_too_large(c);
	if (c->results.bad)
		c->rv = CKR_DEVICE_ERROR;
	if (c->traits & STEP && c->rv && c->rv != CKR_BUFFER_TOO_SMALL && c->rv != CKR_OPERATION_NOT_INITIALIZED) {
		entry *s;
		if (!lock_session(c->session, &s)) {
			stop_collecting(s);
			buffer_free(&s->record);
		}
		unlock();
	}
	buffer_free(&c->request);
	buffer_free(&c->reply);
	return c->rv;
}
