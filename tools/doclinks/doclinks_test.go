package doclinks

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// TestRepository checks all Markdown files that git tracks.
func TestRepository(t *testing.T) {
	const root = "../.."
	fsys := os.DirFS(root)
	if _, err := fs.Stat(fsys, ".git"); errors.Is(err, fs.ErrNotExist) {
		t.Skip("not a git checkout")
	}

	git := exec.CommandContext(t.Context(), "git", "-C", root, "ls-files", "-z")
	git.Stderr = t.Output()
	out, err := git.Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}

	// Leave out files that were deleted since they were added. The calls also tell "go test" when its cached result is outdated.
	files := slices.DeleteFunc(strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"), func(file string) bool {
		_, dirErr := fs.Stat(fsys, path.Dir(file))
		_, err := fs.Lstat(fsys, file)
		return dirErr != nil || err != nil
	})

	r, err := load(fsys, files)
	if err != nil {
		t.Fatal(err)
	}
	if len(r.docs["README.md"].links) == 0 {
		t.Fatal("found no links in README.md")
	}

	for _, problem := range r.problems() {
		t.Error(problem)
	}
}

func TestProblems(t *testing.T) {
	const unknown = `write its current name, remove the reference, or "git add" the file`
	for _, c := range []struct{ markdown, want string }{
		{"[a](../docs/guide.md) [b](state.go#L3) [c](link/) [d](https://example.com/x.md) [e](#design)", ""},
		{"[a](../docs/guide.md#1-run-keyferry-init) [b](../docs/guide.md#again-1)", ""},
		{"`state.go` `cluster/state.go:12` `link/dial.go` `cluster/link` `./cluster/` `link/*.go` `../docs/guide.md`", ""},
		{"`owner.pem` `crypto/x509` `/etc/hosts` `node.remove` `.go` `go test ./gone`", ""},
		{"```\n[a](gone.md) `gone.go`\n```\n`[a](gone.md)`", ""},

		{"[a](guide.md)", "3: link (guide.md): git tracks no cluster/guide.md; if it has moved, write ../docs/guide.md"},
		{"![a](gone.png)", "3: link (gone.png): git tracks no cluster/gone.png; " + unknown},
		{"[a][b]\n\n[b]: gone.md", "3: link (gone.md): git tracks no cluster/gone.md; " + unknown},
		{"[a](#gone)", "3: link (#gone): cluster/DESIGN.md has no such heading; use one of #design"},
		{"[a](../docs/guide.md#comment)", "3: link (../docs/guide.md#comment): docs/guide.md has no such heading; use one of #1-run-keyferry-init, #again, #again-1"},
		{"text\n`dial.go`", "4: `dial.go`: git tracks no cluster/dial.go and no dial.go; if it has moved, write cluster/link/dial.go"},
		{"| a |\n|---|\n| `docs/gone` |", "5: `docs/gone`: git tracks no cluster/docs/gone and no docs/gone; " + unknown},
		{"`gone*.go`", "3: `gone*.go`: git tracks no cluster/gone*.go and no gone*.go; " + unknown},
	} {
		fsys := fstest.MapFS{
			"cluster/DESIGN.md":    {Data: []byte("# Design\n\n" + c.markdown)},
			"cluster/state.go":     {},
			"cluster/link/dial.go": {},
			"docs/guide.md":        {Data: []byte("# 1. Run `keyferry init`\n```\n# comment\n```\n## Again\n## Again\n")},
		}
		r, err := load(fsys, slices.Collect(maps.Keys(fsys)))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.TrimPrefix(strings.Join(r.problems(), "\n"), "cluster/DESIGN.md:"); got != c.want {
			t.Errorf("%q:\n got %s\nwant %s", c.markdown, got, c.want)
		}
	}
}
