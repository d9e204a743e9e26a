// The connections to the agent: one for each call in flight.
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "module.h"

#ifndef SECOND
#define SECOND 1000 // milliseconds; tests shorten it
#endif

// The agent gives up before the last two limits.
enum { RESTART_LIMIT = 20 * SECOND, CALL_LIMIT = 30 * SECOND, CHANGE_LIMIT = 330 * SECOND };

typedef struct connection {
	struct connection *next;
	int fd;
	dev_t device;
	ino_t inode;
	bool busy;
} connection;

static connection *connections; // under the lock

// Calls wait only for an agent that is EXPECTED, so a program does not wait again and again for one that was stopped.
static _Atomic enum { NEVER_SEEN, EXPECTED, GONE } agent;

static struct stat home; // the root directory at the last connection; under the lock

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
	}
	if (!forked)
		agent = NEVER_SEEN;
}

static void release(connection *c, bool usable)
{
	lock();
	c->busy = false;
	if (!usable)
		discard(c);
	unlock();
}

// After chroot, a missing socket does not mean that the agent restarts.
static bool root_has_changed(void)
{
	struct stat root;
	lock();
	bool changed = stat("/", &root) == 0 && (root.st_dev != home.st_dev || root.st_ino != home.st_ino);
	unlock();
	return changed;
}

static bool dial(int fd)
{
	// The path outlasts the variable, because nginx clears the environment of its workers.
	static struct sockaddr_un known = {AF_UNIX, "/run/keyferry-client/agent.sock"};
	const char *path = secure_getenv("KEYFERRY_CLIENT_SOCKET");
	if (path && strlen(path) >= sizeof known.sun_path)
		return false;
	lock();
	if (path && *path)
		strcpy(known.sun_path, path);
	struct sockaddr_un address = known;
	unlock();

	// Blocking calls return this often, so that their callers can look at the clock.
	struct timeval tick = {SECOND / 1000, SECOND % 1000 * 1000};
	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &tick, sizeof tick) || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &tick, sizeof tick))
		return false;
	while (connect(fd, (struct sockaddr *)&address, sizeof address))
		if (errno != EINTR)
			return false;
	lock();
	stat("/", &home);
	unlock();
	return true;
}

// A socket is created and listed under the lock, so that a child process knows all that it inherits.
static connection *acquire(bool *reused)
{
	lock();
	connection *c = connections;
	while (c && c->busy)
		c = c->next;
	struct stat s;
	if ((*reused = c)) {
		c->busy = true;
	} else if ((c = malloc(sizeof *c))) {
		int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
		if (fd >= 0 && fstat(fd, &s) == 0) {
			*c = (connection){connections, fd, s.st_dev, s.st_ino, true};
			connections = c;
		} else {
			if (fd >= 0)
				close(fd);
			free(c);
			c = NULL;
		}
	}
	unlock();
	if (c && !(*reused ? still_ours(c) : dial(c->fd))) {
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

CK_RV exchange(const buffer *request, buffer *reply, bool change)
{
	int64_t start = now();
	for (;;) {
		bool reused;
		connection *c = acquire(&reused);
		if (c) {
			int64_t deadline = now() + (change ? CHANGE_LIMIT : CALL_LIMIT);
			bool sent = send_all(c->fd, request, deadline);
			bool answered = sent && receive(c->fd, reply, deadline);
			release(c, answered);
			if (answered) {
				agent = EXPECTED;
				return CKR_OK;
			}
			if ((sent && change) || reply->failure)
				return CKR_DEVICE_ERROR;
			if (now() >= deadline)
				break;
		}
		if (reused) // it was left from before a restart, which says nothing about the agent now
			continue;
		if (agent != EXPECTED || now() - start >= RESTART_LIMIT || root_has_changed())
			break;
		nanosleep(&(struct timespec){.tv_nsec = 10 * 1000000}, NULL);
	}
	if (agent == NEVER_SEEN)
		return CKR_TOKEN_NOT_PRESENT;
	agent = GONE;
	return CKR_DEVICE_ERROR;
}
