package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/internal/testenv"
)

// git runs git without the user's settings.
func git(t *testing.T, dir, date string, args ...string) {
	t.Helper()
	run(t, dir, "env", append([]string{
		"GIT_CONFIG_GLOBAL=/dev/null", "GIT_COMMITTER_DATE=" + date, "git", "-c", "user.name=Test", "-c", "user.email=test@example.org",
	}, args...)...)
}

// TestVersionsRise follows a repository from its first commit through its releases, and asks dpkg for the order.
func TestVersionsRise(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	script, err := filepath.Abs("packaging/version")
	must(t, err)
	dir := t.TempDir()
	day := 0

	last := "0~"
	expect := func(pattern string) {
		t.Helper()
		version := run(t, dir, script)
		if !regexp.MustCompile("^" + pattern + "$").MatchString(version) {
			t.Errorf("version %s, want %s", version, pattern)
		}
		debian, err := debianVersion(version)
		must(t, err)
		run(t, dir, "dpkg", "--compare-versions", last, "lt", debian)
		last = debian
	}

	do := func(args ...string) { git(t, dir, fmt.Sprintf("2027-01-%02dT12:00:00+02:00", max(day, 1)), args...) }
	commit := func() {
		day++
		do("add", ".")
		do("commit", "--allow-empty", "-m", "change")
	}

	const hash = `-[0-9a-f]{12}`
	expect("devel")
	do("init")
	commit()
	expect("v0.0.0-20270101100000" + hash)
	must(t, os.WriteFile(filepath.Join(dir, "new"), nil, 0o644))
	expect("v0.0.0-20270101100000" + hash + `\+dirty`)
	commit()
	do("tag", "not-a-version")
	expect("v0.0.0-20270102100000" + hash)

	first := func(want string) {
		t.Helper()
		if got := run(t, dir, script, "v1.0.0"); !strings.HasPrefix(got, want) {
			t.Errorf("a release would be %s, want %s", got, want)
		}
	}

	first("v1.0.0")
	do("tag", "v1.9.0-rc.1")
	first("v1.9.0-rc.1")
	expect("v1.9.0-rc.1")
	commit()
	expect("v1.9.0-rc.1.0.20270103100000" + hash)
	do("tag", "v1.9.0")
	expect("v1.9.0")
	commit()
	expect("v1.9.1-0.20270104100000" + hash)
	first("v1.9.1-0.2027")
	do("tag", "-m", "release", "v1.10.0")
	expect("v1.10.0")
	commit()
	expect("v1.10.1-0.20270105100000" + hash)

	if got, err := debianVersion("1.0 final"); err == nil {
		t.Errorf("a wrong version became %q", got)
	}
}

func TestMaintainer(t *testing.T) {
	for text, valid := range map[string]bool{"Zoë O'Neill <pki@example.org>": true, " PKI team <pki@example.org>\n": true,
		"": false, "pki@example.org": false, "<pki@example.org>": false, "PKI team": false, "PKI <pki>": false, "A\nDepends: b <c@example.org>": false} {
		if _, err := checkMaintainer(text); (err == nil) != valid {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestWrongSettingsDeleteNothing(t *testing.T) {
	dist := tree(t.TempDir())
	must(t, dist.write("keyferry-1.0.0-1.x86_64.rpm", []byte("earlier")))
	t.Setenv("MAINTAINER", "PKI team")
	if err := buildAll(true, "v1.0.0", dist); err == nil || read(t, dist.path("keyferry-1.0.0-1.x86_64.rpm")) != "earlier" {
		t.Errorf("a maintainer without an address: %v", err)
	}
}
