package libraries

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestTrusted: a library counts only if nobody but root can replace it, on the whole way to it.
func TestTrusted(t *testing.T) {
	dir := t.TempDir()
	me := uint32(os.Getuid())
	lib := filepath.Join(dir, "lib", "hsm.so")
	open := filepath.Join(dir, "open")
	for _, d := range []string{filepath.Dir(lib), open} {
		if err := os.Mkdir(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}

	if err := os.WriteFile(lib, nil, 0o644); err != nil {
		t.Fatal(err)
	}

	link := filepath.Join(dir, "link.so")
	through := filepath.Join(open, "through.so")
	for name, target := range map[string]string{link: "open/through.so", through: "../lib/hsm.so", filepath.Join(dir, "loop.so"): "loop.so"} {
		if err := os.Symlink(target, name); err != nil {
			t.Fatal(err)
		}
	}

	check := func(path, want string) {
		t.Helper()
		if err := checkOwnership(path, me); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v", path, err)
		}
	}

	check(lib, "")
	check(link, "")
	check(filepath.Join(dir, "none.so"), "does not exist")
	check(filepath.Join(dir, "loop.so"), "lead nowhere")
	check(filepath.Dir(lib), "is not a file")
	check("hsm.so", "absolute")
	if err := os.Chmod(open, 0o777); err != nil {
		t.Fatal(err)
	}

	check(lib, "")
	check(link, open+" is writable for others")
	if err := os.Chmod(lib, 0o664); err != nil {
		t.Fatal(err)
	}

	check(lib, lib+" is writable for others")
	if me == 0 {
		if err := os.Lchown(lib, 12345, 0); err != nil {
			t.Fatal(err)
		}
		check(lib, "does not belong to root")
	}
}

// TestFind finds SoftHSM once, where Debian installs it, and not the libraries that have no keys.
func TestFind(t *testing.T) {
	found := Find([]Listed{{Name: "cloud", Path: "/opt/none.so", Ask: []string{"CLIENT_ID"}}}, 0)
	if found[0].ID != "cloud" || !strings.Contains(found[0].Problem, "does not exist") || found[0].Asks[0].Name != "CLIENT_ID" {
		t.Errorf("the listed one: %+v", found[0])
	}

	soft := 0
	for _, l := range found {
		if strings.Contains(l.Path, "libsofthsm2") {
			soft++
			if l.Problem != "" {
				t.Errorf("SoftHSM: %s", l.Problem)
			}
		}
		if strings.Contains(l.Path, "p11-kit") {
			t.Errorf("%s is offered", l.Path)
		}
	}

	if soft != 1 {
		t.Errorf("SoftHSM is there %d times: %+v", soft, found)
	}
}

// TestPlacesOfOtherSystems: the search covers the paths of Debian on Arm, and of RHEL and its relatives.
func TestPlacesOfOtherSystems(t *testing.T) {
	for _, dir := range []string{"/usr/lib/aarch64-linux-gnu", "/usr/lib64"} {
		for _, file := range []string{"pkcs11/opensc-pkcs11.so", "pkcs11/libtpm2_pkcs11.so", "pkcs11/libsofthsm2.so", "opencryptoki/libopencryptoki.so"} {
			path := filepath.Join(dir, file)
			if !slices.ContainsFunc(searchPatterns, func(pattern string) bool { ok, _ := filepath.Match(pattern, path); return ok }) {
				t.Errorf("%s would not be found", path)
			}
		}
	}
}

// TestSettings: what people enter gets to the library, and cannot become more than a value.
func TestSettings(t *testing.T) {
	net := knownLibraries["nethsm_pkcs11"]
	for name, bad := range map[string]map[string]string{
		"missing": {"url": "https://hsm"}, "another": {"url": "https://hsm", "user": "op", "LD_PRELOAD": "/tmp/x.so"}, "no URL": {"url": "file:///etc", "user": "op"},
		"with a password": {"url": "https://a:b@hsm", "user": "op"},
		"two lines":       {"url": "https://hsm", "user": "op\nlog_file: /etc/x"},
		"long":            {"url": "https://hsm", "user": strings.Repeat("x", 1001)},
		"no fingerprint":  {"url": "https://hsm", "user": "op", "fingerprint": "12"},
	} {
		if err := net.Check(bad); err == nil {
			t.Errorf("%s is taken", name)
		}
	}

	good := map[string]string{"url": "https://hsm/api/v1", "user": `o"p`}
	if err := net.Check(good); err != nil {
		t.Fatal(err)
	}

	secrets, files := net.Run(good)
	text := string(files["P11NETHSM_CONFIG_FILE"])
	if len(secrets) != 0 || !strings.Contains(text, `"username":"o\"p"`) || !strings.Contains(text, `"url":"https://hsm/api/v1"`) {
		t.Errorf("%v, %s", secrets, text)
	}

	_, files = knownLibraries["yubihsm_pkcs11"].Run(map[string]string{"url": "http://127.0.0.1:12345"})
	if !slices.Equal(files["YUBIHSM_PKCS11_CONF"], []byte("connector = http://127.0.0.1:12345\n")) {
		t.Errorf("%s", files)
	}

	listed := Listed{Name: "cloud", Env: map[string]string{"CONF": "/etc/cloud"}, Ask: []string{"SECRET"}}.library()
	if secrets, files := listed.Run(map[string]string{"SECRET": "s"}); len(secrets) != 1 || secrets["SECRET"] != "s" || files != nil || len(listed.Env) != 1 {
		t.Errorf("%v, %v", secrets, files)
	}
}
