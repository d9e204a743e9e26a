// For the tests of a release: sign MODULE PIN creates a key, signs and verifies. Then it unloads the module and forks.
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <p11-kit/pkcs11.h>

#define CHECK(condition) ((condition) ? (void)0 : (fprintf(stderr, "line %d: %s\n", __LINE__, #condition), _exit(1)))
#define OK(call) CHECK(p->call == CKR_OK)

int main(int argc, char **argv)
{
	CHECK(argc == 3);
	void *library = dlopen(argv[1], RTLD_NOW);
	if (!library)
		return fprintf(stderr, "%s\n", dlerror()), 1;
	CK_FUNCTION_LIST *p;
	CHECK(((CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList"))(&p) == CKR_OK);
	CK_SESSION_HANDLE s;
	OK(C_Initialize(NULL));
	OK(C_OpenSession(0, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &s));
	OK(C_Login(s, CKU_USER, (CK_BYTE *)argv[2], strlen(argv[2])));

	CK_BYTE p256[] = {6, 8, 42, 134, 72, 206, 61, 3, 1, 7}, message[] = "hello", signature[64];
	CK_BBOOL yes = CK_TRUE;
	pid_t id = getpid();
	CK_ATTRIBUTE t[] = {{CKA_TOKEN, &yes, 1}, {CKA_ID, &id, sizeof id}, {CKA_EC_PARAMS, p256, sizeof p256}};
	CK_OBJECT_HANDLE public, private;
	OK(C_GenerateKeyPair(s, &(CK_MECHANISM){CKM_EC_KEY_PAIR_GEN, NULL, 0}, t, 3, t, 2, &public, &private));
	CK_MECHANISM ecdsa = {CKM_ECDSA_SHA256, NULL, 0};
	CK_ULONG n = sizeof signature;
	OK(C_SignInit(s, &ecdsa, private));
	OK(C_Sign(s, message, sizeof message, signature, &n));
	OK(C_VerifyInit(s, &ecdsa, public));
	OK(C_Verify(s, message, sizeof message, signature, n));
	OK(C_Finalize(NULL));

	// The handlers for fork would crash here if the linker had ignored nodelete.
	CHECK(dlclose(library) == 0);
	pid_t child = fork();
	if (child == 0)
		_exit(0);
	int status;
	CHECK(waitpid(child, &status, 0) == child && status == 0);
	printf("signed\n");
	return 0;
}
