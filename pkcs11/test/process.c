// What a process can do to the module: process MODULE. TestProcess runs it, and controls the agent for it.
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <p11-kit/pkcs11.h>

#define CHECK(condition) ((condition) ? (void)0 : (fprintf(stderr, "line %d: %s\n", __LINE__, #condition), _exit(1)))
#define OK(call) CHECK(p->call == CKR_OK)
#define PIN (CK_BYTE *)"the PIN", 7

static CK_FUNCTION_LIST *p;
static CK_SESSION_HANDLE session;
static CK_OBJECT_HANDLE key;
static CK_MECHANISM ecdsa = {CKM_ECDSA, NULL, 0};
static CK_BYTE digest[32] = {1};

// Has the test do something to the agent, and waits until that is done.
static void agent(const char *command)
{
	char done;
	CHECK(dprintf(1, "%s\n", command) > 0 && read(0, &done, 1) == 1);
}

static double seconds(void)
{
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static int descriptors(void)
{
	DIR *d = opendir("/proc/self/fd");
	int n = 0;
	CHECK(d);
	while (readdir(d))
		n++;
	closedir(d);
	return n;
}

static CK_SESSION_HANDLE open_session(void)
{
	CK_SESSION_HANDLE s;
	OK(C_OpenSession(0, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &s));
	return s;
}

static CK_OBJECT_HANDLE generate(CK_MECHANISM_TYPE type, CK_BBOOL permanent, CK_OBJECT_HANDLE *public)
{
	CK_BYTE p256[] = {6, 8, 42, 134, 72, 206, 61, 3, 1, 7};
	CK_ATTRIBUTE t[] = {{CKA_TOKEN, &permanent, 1}, {CKA_EC_PARAMS, p256, sizeof p256}, {CKA_MODULUS_BITS, &(CK_ULONG){2048}, sizeof(CK_ULONG)}};
	CK_OBJECT_HANDLE private;
	OK(C_GenerateKeyPair(session, &(CK_MECHANISM){type, NULL, 0}, t, 3, t, 1, public, &private));
	return private;
}

static CK_RV sign(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE with)
{
	CK_BYTE signature[64];
	CK_RV rv = p->C_SignInit(s, &ecdsa, with);
	return rv ? rv : p->C_Sign(s, digest, sizeof digest, signature, &(CK_ULONG){sizeof signature});
}

static void in_child(void (*test)(void))
{
	int status;
	pid_t child = fork();
	if (child == 0) {
		alarm(60);
		test();
		_exit(0);
	}
	CHECK(child > 0 && waitpid(child, &status, 0) == child && status == 0);
}

static void no_token(void)
{
	CK_ULONG n;
	CK_SLOT_INFO info;
	double start = seconds();
	OK(C_GetSlotList(CK_TRUE, NULL, &n));
	OK(C_GetSlotInfo(0, &info));
	CHECK(n == 0 && !(info.flags & CKF_TOKEN_PRESENT));
	CHECK(p->C_OpenSession(0, CKF_SERIAL_SESSION, NULL, NULL, &session) == CKR_TOKEN_NOT_PRESENT);
	CHECK(seconds() - start < 3 * 20 * SECOND / 1000.0); // less than three waits for a restart
}

static void buffers(void)
{
	CK_BYTE small[63], right[256], plain[32];
	CK_ULONG n = 0;
	OK(C_SignInit(session, &ecdsa, key));
	OK(C_Sign(session, digest, sizeof digest, NULL, &n));
	CHECK(n-- == 64);
	CHECK(p->C_Sign(session, digest, sizeof digest, small, &n) == CKR_BUFFER_TOO_SMALL && n == 64);
	OK(C_Sign(session, digest, sizeof digest, right, &n));
	OK(C_SignInit(session, &ecdsa, key));
	CHECK(p->C_Sign(session, NULL, 1, right, &n) == CKR_ARGUMENTS_BAD);
	CHECK(p->C_Sign(session, digest, sizeof digest, right, &n) == CKR_OPERATION_NOT_INITIALIZED);

	// Plain text needs only its own length.
	CK_MECHANISM rsa = {CKM_RSA_PKCS, NULL, 0};
	CK_OBJECT_HANDLE public, private = generate(CKM_RSA_PKCS_KEY_PAIR_GEN, CK_TRUE, &public);
	OK(C_EncryptInit(session, &rsa, public));
	OK(C_Encrypt(session, digest, sizeof digest, right, &(CK_ULONG){sizeof right}));
	OK(C_DecryptInit(session, &rsa, private));
	n = 31;
	CHECK(p->C_Decrypt(session, right, sizeof right, plain, &n) == CKR_BUFFER_TOO_SMALL && n == 32);
	OK(C_Decrypt(session, right, sizeof right, plain, &n));
	CHECK(!memcmp(plain, digest, sizeof digest));

	CK_KEY_TYPE type;
	CK_ATTRIBUTE t[] = {{CKA_MODULUS, small, sizeof small}, {CKA_PRIME_1, right, sizeof right}, {CKA_MODULUS, NULL, 0}, {CKA_KEY_TYPE, &type, sizeof type}};
	CHECK(p->C_GetAttributeValue(session, private, t, 4) == CKR_ATTRIBUTE_SENSITIVE);
	CHECK(t[0].ulValueLen == CK_UNAVAILABLE_INFORMATION && t[1].ulValueLen == CK_UNAVAILABLE_INFORMATION && t[2].ulValueLen == 256 && type == CKK_RSA);
	t[0].ulValueLen = sizeof small;
	CHECK(p->C_GetAttributeValue(session, private, t, 1) == CKR_BUFFER_TOO_SMALL);
}

// A large call that has too little room can be repeated.
static void large_digest(void)
{
	enum { SIZE = 65 << 20 };
	CK_BYTE *image = calloc(SIZE, 1), whole[32], parts[32];
	CK_MECHANISM sha256 = {CKM_SHA256, NULL, 0};
	CK_ULONG n = 31;
	OK(C_DigestInit(session, &sha256));
	CHECK(image && p->C_Digest(session, image, SIZE, whole, &n) == CKR_BUFFER_TOO_SMALL && n == 32);
	OK(C_Digest(session, image, SIZE, whole, &n));
	OK(C_DigestInit(session, &sha256));
	OK(C_DigestUpdate(session, image, SIZE));
	OK(C_DigestFinal(session, parts, &n));
	CHECK(!memcmp(whole, parts, sizeof whole));
	free(image);
}

// A worker that cannot reach the socket does not wait for a restart.
static void enters_chroot(void)
{
	if (chroot("/usr") && (unshare(CLONE_NEWUSER) || chroot("/usr")))
		return; // it needs root or user namespaces
	double start = seconds();
	CHECK(sign(session, key) == CKR_DEVICE_ERROR && seconds() - start < 19 * SECOND / 1000.0);
}

static void inherits(void) { CHECK(sign(session, key) == CKR_OK); }

static void initializes(void)
{
	OK(C_Initialize(NULL));
	CHECK(p->C_Initialize(NULL) == CKR_CRYPTOKI_ALREADY_INITIALIZED);
	CK_SESSION_HANDLE own = open_session();
	OK(C_Login(own, CKU_USER, PIN));
	CHECK(sign(own, key) == CKR_OK && sign(session, key) == CKR_OK);
	OK(C_Finalize(NULL));
}

// A daemon closes all descriptors, and gets their numbers for its own.
static void closes_all(void)
{
	int own[16];
	char byte;
	inherits();
	closefrom(3);
	for (int i = 0; i < 16; i += 2)
		CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, &own[i]) == 0);
	inherits();
	OK(C_Finalize(NULL));
	for (int i = 0; i < 16; i++)
		CHECK(fcntl(own[i], F_GETFD) == 0 && read(own[i], &byte, 1) < 0);
}

