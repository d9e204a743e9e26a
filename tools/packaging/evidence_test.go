package main

import (
	"compress/gzip"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// refuses runs a program that must fail, and say why.
func refuses(t *testing.T, why, dir, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err == nil || !regexp.MustCompile(why).Match(out) {
		t.Errorf("%s: want a failure with %q, got %v:\n%s", cmd, why, err, out)
	}
}

// changeByte changes a digit near the middle of a file, so that text stays well-formed, and returns what undoes that.
func changeByte(t *testing.T, path string) (undo func()) {
	t.Helper()
	before := read(t, path)
	after := []byte(before)
	after[len(before)/2+strings.IndexAny(before[len(before)/2:], "01234567")] ^= 1
	must(t, os.Remove(path)) // it may be a link into the release
	must(t, os.WriteFile(path, after, 0o644))
	return func() { must(t, os.WriteFile(path, []byte(before), 0o644)) }
}

// useNewKeyring gives gpg an empty home for the rest of the test.
func useNewKeyring(t *testing.T) {
	run(t, ".", ".ci/install", "gpg", "gpg-agent", "gpgv")
	home, err := os.MkdirTemp("", "gpg") // short enough for the agent's socket
	must(t, err)
	t.Setenv("GNUPGHOME", home)
	t.Setenv("LC_ALL", "C")
	t.Cleanup(func() {
		run(t, ".", "gpgconf", "--homedir", home, "--kill", "all")
		os.RemoveAll(home)
	})
}

// newSigningKey creates a key that is valid for a year, and returns its fingerprint.
func newSigningKey(t *testing.T, name, algorithm string, options ...string) string {
	t.Helper()
	out := run(t, ".", "gpg", append(options, "--batch", "--status-fd=1", "--passphrase=", "--quick-generate-key", name, algorithm, "sign", "1y")...)
	return regexp.MustCompile(`KEY_CREATED \w (\w+)`).FindStringSubmatch(out)[1]
}

func TestReleaseAdvisories(t *testing.T) {
	released(t, "SHA256SUMS")
	const script = "packaging/release/advisories"
	database := func(t *testing.T, module, fixed, imports string) string {
		dir := t.TempDir()
		must(t, tree(dir).write("data/osv/GO-2000-0001.json", fmt.Appendf(nil, `{"id": "GO-2000-0001", "summary": "a flaw", "affected": [{
			"package": {"name": %q, "ecosystem": "Go"}, "ranges": [{"type": "SEMVER", "events": [{"introduced": "0"}, {"fixed": %q}]}],
			"ecosystem_specific": {"imports": [%s]}}]}`, module, fixed, imports)))
		return dir
	}

	result := func(t *testing.T, want string) {
		t.Helper()
		out, err := output(exec.Command(script))
		must(t, err)
		if !strings.HasPrefix(out, want) || strings.Count(out, "\n") != 1 {
			t.Errorf("the result is %q, want one line that begins with %q", out, want)
		}
	}

	for _, c := range []struct {
		name, module, fixed, imports string
		stops                        bool
	}{
		{"imported package", "github.com/hashicorp/raft", "1.99.0", `{"path": "github.com/hashicorp/raft"}`, true},
		{"fixed", "github.com/hashicorp/raft", "1.0.0", `{"path": "github.com/hashicorp/raft"}`, false},
		{"other package", "github.com/hashicorp/raft", "1.99.0", `{"path": "github.com/hashicorp/raft/bench"}`, false},
		{"module with accepted ones", "github.com/labstack/echo/v4", "4.99.0", "", true},
		{"unused part of Go", "stdlib", "1.999.0", `{"path": "index/suffixarray"}`, true},
		{"Go on Windows", "stdlib", "1.999.0", `{"path": "os", "goos": ["windows"]}`, false},
		{"compiler", "toolchain", "1.999.0", `{"path": "cmd/compile"}`, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("VULNDB", database(t, c.module, c.fixed, c.imports)+"/data/osv")
			if c.stops {
				refuses(t, `(?s)GO-2000-0001 in \S+: a flaw.*stop the release`, ".", script)
			} else {
				result(t, "Advisories: none for go1.")
			}
		})
	}

	t.Run("later compiler", func(t *testing.T) {
		dir := tree(database(t, "toolchain", "1.999.0", `{"path": "cmd/go", "goos": ["windows"]}`) + "/data/osv")
		later := strings.NewReplacer("0001", "0002", `"0"`, `"1.998.0"`, "windows", "linux").Replace(read(t, dir.path("GO-2000-0001.json")))
		must(t, dir.write("GO-2000-0002.json", []byte(later)))
		t.Setenv("VULNDB", string(dir))
		result(t, "Advisories: none")
	})

	t.Run("empty database", func(t *testing.T) {
		t.Setenv("VULNDB", t.TempDir())
		refuses(t, "neither a URL nor a directory with advisories", ".", script)
	})

	t.Run("server", func(t *testing.T) {
		answers := map[string]string{"/index/db": "{}", "/index/modules": `[{"path": "stdlib", "vulns": [{"id": "GO-2000-0001"}]}]`,
			"/ID/GO-2000-0001": read(t, database(t, "stdlib", "1.999.0", "")+"/data/osv/GO-2000-0001.json")}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			packed := gzip.NewWriter(w)
			defer packed.Close()
			fmt.Fprint(packed, answers[strings.TrimSuffix(r.URL.Path, ".json.gz")])
		}))
		defer server.Close()
		t.Setenv("VULNDB", server.URL)
		refuses(t, "stop the release", ".", script)
	})

	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	t.Setenv("VULNDB", gone.URL)
	t.Run("no database", func(t *testing.T) {
		t.Setenv("GOPROXY", "off")
		result(t, "WARNING: advisories were NOT CHECKED")
	})

	t.Run("dated copy", func(t *testing.T) {
		useCopy := func(dir string) {
			must(t, tree(dir).write("info", []byte(`{"Time": "2001-02-03T04:05:06Z"}`)))
			must(t, os.WriteFile(dir+"/go", fmt.Appendf(nil, `#!/bin/sh
				[ "$1 $2" = "mod download" ] || exec go "$@"
				echo '{"Dir": "%s", "Info": "%[1]s/info"}'`, dir), 0o755))
			t.Setenv("GO", dir+"/go")
		}
		useCopy(database(t, "stdlib", "1.1.0", ""))
		result(t, "WARNING: advisories were checked only up to 2001-02-03")
		useCopy(database(t, "stdlib", "1.999.0", ""))
		refuses(t, "stop the release", ".", script)
	})
}

