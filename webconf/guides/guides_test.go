package guides

import (
	"errors"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/keyferry/keyferry/docs"
)

func TestRender(t *testing.T) {
	for _, c := range []struct{ name, markdown, want string }{
		{"anchors", "## 1. Run `keyferry init`, it's *Größe*\n## A\n## A",
			`<h2 id="1-run-keyferry-init-its-größe">1. Run <code>keyferry init</code>, it's <em>Größe</em></h2><h2 id="a">A</h2><h2 id="a-1">A</h2>`},
		{"links", "[a](b.md#x) [b](../settings.md) [c](#y) [d](https://toml.io)",
			`<p><a href="/guides/b#x">a</a> <a href="/guides/settings">b</a> <a href="#y">c</a> <a href="https://toml.io">d</a></p>`},
		{"files that are not served", "[the `x` format](../../backup/FORMAT.md#a), [c](../images/)",
			`<p>the <code>x</code> format (<code>backup/FORMAT.md</code> in the source), c (<code>docs/images</code> in the source)</p>`},
		{"output", "```text\nok\n```", `<pre class="output" tabindex="0">ok</pre>`},
		{"picture", "![A list](../images/a.png)", `<p><img src="/guides/images/a.png" alt="A list"></p>`},
		{"code", "```sh\n  a <b> &\nc\n```", `<pre class="cmd" tabindex="0">  a &lt;b&gt; &amp;c</pre>`},
		{"table", "| | n |\n|:-|-:|\n| a | 1 |",
			`<div class="table-wrap" role="region" tabindex="0" aria-label="Table 1"><table><thead><tr><td></td><th scope="col" class="num">n</th></tr></thead>` +
				`<tbody><tr><td>a</td><td class="num">1</td></tr></tbody></table></div>`},
		{"raw HTML", "<script>x</script>\n\n[a](javascript:x)", `<!-- raw HTML omitted --><p><a href="">a</a></p>`},
	} {
		m := newManual(fstest.MapFS{"guides/a.md": {Data: []byte("# The `title`\n" + c.markdown)}, "guides/b.md": {}, "settings.md": {}, "images/a.png": {}})
		g, err := m.pages["a"].guide()
		if got := strings.ReplaceAll(string(g.Body), "\n", ""); err != nil || g.Title != "The title" || got != c.want {
			t.Errorf("%s: title %q, %v\n got %s\nwant %s", c.name, g.Title, err, got, c.want)
		}
	}
}

// TestLinks follows each link and picture of each page, as a browser would.
func TestLinks(t *testing.T) {
	link := regexp.MustCompile(`(?:href|src)="([^"#]*)#?([^"]*)"`)
	followed := 0
	for name := range embedded().pages {
		g, err := Read(name)
		if err != nil || g.Title == "" {
			t.Errorf("%s: title %q, %v", name, g.Title, err)
		}

		for _, m := range link.FindAllStringSubmatch(string(g.Body), -1) {
			target := strings.TrimPrefix(m[1], Root+"/")
			anchor := m[2]
			if target == "" {
				target = name
			}
			if _, isFile := Open(target); isFile || strings.HasPrefix(target, "https://") {
				continue
			}
			followed++
			to, err := Read(target)
			if err != nil || (anchor != "" && !strings.Contains(string(to.Body), ` id="`+anchor+`"`)) {
				t.Errorf("%s: %s leads nowhere", name, m[0])
			}
		}
	}

	if followed == 0 {
		t.Error("found no links")
	}
}

func TestUnknownNames(t *testing.T) {
	for _, name := range []string{"", "nothing", "backups.md", "guides/backups", "../README", "images", "images/nothing.png", "../images/overview.png"} {
		_, isFile := Open(name)
		if _, err := Read(name); isFile || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%q is found", name)
		}
	}
}

// TestIndex requires that the index lists each page once, with its title, in the part that its folder says.
func TestIndex(t *testing.T) {
	var parts []string
	listed := map[string]string{}
	for _, part := range Index() {
		parts = append(parts, part.Title)
		for _, topic := range part.Topics {
			for _, g := range topic.Guides {
				if page, err := Read(g.Name()); err != nil || page.Title != g.Title || listed[g.Name()] != "" {
					t.Errorf("docs/index.md: %q is listed twice, or its title is %q: %v", g.Title, page.Title, err)
				}
				listed[g.Name()] = part.Title
			}
		}
	}

	if want := []string{"Tutorial", "Concepts", "Guides", "Reference"}; !slices.Equal(parts, want) {
		t.Fatalf("the parts are %v, want %v", parts, want)
	}

	for _, part := range parts[1:] {
		files, err := fs.Glob(docs.Files, strings.ToLower(part)+"/*")
		if err != nil || len(files) == 0 {
			t.Fatalf("%s has no files: %v", part, err)
		}
		for _, file := range files {
			if listed[nameOf(file)] != part {
				t.Errorf("add docs/%s to %q in docs/index.md, with a name that no other page has", file, part)
			}
		}
	}
}
