package main

import (
	"context"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/tools/browsertest"
	"github.com/keyferry/keyferry/webconf/guides"
	"github.com/keyferry/keyferry/webconf/guides/fulltext"
)

func TestSite(t *testing.T) {
	testenv.Large(t)
	dir := t.TempDir()
	if err := build(dir); err != nil {
		t.Fatal(err)
	}

	t.Run("Links", func(t *testing.T) {
		files := os.DirFS(dir)
		link := regexp.MustCompile(`(?:href|src|action)="([^"#:]+)["#]`)
		pages, _ := fs.Glob(files, "*.html")
		below, _ := fs.Glob(files, "*/*.html")
		if len(pages) < len(guides.Listed()) || len(below) == 0 {
			t.Fatalf("%d and %d pages", len(pages), len(below))
		}

		for _, page := range append(pages, below...) {
			text, err := fs.ReadFile(files, page)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range link.FindAllStringSubmatch(string(text), -1) {
				if _, err := fs.Stat(files, path.Join(path.Dir(page), m[1])); err != nil || path.IsAbs(m[1]) {
					t.Errorf("%s: %s leads nowhere", page, m[1])
				}
			}
		}

		for _, section := range guides.SearchIndex().Sections {
			name, _, _ := strings.Cut(strings.TrimPrefix(section.Path, guides.Root+"/"), "#")
			if _, err := fs.Stat(files, name+".html"); err != nil {
				t.Errorf("the search finds %s, which the site lacks", section.Path)
			}
		}
	})

	t.Run("Search", func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
		defer stop()
		ctx, stop = chromedp.NewExecAllocator(ctx, browsertest.Options(hsmtest.Tool(t, browsertest.Program), t.TempDir())...)
		defer stop()

		ctx, stop = chromedp.NewContext(ctx)
		defer stop()
		for _, query := range queries {
			found := guides.SearchIndex().Search(query)
			got := search(ctx, t, dir, query)
			if want := shownAs(found.Hits); len(want) == 0 || !slices.Equal(got.Hits, want) {
				t.Errorf("%q:\nthe site shows %q\nWebConf shows %q", query, got.Hits, want)
			}
			if strings.TrimPrefix(got.Status, "Not in the guides: ") != strings.Join(found.Unknown, ", ") {
				t.Errorf("%q: the site says %q, and WebConf does not know %q", query, got.Status, found.Unknown)
			}
		}

		for query, want := range map[string]string{"xyzzy": "Nothing found", " ": "Enter", strings.Repeat("key ", 251): "1003 characters"} {
			if got := search(ctx, t, dir, query); len(got.Hits) > 0 || !strings.Contains(got.Status, want) {
				t.Errorf("%.20q shows %q, want %q", query, got, want)
			}
		}
	})
}

// queries take each branch of the search, and have what JavaScript might read in another way than Go.
var queries = []string{
	"How do I restore a lost cluster?", "Stolen NODES", "keyferry keys destroy --dry-run", "CKR_PIN_INCORRECT disk_full", "pkcs11 PKCS#12 m-of-n",
	"The mail server doesn’t accept an address of the recipient ops.", "escrowing rehearsings", "delete the PIN, delete the key",
	"roll back failed upgrade", "log in to back up", "how many nodes for high availability",
	"<img src=x> backup -- _ #", "constructor __proto__ Größe ２ 🔑 slot",
}

// results are what the page of the search shows.
type results struct {
	Status string
	Hits   []string // the address, the title and the excerpt with its marks
}

func search(ctx context.Context, t *testing.T, dir, query string) results {
	t.Helper()
	if err := chromedp.Do(ctx, chromedp.Navigate("file://"+dir+"/search.html?q="+url.QueryEscape(query))); err != nil {
		t.Fatal(err)
	}

	got, err := chromedp.Run(ctx, chromedp.Evaluate[results](`({
		Status: document.getElementById("found").textContent,
		Hits: [...document.querySelectorAll("#hits li")].map(item => item.firstChild.getAttribute("href") + " " +
			[...item.childNodes].map(n => ({B: "*" + n.textContent + "*", BR: " "})[n.nodeName] ?? n.textContent).join("")),
	})`))
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// shownAs returns hits in the form of results.
func shownAs(hits []fulltext.Hit) []string {
	var list []string
	for _, h := range hits {
		name, anchor, inPage := strings.Cut(strings.TrimPrefix(h.Path, guides.Root+"/"), "#")
		text := name + ".html"
		if inPage {
			text += "#" + anchor
		}

		text += " " + h.Title + " "
		for _, span := range h.Excerpt {
			if span.Found {
				span.Text = "*" + span.Text + "*"
			}
			text += span.Text
		}
		list = append(list, text)
	}
	return list
}