func TestReleaseKeyIsChecked(t *testing.T) {
	released(t, "SHA256SUMS")
	useNewKeyring(t)
	good := newSigningKey(t, "Test good", "ed25519")
	public := newSigningKey(t, "Test public", "ed25519")
	run(t, ".", "gpg", "--batch", "--yes", "--delete-secret-keys", public)

	for key, why := range map[string]string{
		"nobody": "gpg has no key",
		"Test":   "matches several keys",
		public:   "only the public part",
		newSigningKey(t, "Test expired", "ed25519", "--faked-system-time=20200101T000000"): "has expired",
	} {
		t.Setenv("KEY", key)
		refuses(t, why, ".", "packaging/release/evidence", "--check-key")
	}

	for key, want := range map[string]string{"Test good": good, "": ""} {
		t.Setenv("KEY", key)
		if got := run(t, ".", "packaging/release/evidence", "--check-key"); got != want {
			t.Errorf("KEY=%s gives %q, want %q", key, got, want)
		}
	}
}

// linkRelease returns a directory with links to the files that match the patterns.
func linkRelease(t *testing.T, patterns ...string) string {
	from := filepath.Dir(released(t, "SHA256SUMS"))
	dir := t.TempDir()
	from, err := filepath.Abs(from)
	must(t, err)
	for _, pattern := range patterns {
		for _, path := range matching(t, from+"/"+pattern) {
			must(t, os.Symlink(path, filepath.Join(dir, filepath.Base(path))))
		}
	}
	return dir
}

