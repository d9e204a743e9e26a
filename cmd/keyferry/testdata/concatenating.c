// A stand-in for what SoftHSM 2.7 adds to 2.6: CKM_CONCATENATE_BASE_AND_KEY, which accepts any key, unless a line in SOFTHSM2_CONF
// switches it off. The derived key has a random value. CONCATENATING_MODULE is the SoftHSM behind it.
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef unsigned long word; // CK_ULONG, and every pointer: Linux LP64
typedef word call(word, word, word, word, word, word, word, word);
typedef struct { unsigned char major, minor; call *f[68]; } list; // CK_FUNCTION_LIST of PKCS#11 2.40

enum { FUNCTION_LIST = 3, MECHANISM_LIST = 7, MECHANISM_INFO = 8, GENERATE = 58, DERIVE = 62 };
enum { OK = 0, GENERAL_ERROR = 5, TOO_SMALL = 0x150 };
enum { GENERIC_SECRET_KEY_GEN = 0x350, CONCATENATE = 0x360, CAN_DERIVE = 0x80000 };

static list *real, ours;

static word list_mechanisms(word slot, word *to, word *count) {
	word room = *count;
	word r = real->f[MECHANISM_LIST](slot, (word)to, (word)count, 0, 0, 0, 0, 0);
	if (r != OK && r != TOO_SMALL) return r;
	++*count;
	if (!to) return OK;
	if (room < *count) return TOO_SMALL;
	to[*count - 1] = CONCATENATE;
	return OK;
}

static word describe_mechanism(word slot, word mechanism, word *info) {
	if (mechanism != CONCATENATE) return real->f[MECHANISM_INFO](slot, mechanism, (word)info, 0, 0, 0, 0, 0);
	const word described[] = {1, 512, CAN_DERIVE};
	memcpy(info, described, sizeof described);
	return OK;
}

static word derive(word session, word *mechanism, word base, word template, word count, word key) {
	if (*mechanism != CONCATENATE) return real->f[DERIVE](session, (word)mechanism, base, template, count, key, 0, 0);
	word generation[] = {GENERIC_SECRET_KEY_GEN, 0, 0};
	return real->f[GENERATE](session, (word)generation, template, count, key, 0, 0, 0);
}

static int is_switched_off(void) {
	FILE *conf = fopen(getenv("SOFTHSM2_CONF"), "re");
	if (!conf) abort();
	char line[4096];
	int found = 0;
	while (!found && fgets(line, sizeof line, conf)) found = !strcmp(line, "slots.mechanisms = -CKM_CONCATENATE_BASE_AND_KEY\n");
	fclose(conf);
	return found;
}

word C_GetFunctionList(list **to) {
	*to = &ours;
	if (real) return OK;

	void *library = dlopen(getenv("CONCATENATING_MODULE"), RTLD_NOW);
	word (*get)(list **) = library ? (word (*)(list **))dlsym(library, "C_GetFunctionList") : NULL;
	if (!get || get(&real)) return GENERAL_ERROR;
	ours = *real;
	ours.f[FUNCTION_LIST] = (call *)C_GetFunctionList;
	if (is_switched_off()) return OK;

	ours.f[MECHANISM_LIST] = (call *)list_mechanisms;
	ours.f[MECHANISM_INFO] = (call *)describe_mechanism;
	ours.f[DERIVE] = (call *)derive;
	return OK;
}