static atomic_bool enough;

static void *keep_signing(void *)
{
	CK_SESSION_HANDLE own = open_session();
	do
		CHECK(sign(own, key) == CKR_OK);
	while (!enough);
	OK(C_CloseSession(own));
	return NULL;
}

static int without_sockets;

static void has_no_sockets(void) { CHECK(descriptors() == without_sockets); }

static void ignore(int) {}

static void forks_and_restarts(void)
{
	CK_OBJECT_HANDLE public, temporary = generate(CKM_EC_KEY_PAIR_GEN, CK_FALSE, &public);
	in_child(inherits);
	in_child(initializes);
	in_child(closes_all);
	in_child(enters_chroot);
	CHECK(sign(session, temporary) == CKR_OK); // the children have left it alone
	OK(C_DestroyObject(session, temporary));

	pthread_t threads[4];
	CHECK(sigaction(SIGUSR1, &(struct sigaction){.sa_handler = ignore}, NULL) == 0);
	for (int i = 0; i < 4; i++)
		CHECK(pthread_create(&threads[i], NULL, keep_signing, NULL) == 0);
	for (int i = 0; i < 20; i++) {
		// These children do not allocate: ASan's own locks are not safe across fork.
		in_child(has_no_sockets);
		pthread_kill(threads[i % 4], SIGUSR1);
		if (i % 5 == 0) {
			agent("stop");
			agent("start");
		}
	}
	enough = true;
	for (int i = 0; i < 4; i++)
		pthread_join(threads[i], NULL);
}

static void without_agent(void)
{
	CK_SESSION_HANDLE closing = open_session();
	agent("stop");
	double start = seconds();
	CHECK(sign(session, key) == CKR_DEVICE_ERROR);
	double first = seconds() - start;
	for (int i = 0; i < 5; i++)
		CHECK(sign(session, key) == CKR_DEVICE_ERROR);
	CHECK(first >= 19 * SECOND / 1000.0 && seconds() - start < 5 * first); // only the first call waits
	OK(C_CloseSession(closing));
	agent("start");
	inherits();

	agent("freeze");
	CHECK(sign(session, key) == CKR_DEVICE_ERROR);
	agent("thaw");
	inherits();
}

static void *signs_late(void *)
{
	CK_RV rv = sign(session, key);
	CHECK(rv == CKR_OK || rv == CKR_DEVICE_ERROR); // a slow machine thaws the agent too late
	return NULL;
}

// OpenSSL unloads its modules in exit, while other threads may still wait for a signature.
static void unloads(void *library)
{
	pthread_t thread;
	agent("freeze");
	CHECK(pthread_create(&thread, NULL, signs_late, NULL) == 0);
	agent("await a call");
	OK(C_Finalize(NULL));
	CHECK(dlclose(library) == 0);
	in_child(has_no_sockets);
	agent("thaw");
	pthread_join(thread, NULL);
	has_no_sockets();
}

int main(int, char **argv)
{
	without_sockets = descriptors();
	void *library = dlopen(argv[1], RTLD_NOW | BINDING);
	CHECK(library && ((CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList"))(&p) == CKR_OK);
	CHECK(p->C_CloseSession(1) == CKR_CRYPTOKI_NOT_INITIALIZED);
	OK(C_Initialize(NULL));
	no_token();
	agent("start");
	agent("refuse");
	no_token();
	agent("admit");

	session = open_session();
	OK(C_Login(session, CKU_USER, PIN));
	key = generate(CKM_EC_KEY_PAIR_GEN, CK_TRUE, &(CK_OBJECT_HANDLE){0});
	buffers();
	large_digest();
	forks_and_restarts();
	without_agent();
	unloads(library);
	return 0;
}
