package webconf

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/assets"
)

// staticFiles: compressed where that helps, kept for ever under the right hash, and only then.
func staticFiles(t *testing.T, a *appliance) {
	b := a.browser(t)
	s := a.web.console.Static
	plain := b.get(s.URL("console.css"), "Accept-Encoding", "identity")
	zipped := b.get(s.URL("console.css"), "Accept-Encoding", "gzip")
	if plain.header.Get("Content-Type") != "text/css; charset=utf-8" || plain.header.Get("Content-Encoding") != "" || zipped.header.Get("Content-Encoding") != "gzip" {
		t.Errorf("headers: %v, %v", plain.header, zipped.header)
	}
	r, err := gzip.NewReader(strings.NewReader(zipped.body))
	if err != nil {
		t.Fatal(err)
	}
	if unzipped, err := io.ReadAll(r); err != nil || string(unzipped) != plain.body {
		t.Errorf("the compressed file is another one: %v", err)
	}
	if cache := plain.header.Get("Cache-Control"); !strings.Contains(cache, "immutable") || zipped.header.Get("Vary") != "Accept-Encoding" {
		t.Errorf("Cache-Control %q, Vary %q", cache, zipped.header.Get("Vary"))
	}
	if old := b.get("/static/000000000000/console.css"); old.status != http.StatusOK || old.header.Get("Cache-Control") != "no-store" {
		t.Errorf("an old address: %d, %q", old.status, old.header.Get("Cache-Control"))
	}
	if font := b.get(s.URL("inter.woff2"), "Accept-Encoding", "gzip"); font.header.Get("Content-Type") != "font/woff2" || font.header.Get("Content-Encoding") != "" {
		t.Errorf("the font: %v", font.header)
	}
	for name, f := range s.Files {
		if f.Kind == "" {
			t.Errorf("%s has no type", name)
		}
	}
	for _, path := range []string{"/static/x/..%2f..%2fgo.mod", "/static/x/", "/static/x/templates"} {
		b.get(path).wants(t, http.StatusNotFound)
	}
}

var iconUse = regexp.MustCompile(`icons\.svg#([^"]*)"`)

// checkIcons fails unless the sprite has exactly the icons that all pages use.
func checkIcons(t *testing.T, used map[string]bool) {
	t.Helper()
	sprite, err := fs.ReadFile(assets.Static(), "icons.svg")
	if err != nil {
		t.Fatal(err)
	}
	there := map[string]bool{}
	for _, m := range regexp.MustCompile(`<symbol id="([a-z]+)"`).FindAllSubmatch(sprite, -1) {
		there[string(m[1])] = true
	}
	for name := range used {
		if !there[name] {
			t.Errorf("there is no icon %q", name)
		}
	}
	for name := range there {
		if !used[name] {
			t.Errorf("the icon %q is not used", name)
		}
	}
}

// TestLicences: what others made comes with its licence.
func TestLicences(t *testing.T) {
	for name, want := range map[string]string{"inter.LICENSE.txt": "SIL Open Font License", "icons.LICENSE.txt": "MIT License", "pkijs.LICENSE.txt": "Redistribution and use"} {
		b, err := fs.ReadFile(assets.Static(), name)
		if err != nil || !bytes.Contains(b, []byte(want)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