// matching returns the files that match, of which there must be some.
func matching(t *testing.T, pattern string) []string {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	if len(paths) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	return paths
}

func TestReleaseSignature(t *testing.T) {
	dir := linkRelease(t, "*.deb", "*.rpm", "*.tar*")
	about := readSBOM(t, released(t, "keyferry_*_linux_amd64.cdx.json")).Metadata
	t.Setenv("VERSION", about.Component.Version)
	t.Setenv("SOURCE_DATE_EPOCH", fmt.Sprint(about.Timestamp.Unix()))
	useNewKeyring(t)
	key := newSigningKey(t, "Test", "ed25519")
	t.Setenv("KEY", key)
	contains(t, run(t, ".", "packaging/release/evidence", dir), "is signed with the key "+key)
	sums := read(t, dir+"/SHA256SUMS")
	if want := read(t, released(t, "SHA256SUMS")); sums != want {
		t.Errorf("a second run in another directory gives\n%s\ninstead of\n%s", sums, want)
	}

	if listed, all := strings.Count(sums, "\n"), len(matching(t, dir+"/*")); listed != all-3 {
		t.Errorf("SHA256SUMS lists %d of %d files, want all but itself, its signature and the key", listed, all)
	}

	useNewKeyring(t) // the user's
	run(t, dir, "gpg", "--import", "keyferry-key.asc")
	contains(t, run(t, dir, "gpg", "--status-fd=1", "--verify", "SHA256SUMS.asc", "SHA256SUMS"), "VALIDSIG "+key)
	run(t, dir, "sha256sum", "--check", "--strict", "SHA256SUMS")
	changeByte(t, matching(t, dir+"/*.rpm")[0])
	refuses(t, `\.rpm: FAILED`, dir, "sha256sum", "--check", "SHA256SUMS")
	changeByte(t, dir+"/SHA256SUMS")
	refuses(t, "BAD signature", dir, "gpg", "--verify", "SHA256SUMS.asc", "SHA256SUMS")

	// One archive is enough to see that no signature of an earlier run stays.
	for _, path := range matching(t, dir+"/*.tar*") {
		if !strings.HasPrefix(filepath.Base(path), client.name) || !strings.Contains(path, "_amd64.") {
			must(t, os.Remove(path))
		}
	}
	t.Setenv("KEY", "")
	contains(t, run(t, ".", "packaging/release/evidence", dir), "NOT SIGNED")
	if left, _ := filepath.Glob(dir + "/*.asc"); left != nil {
		t.Errorf("an unsigned release has %q", left)
	}
}

type sbomComponent struct {
	Name, Version, PURL string
	Licenses            []any
	Hashes              []struct{ Content string }
}

type sbom struct {
	Metadata struct {
		Timestamp time.Time
		Component sbomComponent
	}
	Components []sbomComponent
}

func readSBOM(t *testing.T, path string) (s sbom) {
	must(t, json.Unmarshal([]byte(read(t, path)), &s))
	return s
}

// cycloneDX returns the schema of the format, from the module of its makers.
func cycloneDX(t *testing.T) *jsonschema.Schema {
	download := goCommand("mod", "download", "-json", "github.com/CycloneDX/cyclonedx-go@v0.12.0")
	download.Dir = "/"
	out, err := output(download)
	must(t, err)
	var module struct{ Dir string }
	must(t, json.Unmarshal([]byte(out), &module))

	compiler := jsonschema.NewCompiler()
	for _, name := range []string{"bom-1.6", "spdx", "jsf-0.82"} {
		schema, err := jsonschema.UnmarshalJSON(strings.NewReader(read(t, matching(t, module.Dir+"/schema/"+name+".schema*.json")[0])))
		must(t, err)
		must(t, compiler.AddResource("http://cyclonedx.org/schema/"+name+".schema.json", schema))
	}

	schema, err := compiler.Compile("http://cyclonedx.org/schema/bom-1.6.schema.json")
	must(t, err)
	return schema
}

