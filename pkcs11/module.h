// The PKCS#11 module of Keyferry. It passes calls to the agent, and keeps the state that the agent returns. See DESIGN.md.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Only the functions of PKCS#11 are exported.
#pragma GCC visibility push(default)
#include <p11-kit/pkcs11.h>
#pragma GCC visibility pop

_Static_assert(sizeof(CK_ULONG) == sizeof(uint64_t), "handles are hashes, which need 64 bits");

// These are also in pkcs11/cryptoki/message.go.
enum { PROTOCOL = 1, MAX_MESSAGE = 64 << 20, MAX_ATTRIBUTES = 128 };
enum { RECORD_LOGIN = 1, RECORD_OPERATION, FIRST_HANDLE };

// Each slot has its own agent. See also cmd/keyferry-client/slots.go.
enum { SLOTS = 100 };

// message.c

// A buffer may hold secrets. After a failure, appending does nothing.
typedef struct {
	unsigned char *data;
	size_t len, cap;
	CK_RV failure;
} buffer;

// A message is its length, then fields.
typedef struct {
	uint64_t number;
	const unsigned char *data;
	size_t len;
} field;

typedef struct {
	const unsigned char *at;
	size_t left;
	bool bad;
} reader;

bool buffer_reserve(buffer *b, size_t more);
void buffer_append(buffer *b, const void *data, size_t len);
void buffer_free(buffer *b);
bool buffer_set(buffer *b, const void *data, size_t len);
void field_append(buffer *b, uint64_t number, const void *data, size_t len);
field field_next(reader *r);

// socket.c

// exchange returns CKR_TOKEN_NOT_PRESENT if no agent has ever answered. A change is sent only once.
CK_RV exchange(CK_SLOT_ID slot, const buffer *request, buffer *reply, bool change);
bool slot_exists(CK_SLOT_ID slot);
void sockets_close(bool forked);

// call.c

enum trait {
	SLOT = 1 << 0,         // the call names the slot instead of a session
	CHANGE = 1 << 1,       // it must not be repeated
	STEP = 1 << 2,         // its failure ends the session's operation
	ALL_OBJECTS = 1 << 3,  // the agent needs all session objects
	RELEASE = 1 << 4,      // it destroys session objects, but never those of the parent process
	NEW_LOGIN = 1 << 5,    // a login of the parent process does not count
	CREATES = 1 << 6,      // it creates a session object that no node has, and may be repeated
};

// After a failure, which is kept in rv, the functions of a call do nothing.
typedef struct {
	CK_RV rv;
	const char *function;
	unsigned traits;
	CK_SLOT_ID slot;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE fresh; // with CHANGE or CREATES, it may create this session object and the next
	size_t objects;         // in the request
	buffer request, reply;
	reader results;
} call;

call call_begin(const char *function, unsigned traits, CK_ULONG session_or_slot, CK_OBJECT_HANDLE object);
void call_require(call *c, bool condition, CK_RV otherwise);
void call_put(call *c, uint64_t number, const void *data, size_t len);
bool call_run(call *c); // reports whether there are results
void call_take(call *c, void *to, size_t len);
CK_RV call_end(call *c);

void lock(void);
void unlock(void);
CK_RV ready(void);

CK_RV state_open(void);
void state_close(void);
CK_RV session_add(CK_SLOT_ID slot, CK_FLAGS flags, CK_SESSION_HANDLE *handle);
CK_RV session_info(CK_SESSION_HANDLE handle, CK_SESSION_INFO *info);
CK_SESSION_HANDLE session_any(CK_SLOT_ID slot);
void session_remove(CK_SESSION_HANDLE handle);
void login_forget(CK_SLOT_ID slot);
CK_RV search_start(CK_SESSION_HANDLE handle, field found);
CK_RV search_next(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE *to, CK_ULONG most, CK_ULONG *count);
CK_RV search_end(CK_SESSION_HANDLE handle);

// After parts_collect, part_hold may keep the next parts for that function, and reports whether it has. parts_take hands them over,
// and returns their function, or NULL if there are none.
void parts_collect(CK_SESSION_HANDLE handle, const char *function);
bool part_hold(CK_SESSION_HANDLE handle, const char *function, const void *data, size_t len);
const char *parts_take(CK_SESSION_HANDLE handle, buffer *parts);
