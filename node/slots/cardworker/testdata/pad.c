// A stand-in for a library whose reader has a PIN pad. Null pointers ask the pad, on which somebody types OLD_PIN and NEW_PIN.
// The library BEHIND does the rest.
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

static CK_FUNCTION_LIST functions, *behind;
static const char *current = OLD_PIN;

#define TYPED(pin) (CK_BYTE_PTR)pin, strlen(pin)

static CK_RV token_info(CK_SLOT_ID slot, CK_TOKEN_INFO_PTR info) {
	CK_RV result = behind->C_GetTokenInfo(slot, info);
	info->flags |= CKF_PROTECTED_AUTHENTICATION_PATH;
	return result;
}

static CK_RV login(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_BYTE_PTR pin, CK_ULONG size) {
	return pin || size ? CKR_ARGUMENTS_BAD : behind->C_Login(session, user, TYPED(current));
}

static CK_RV set_pin(CK_SESSION_HANDLE session, CK_BYTE_PTR old, CK_ULONG old_size, CK_BYTE_PTR next, CK_ULONG next_size) {
	current = NEW_PIN;
	return old || old_size || next || next_size ? CKR_ARGUMENTS_BAD : behind->C_SetPIN(session, TYPED(OLD_PIN), TYPED(NEW_PIN));
}

CK_RV C_GetFunctionList(CK_FUNCTION_LIST_PTR_PTR list) {
	CK_C_GetFunctionList get = dlsym(dlopen(BEHIND, RTLD_NOW), "C_GetFunctionList");
	get(&behind);
	functions = *behind;
	functions.C_GetTokenInfo = token_info;
	functions.C_Login = login;
	functions.C_SetPIN = set_pin;
	*list = &functions;
	return CKR_OK;
}
