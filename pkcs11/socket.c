// The connections to the agents: one for each call in flight.
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "module.h"

#ifndef SECOND
#define SECOND 1000 // milliseconds; tests shorten it
#endif

// The module for nodes has its own agents, so a node can also be an enrolled client. See onnodes.DefaultCodesDir.
#ifdef ON_NODE
#define DEFAULT_SOCKET "/run/keyferry/codes/clients.d/agent.sock"
#else
#define DEFAULT_SOCKET "/run/keyferry-client/agent.sock"
#endif

// The agent gives up before the last two limits.
enum { RESTART_LIMIT = 20 * SECOND, CALL_LIMIT = 30 * SECOND, CHANGE_LIMIT = 330 * SECOND };

typedef struct connection {
	struct connection *next;
	CK_SLOT_ID slot;
	int fd;
	dev_t device;
	ino_t inode;
	bool busy;
	bool closing; // C_Finalize has found it busy
} connection;

static connection *connections; // under the lock

static struct {
	// Calls wait only for an agent that is EXPECTED, so a program does not wait again and again for one that was stopped.
	_Atomic enum { NEVER_SEEN, EXPECTED, GONE } state;
	struct stat root; // the root directory at the last connection; under the lock
} agents[SLOTS];

static int64_t now(void)
{
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

// Daemons close all descriptors, and the number may then be that of one of their files.
static bool still_ours(const connection *c)
{
	struct stat s;
	return fstat(c->fd, &s) == 0 && s.st_dev == c->device && s.st_ino == c->inode;
}

// The caller has the lock.
static void discard(connection *c)
{
	connection **at = &connections;
	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	if (still_ours(c))
		close(c->fd);
	free(c);
}

// The caller has the lock. After a fork, the threads that used the busy connections do not exist.
void sockets_close(bool forked)
{
	for (connection *c = connections, *next; c; c = next) {
		next = c->next;
		if (forked || !c->busy)
			discard(c);
		else
			c->closing = true;
	}
	for (size_t slot = 0; slot < SLOTS && !forked; slot++)
		agents[slot].state = NEVER_SEEN;
}

static void release(connection *c, bool usable)
{
	lock();
	c->busy = false;
	if (!usable || c->closing)
		discard(c);
	unlock();
}

// After chroot, a missing socket does not mean that the agent restarts.
static bool root_has_changed(CK_SLOT_ID slot)
{
	struct stat root, *before = &agents[slot].root;
	lock();
	bool changed = stat("/", &root) == 0 && (root.st_dev != before->st_dev || root.st_ino != before->st_ino);
	unlock();
	return changed;
}

// The socket of a further slot has the path of slot 0, a dot and its number.
static bool address_of(CK_SLOT_ID slot, struct sockaddr_un *address)
{
	// The path outlasts the variable, because nginx clears the environment of its workers.
	static char known[sizeof address->sun_path] = DEFAULT_SOCKET;
	const char *path = secure_getenv("KEYFERRY_CLIENT_SOCKET");
	if (path && strlen(path) >= sizeof known)
		return false;
	lock();
	if (path && *path)
		strcpy(known, path);
	*address = (struct sockaddr_un){.sun_family = AF_UNIX};
	int len = snprintf(address->sun_path, sizeof known, slot ? "%s.%lu" : "%s", known, slot);
	unlock();
	return len < (int)sizeof known;
}

bool slot_exists(CK_SLOT_ID slot)
{
	struct sockaddr_un address;
	struct stat s;
	return slot < SLOTS && (!slot || agents[slot].state != NEVER_SEEN || (address_of(slot, &address) && stat(address.sun_path, &s) == 0));
}

static bool dial(CK_SLOT_ID slot, int fd)
{
	struct sockaddr_un address;
	if (!address_of(slot, &address))
		return false;

	// Blocking calls return this often, so that their callers can look at the clock.
	struct timeval tick = {SECOND / 1000, SECOND % 1000 * 1000};
	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &tick, sizeof tick) || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &tick, sizeof tick))
		return false;
	while (connect(fd, (struct sockaddr *)&address, sizeof address))
		if (errno != EINTR)
			return false;
	lock();
	stat("/", &agents[slot].root);
	unlock();
	return true;
}

// A socket is created and listed under the lock, so that a child process knows all that it inherits.
static connection *acquire(CK_SLOT_ID slot, bool *reused)
{
	lock();
	connection *c = connections;
	while (c && (c->busy || c->slot != slot))
		c = c->next;
	struct stat s;
	if ((*reused = c)) {
		c->busy = true;
	} else if ((c = malloc(sizeof *c))) {
		int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
		if (fd >= 0 && fstat(fd, &s) == 0) {
			*c = (connection){connections, slot, fd, s.st_dev, s.st_ino, true, false};
			connections = c;
		} else {
			if (fd >= 0)
				close(fd);
			free(c);
			c = NULL;
		}
	}
	unlock();
	if (c && !(*reused ? still_ours(c) : dial(slot, c->fd))) {
		release(c, false);
		return NULL;
	}
	return c;
}

static bool again(ssize_t result, int64_t deadline)
{
	return result < 0 && (errno == EINTR || errno == EAGAIN) && now() < deadline;
}

static bool send_all(int fd, const buffer *b, int64_t deadline)
{
	for (size_t sent = 0; sent < b->len;) {
		ssize_t n = send(fd, b->data + sent, b->len - sent, MSG_NOSIGNAL);
		if (n > 0)
			sent += (size_t)n;
		else if (!again(n, deadline))
			return false;
	}
	return true;
}

// Most replies fit the first guess of their length, and take one system call.
static bool receive(int fd, buffer *b, int64_t deadline)
{
	uint64_t total = 1024;
	buffer_free(b);
	while (b->len < total) {
		if (!buffer_reserve(b, total - b->len))
			return false;
		ssize_t n = recv(fd, b->data + b->len, total - b->len, 0);
		if (n > 0)
			b->len += (size_t)n;
		else if (!again(n, deadline))
			return false;
		if (b->len >= sizeof total)
			memcpy(&total, b->data, sizeof total);
	}
	return b->len == total;
}

CK_RV exchange(CK_SLOT_ID slot, const buffer *request, buffer *reply, bool change)
{
	int64_t start = now();
	for (;;) {
		bool reused;
		connection *c = acquire(slot, &reused);
		if (c) {
			int64_t deadline = now() + (change ? CHANGE_LIMIT : CALL_LIMIT);
			bool sent = send_all(c->fd, request, deadline);
			bool answered = sent && receive(c->fd, reply, deadline);
			release(c, answered);
			if (answered) {
				agents[slot].state = EXPECTED;
				return CKR_OK;
			}
			if ((sent && change) || reply->failure)
				return CKR_DEVICE_ERROR;
			if (now() >= deadline)
				break;
		}
		if (reused) // it was left from before a restart, which says nothing about the agent now
			continue;
		if (agents[slot].state != EXPECTED || now() - start >= RESTART_LIMIT || root_has_changed(slot))
			break;
		nanosleep(&(struct timespec){.tv_nsec = 10 * 1000000}, NULL);
	}
	if (agents[slot].state == NEVER_SEEN)
		return CKR_TOKEN_NOT_PRESENT;
	agents[slot].state = GONE;
	return CKR_DEVICE_ERROR;
}
