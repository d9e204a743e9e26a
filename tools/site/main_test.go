package main

import (
	"context"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/tools/browsertest"
	"github.com/keyferry/keyferry/webconf/guides"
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
	})

	t.Run("Types", func(t *testing.T) {
		script, err := os.ReadFile(path.Join(dir, "search.js"))
		if err != nil || strings.Contains(string(script), `"api/types.html`) || !strings.Contains(string(script), `"api/keys.html`) {
			t.Errorf("the search must have the API's operations, but not its types: %v", err)
		}
	})

	t.Run("Search", func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
		defer stop()
		ctx, stop = chromedp.NewExecAllocator(ctx, browsertest.Options(hsmtest.Tool(t, browsertest.Program), t.TempDir())...)
		defer stop()

		ctx, stop = chromedp.NewContext(ctx)
		defer stop()
		for query, want := range map[string]string{
			"Stolen+NODE":  "When a node is stolen",
			"ssl_engine":   "nginx", // only in the text
			"<b>xyzzy</b>": "No section contains “<b>xyzzy</b>”",
			"+":            "Enter the words",
		} {
			if err := chromedp.Do(ctx, chromedp.Navigate("file://"+dir+"/search.html?q="+query)); err != nil {
				t.Fatal(err)
			}
			got, err := chromedp.Run(ctx, chromedp.Evaluate[string](`(document.querySelector("#hits li") ?? document.getElementById("found")).textContent`))
			if err != nil || !strings.Contains(got, want) {
				t.Errorf("%s finds %q, want %q: %v", query, got, want, err)
			}
		}
	})
}