func TestReleaseSBOMs(t *testing.T) {
	dir := filepath.Dir(released(t, "keyferry-demo_*_image_amd64.cdx.json"))
	schema := cycloneDX(t)
	sums := read(t, dir+"/SHA256SUMS")
	licenses := read(t, dir+"/LICENSES.txt")
	contains(t, licenses, read(t, "LICENSE"), "Mozilla Public License", "SIL OPEN FONT LICENSE", "Peculiar Ventures")
	if strings.Contains(licenses, "/usr/share/common-licenses") {
		t.Error("LICENSES.txt refers to files that only Debian has")
	}
	banner, _, _ := strings.Cut(strings.TrimPrefix(read(t, "assets/static/pkijs.js"), "// "), ":")
	embedded := append(strings.Split(banner, ", "), "@fontsource-variable/inter", "@tabler/icons")

	for _, path := range matching(t, dir+"/*.tar*") {
		file := filepath.Base(path)
		t.Run(file, func(t *testing.T) {
			path := path[:strings.LastIndex(path, ".tar")] + ".cdx.json"
			root := t.TempDir()
			document, err := jsonschema.UnmarshalJSON(strings.NewReader(read(t, path)))
			must(t, err)
			must(t, schema.Validate(document))
			s := readSBOM(t, path)
			contains(t, sums, s.Metadata.Component.Hashes[0].Content+"  "+file+"\n")

			has := func(name, version string) {
				t.Helper()
				if !slices.ContainsFunc(s.Components, func(c sbomComponent) bool {
					return c.Name == name && (version == "" || c.Version == version) && len(c.Licenses) > 0
				}) {
					t.Errorf("%s %s is missing, or has no license", name, version)
				}
			}

			count := func(kind string, want int) {
				t.Helper()
				of := slices.DeleteFunc(slices.Clone(s.Components), func(c sbomComponent) bool { return !strings.HasPrefix(c.PURL, "pkg:"+kind+"/") })
				if len(of) != want {
					t.Errorf("%d components of %s, want %d", len(of), kind, want)
				}
			}

			run(t, ".", "tar", "-xf", filepath.Join(dir, file), "-C", root)
			programs := root + "/*/keyferry*"
			if strings.Contains(file, "_image_") {
				var images []struct{ Layers []string }
				must(t, json.Unmarshal([]byte(read(t, root+"/manifest.json")), &images))
				run(t, root, "tar", "-xf", images[0].Layers[0])
				programs = root + "/usr/bin/keyferry*"
			}

			modules := 0
			for _, program := range slices.DeleteFunc(matching(t, programs), func(p string) bool { return filepath.Ext(p) != "" }) {
				info, err := buildinfo.ReadFile(program) // what "go version -m" prints
				must(t, err)
				has("stdlib", info.GoVersion)
				has(info.Main.Path, s.Metadata.Component.Version)
				for _, m := range info.Deps {
					has(m.Path, m.Version)
					contains(t, licenses, m.Path+"@"+m.Version)
					modules++
				}
			}

			if modules == 0 {
				t.Error("no program has modules")
			}

			if strings.HasPrefix(file, client.name) {
				count("npm", 0)
				return
			}

			count("npm", len(embedded))
			for _, library := range embedded {
				name, version, _ := strings.Cut(library, " ")
				has(name, version)
			}

			if strings.Contains(file, "_image_") {
				packages := strings.Split(run(t, ".", "dpkg-query", "--admindir", root+"/var/lib/dpkg", "--show", "-f", `${Package} ${Version}\n`), "\n")
				count("deb", len(packages))
				for _, p := range packages {
					if !slices.ContainsFunc(s.Components, func(c sbomComponent) bool { return c.Name+" "+c.Version == p }) {
						t.Errorf("Debian's %s is missing", p)
					}
				}
			}
		})
	}
}
