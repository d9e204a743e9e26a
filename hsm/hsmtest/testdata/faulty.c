// A PKCS#11 module that stands before another one, passes every call on, and misbehaves where a file says so. Tests load
// it as they would load a vendor's library.
//
// FAULTY_MODULE is the library behind it, FAULTY_DIR a directory with three files:
//   rules   what to do, read at each call. One line for each fault: FUNCTION SLOT EVERY ACTION VALUE [once]
//           FUNCTION may be *, SLOT 0 for all; with EVERY 2 it happens at each second call. With "once" the file goes first.
//   logins  a line with the slot for each C_Login with a user's code, written before the call
//   disguise what all tokens say of themselves, in one line: FLAGS LABEL SERIAL SHOWN. FLAGS are never set, SHOWN always,
//           LABEL 0 is no label, SERIAL is the serial number of each, "-" for none and "+" for its own.
//           A second line may have the lengths of the shortest and the longest code.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef unsigned long word; // CK_ULONG, and every pointer: Linux LP64
typedef word call(word, word, word, word, word, word, word, word);
typedef struct { unsigned char major, minor; call *f[68]; } list; // CK_FUNCTION_LIST of PKCS#11 2.40

static const char *const names[68] = {
	"C_Initialize", "C_Finalize", "C_GetInfo", "C_GetFunctionList", "C_GetSlotList", "C_GetSlotInfo", "C_GetTokenInfo", "C_GetMechanismList",
	"C_GetMechanismInfo", "C_InitToken", "C_InitPIN", "C_SetPIN", "C_OpenSession", "C_CloseSession", "C_CloseAllSessions", "C_GetSessionInfo",
	"C_GetOperationState", "C_SetOperationState", "C_Login", "C_Logout", "C_CreateObject", "C_CopyObject", "C_DestroyObject", "C_GetObjectSize",
	"C_GetAttributeValue", "C_SetAttributeValue", "C_FindObjectsInit", "C_FindObjects", "C_FindObjectsFinal", "C_EncryptInit", "C_Encrypt",
	"C_EncryptUpdate", "C_EncryptFinal", "C_DecryptInit", "C_Decrypt", "C_DecryptUpdate", "C_DecryptFinal", "C_DigestInit", "C_Digest",
	"C_DigestUpdate", "C_DigestKey", "C_DigestFinal", "C_SignInit", "C_Sign", "C_SignUpdate", "C_SignFinal", "C_SignRecoverInit", "C_SignRecover",
	"C_VerifyInit", "C_Verify", "C_VerifyUpdate", "C_VerifyFinal", "C_VerifyRecoverInit", "C_VerifyRecover", "C_DigestEncryptUpdate",
	"C_DecryptDigestUpdate", "C_SignEncryptUpdate", "C_DecryptVerifyUpdate", "C_GenerateKey", "C_GenerateKeyPair", "C_WrapKey", "C_UnwrapKey",
	"C_DeriveKey", "C_SeedRandom", "C_GenerateRandom", "C_GetFunctionStatus", "C_CancelFunction", "C_WaitForSlotEvent"};

enum { GET_SLOT_LIST = 4, GET_SLOT_INFO = 5, TOKEN_INFO = 6, INIT_TOKEN = 9, INIT_PIN = 10, OPEN_SESSION = 12, CLOSE_ALL = 14, SESSION_INFO = 15, LOGIN = 18,
	GET_ATTRIBUTES = 24, FIND_OBJECTS = 27, SIGN_INIT = 42, SIGN = 43, WRAP_KEY = 60, SEED_RANDOM = 63, GENERATE_RANDOM = 64 };

static list *real, ours;
static atomic_ulong calls[68];

static void path(char *to, const char *name) { snprintf(to, 4096, "%s/%s", getenv("FAULTY_DIR"), name); }

// slot is the one that a call is about; 0 where it is about none.
static word slot(int n, word a) {
	struct { word slot, state, flags, error; } info = {0};
	if (n >= GET_SLOT_INFO && n <= INIT_TOKEN || n == OPEN_SESSION || n == CLOSE_ALL) return a;
	if (n < INIT_PIN || n > GENERATE_RANDOM) return 0;
	return real->f[SESSION_INFO](a, (word)&info, 0, 0, 0, 0, 0, 0) == 0 ? info.slot : 0;
}

// garbage puts a length where the call has put the right one.
static void garbage(int n, word c, word d, word e, word f, word length) {
	struct { word type; void *value; word length; } *attributes = (void *)c;
	switch (n) {
	case GET_SLOT_LIST: *(word *)c = length; break;
	case GET_ATTRIBUTES: for (word i = 0; i < d; i++) attributes[i].length = length; break;
	case FIND_OBJECTS: *(word *)d = length; break;
	case SIGN: *(word *)e = length; break;
	case WRAP_KEY: *(word *)f = length; break;
	default: abort(); // a test that asks for what this does not know
	}
}

// A rule is what the file says of a call.
typedef struct { char action[16]; word value; } rule;

// find reads the rules anew, since other processes change them. The first one that is for the call counts.
static rule find(int n, word a) {
	char file[4096], line[200], function[40], once[8];
	word at, every, count = 0;
	rule r = {"", 0};
	path(file, "rules");
	FILE *f = fopen(file, "re");
	if (!f) return r;
	while (!r.action[0] && fgets(line, sizeof line, f)) {
		once[0] = 0;
		if (sscanf(line, "%39s %lu %lu %15s %lu %7s", function, &at, &every, r.action, &r.value, once) < 5) abort();
		int is = (!strcmp(function, "*") || !strcmp(function, names[n])) && (!at || at == slot(n, a));
		if (is && !count) count = 1 + atomic_fetch_add(&calls[n], 1);
		if (!is || count % every || once[0] && unlink(file)) r.action[0] = 0; // unlink fails: another thread was first
	}
	fclose(f);
	return r;
}

