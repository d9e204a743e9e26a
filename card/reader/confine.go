package reader

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Confine keeps OpenSC in this process away from all readers but the named ones. Call it before Load: OpenSC probes every card when
// it starts, which can end the login of another program. Other libraries have no such setting.
func Confine(readers []string) error {
	if len(readers) == 0 {
		return nil
	}

	var others []string
	// If pcscd does not answer, the library finds no reader either, and Inserted says why.
	_ = withPCSC(1, func(p pcsc) {
		others = slices.DeleteFunc(p.readers, func(name string) bool { return Among(name, readers) })
	})

	if len(others) == 0 {
		return nil
	}

	fd, err := unix.MemfdCreate("opensc.conf", unix.MFD_CLOEXEC) // stays open for the library
	if err == nil {
		_, err = unix.Write(fd, []byte(withIgnoredReaders(openSCSettings(), others)))
	}
	if err != nil {
		return Errorf(Failed, "the settings for OpenSC cannot be written: %w", err)
	}
	return os.Setenv("OPENSC_CONF", fmt.Sprint("/proc/self/fd/", fd))
}

// openSCSettings returns the configuration that OpenSC would read. That file is optional.
func openSCSettings() string {
	paths := []string{"/etc/opensc/opensc.conf", "/etc/opensc.conf"}
	if path, ok := os.LookupEnv("OPENSC_CONF"); ok {
		paths = []string{path}
	}
	for _, path := range paths {
		if text, err := os.ReadFile(path); err == nil {
			return string(text)
		}
	}
	return ""
}

// moduleBlock begins the settings of OpenSC's PKCS#11 library. Only the first such block counts.
var moduleBlock = regexp.MustCompile(`(?m)^\s*app\s+"?opensc-pkcs11"?\s*\{`)

func withIgnoredReaders(settings string, readers []string) string {
	var quoted []string
	for _, name := range readers {
		if i := strings.IndexAny(name, `"\`); i >= 0 {
			name = name[:i] // any part of a name matches
		}
		quoted = append(quoted, `"`+name+`"`)
	}
	line := "\nignored_readers = " + strings.Join(quoted, ", ") + ";\n"
	if at := moduleBlock.FindStringIndex(settings); at != nil {
		return settings[:at[1]] + line + settings[at[1]:]
	}
	return "app opensc-pkcs11 {" + line + "}\n" + settings
}
