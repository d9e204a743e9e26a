// p11-kit's proxy reads only the machine's configuration when it runs as root. This library is linked with the proxy, and points
// it to the directory in P11KIT_DIR. It has no PKCS#11 function itself, so a program that loads it gets those of the proxy.
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>

void p11_kit_override_system_files(const char *system_conf, const char *user_conf, const char *package_modules,
	const char *system_modules, const char *user_modules);

static char *in_dir(const char *name) {
	const char *dir = getenv("P11KIT_DIR");
	char *path;
	if (!dir || asprintf(&path, "%s/%s", dir, name) < 0) abort();
	return path;
}

__attribute__((constructor)) static void configure(void) {
	const char *absent = in_dir("absent");
	p11_kit_override_system_files(absent, absent, absent, in_dir("modules"), absent);
}