// disguise has a token say of itself what the file wants.
static void disguise(struct { char label[32], manufacturer[32], model[16], serial[16]; word flags, sessions[4], longest, shortest; } *info) {
	char file[4096], serial[17];
	word hidden, labelled, shown, shortest, longest;
	path(file, "disguise");
	FILE *f = fopen(file, "re");
	if (!f) return;
	if (fscanf(f, "%lu %lu %16s %lu", &hidden, &labelled, serial, &shown) != 4) abort();
	if (fscanf(f, "%lu %lu", &shortest, &longest) == 2) {
		info->shortest = shortest;
		info->longest = longest;
	}
	fclose(f);
	info->flags = info->flags & ~hidden | shown;
	if (!labelled) memset(info->label, ' ', sizeof info->label);
	if (!strcmp(serial, "+")) return;
	memset(info->serial, ' ', sizeof info->serial);
	if (strcmp(serial, "-")) memcpy(info->serial, serial, strlen(serial));
}

static int ascending(const void *a, const void *b) {
	word x = *(const word *)a, y = *(const word *)b;
	return (x > y) - (x < y);
}

// shorten leaves handles out of the result of C_FindObjects. Tests have so few objects that one call returns all.
static void shorten(rule r, word *handles, word *count) {
	int newest = !strcmp(r.action, "newest"), oldest = !strcmp(r.action, "oldest"), omit = !strcmp(r.action, "omit");
	if (!newest && !oldest && !omit) return;
	qsort(handles, *count, sizeof *handles, ascending);
	word kept = 0;
	for (word i = 0; i < *count; i++)
		if ((newest && *count - i <= r.value) || (oldest && i < r.value) || (omit && handles[i] != r.value)) handles[kept++] = handles[i];
	*count = kept;
}

enum { AES_CMAC = 0x108A, AES_CMAC_GENERAL = 0x108B, SESSIONS = 4096 };
static atomic_int halved[SESSIONS]; // by session: its next MAC has 8 bytes

// begin_half is C_SignInit of a module whose CKM_AES_CMAC gives half a block. With general, CKM_AES_CMAC_GENERAL gives all of it.
static word begin_half(word session, const word *mechanism, word key, int general) {
	word whole[3] = {AES_CMAC, 0, 0};
	halved[session % SESSIONS] = mechanism[0] == AES_CMAC;
	if (general && mechanism[0] == AES_CMAC_GENERAL) mechanism = whole;
	return real->f[SIGN_INIT](session, (word)mechanism, key, 0, 0, 0, 0, 0);
}

static void note_login(word slot) {
	char file[4096];
	path(file, "logins");
	int f = open(file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (f < 0 || dprintf(f, "%lu\n", slot) < 0) abort();
	close(f);
}

// Every call takes eight words: those that it does not have are ignored, which the calling conventions of Linux allow.
static word pass(int n, word a, word b, word c, word d, word e, word f, word g, word h) {
	rule r = find(n, a);
	if (n == LOGIN && b == 1) note_login(slot(n, a));
	if (!strcmp(r.action, "lose")) real->f[CLOSE_ALL](slot(n, a), 0, 0, 0, 0, 0, 0, 0);
	if (!strcmp(r.action, "return") || !strcmp(r.action, "lose")) return r.value;
	if (!strcmp(r.action, "crash")) *(volatile int *)0 = 0;
	if (!strcmp(r.action, "hang")) for (;;) pause();
	if (!strcmp(r.action, "slow")) usleep(r.value * 1000);
	if (!strcmp(r.action, "half-cmac")) return begin_half(a, (word *)b, c, r.value);
	word answer = real->f[n](a, b, c, d, e, f, g, h);
	if (n == SIGN && answer == 0 && d && halved[a % SESSIONS]) *(word *)e = 8;
	if (!strcmp(r.action, "garbage")) garbage(n, c, d, e, f, r.value);
	if (n == FIND_OBJECTS && answer == 0) shorten(r, (word *)b, (word *)d);
	if (n == TOKEN_INFO && answer == 0) disguise((void *)b);
	return answer;
}

#define ONE(n) static word f##n(word a, word b, word c, word d, word e, word f, word g, word h) { return pass(n, a, b, c, d, e, f, g, h); }
#define ALL(X) X(0) X(1) X(2) X(4) X(5) X(6) X(7) X(8) X(9) X(10) X(11) X(12) X(13) X(14) X(15) X(16) X(17) X(18) X(19) X(20) X(21) X(22) X(23) \
	X(24) X(25) X(26) X(27) X(28) X(29) X(30) X(31) X(32) X(33) X(34) X(35) X(36) X(37) X(38) X(39) X(40) X(41) X(42) X(43) X(44) X(45) X(46) \
	X(47) X(48) X(49) X(50) X(51) X(52) X(53) X(54) X(55) X(56) X(57) X(58) X(59) X(60) X(61) X(62) X(63) X(64) X(65) X(66) X(67)
ALL(ONE)

word C_GetFunctionList(list **to) {
	if (!real) {
		void *library = dlopen(getenv("FAULTY_MODULE"), RTLD_NOW);
		word (*get)(list **) = library ? (word (*)(list **))dlsym(library, "C_GetFunctionList") : NULL;
		if (!get || get(&real)) return 5; // CKR_GENERAL_ERROR
		ours = *real;
		ours.f[3] = (call *)C_GetFunctionList;
#define PUT(n) ours.f[n] = f##n;
		ALL(PUT)
	}
	*to = &ours;
	return 0;
}
