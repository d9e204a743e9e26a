package libraries

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// searchPatterns lists where packages and vendors install their libraries.
var searchPatterns = []string{
	"/usr/lib/pkcs11/*.so", "/usr/lib/*/pkcs11/*.so", "/usr/lib64/pkcs11/*.so", "/usr/local/lib/pkcs11/*.so",
	"/usr/lib/softhsm/*.so", "/usr/lib/*/softhsm/*.so",
	"/usr/lib/*/opencryptoki/libopencryptoki.so", "/usr/lib64/opencryptoki/libopencryptoki.so",
	"/usr/safenet/lunaclient/lib/libCryptoki2_64.so",
	"/opt/nfast/toolkits/pkcs11/libcknfast.so",
	"/opt/cloudhsm/lib/libcloudhsm_pkcs11.so",
	"/opt/azurecloudhsm/lib64/libazcloudhsm_pkcs11.so",
	"/usr/local/primus/lib/libprimusP11.so",
}

// p11KitPatterns lists the module files of p11-kit.
var p11KitPatterns = []string{"/usr/share/p11-kit/modules/*.module", "/etc/pkcs11/modules/*.module"}

// p11KitDirs lists the directories for relative paths in those files.
var p11KitDirs = []string{"/usr/lib/*/pkcs11", "/usr/lib/pkcs11", "/usr/lib64/pkcs11"}

// noHSM lists name fragments of libraries that are proxies, or have no keys.
var noHSM = []string{"p11-kit", "pkcs11-spy", "gnome-keyring", "onepin-", "keyferry-pkcs11"}

// Find lists the libraries in the configuration and in the usual places. owner is a user ID that tests trust like root.
func Find(listed []Listed, owner int) []Library {
	var list []Library
	for _, l := range listed {
		list = append(list, l.library())
	}

	found := map[string]string{} // real path -> path
	for _, path := range slices.Concat(globAll(searchPatterns), p11KitModules()) {
		name := filepath.Base(path)
		if slices.ContainsFunc(noHSM, func(part string) bool { return strings.Contains(name, part) }) {
			continue
		}
		real, err := filepath.EvalSymlinks(path)
		if err != nil {
			continue // its package is gone
		}
		if old, ok := found[real]; !ok || len(path) < len(old) {
			found[real] = path
		}
	}

	for _, path := range slices.Sorted(maps.Values(found)) {
		lib := Library{}
		for part, k := range knownLibraries {
			if strings.Contains(filepath.Base(path), part) {
				lib = k
			}
		}
		lib.ID = path
		lib.Path = path
		list = append(list, lib)
	}

	for i := range list {
		if err := checkOwnership(list[i].Path, uint32(owner)); err != nil {
			list[i].Problem = err.Error()
		}
	}
	return list
}

func globAll(patterns []string) (paths []string) {
	for _, p := range patterns {
		found, _ := filepath.Glob(p) // the patterns are well-formed
		paths = append(paths, found...)
	}
	return paths
}

// p11KitModules returns the libraries that p11-kit's files name.
func p11KitModules() (paths []string) {
	for _, file := range globAll(p11KitPatterns) {
		f, err := os.Open(file)
		if err != nil {
			continue
		}

		for lines := bufio.NewScanner(f); lines.Scan(); {
			path, ok := strings.CutPrefix(strings.TrimSpace(lines.Text()), "module:")
			switch path = strings.TrimSpace(path); {
			case !ok || path == "":
			case filepath.IsAbs(path):
				paths = append(paths, filepath.Clean(path))
			default:
				for _, dir := range p11KitDirs {
					paths = append(paths, globAll([]string{filepath.Join(dir, path)})...)
				}
			}
		}

		f.Close()
	}

	return paths
}

const maxLinks = 40

// checkOwnership returns an error if anyone but root could change a library: its file, or a directory or link on its path. owner is a user
// ID that tests trust like root.
func checkOwnership(path string, owner uint32) error {
	at := "/"
	rest := strings.Split(filepath.Clean(path), "/")
	links := 0
	if !filepath.IsAbs(path) {
		return fmt.Errorf("%s is not an absolute path", path)
	}

	for len(rest) > 0 {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(next)
		if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s does not exist", path)
		}
		if err != nil {
			return err
		}

		mode := info.Mode()
		by := info.Sys().(*syscall.Stat_t).Uid
		switch {
		case by != 0 && by != owner:
			return fmt.Errorf("%s does not belong to root, so others could replace the library", next)
		case mode.Type() == fs.ModeSymlink:
			target, err := os.Readlink(next)
			links++
			if err != nil || links > maxLinks {
				return fmt.Errorf("%s has links that lead nowhere", path)
			}
			if filepath.IsAbs(target) {
				at = "/"
			}
			rest = append(strings.Split(filepath.Clean(target), "/"), rest...)
			continue
		case mode.Perm()&0o022 != 0 && !(mode.IsDir() && mode&fs.ModeSticky != 0): // in a sticky directory, users cannot replace others' files
			return fmt.Errorf("%s is writable for others than root: remove that permission first", next)
		case len(rest) == 0 && !mode.IsRegular():
			return fmt.Errorf("%s is not a file", path)
		}

		at = next
	}

	return nil
}
