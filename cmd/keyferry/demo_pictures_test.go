package main

import (
	"bytes"
	"cmp"
	"image"
	"image/color"
	"image/png"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/status/paths"
)

// TestPictures takes the pictures of the README and the guides from "make demo". It writes none unless all show a healthy cluster.
func TestPictures(t *testing.T) {
	dir := os.Getenv("KEYFERRY_PICTURES")
	if dir == "" {
		t.Skip(`"make screenshots" runs it`)
	}

	d := startDemo(t, t.TempDir(), hsmtest.Ports(t, demo.PortCount), "--story")
	requireHealthy(t, d)
	issuing, _ := d.coverage(t, 0, demo.IssuingLabel)
	b := openBrowser(t, d.authorityFile())
	site := d.Nodes[0].WebConf
	b.login(site, d.Admin)

	pictures := map[string][]byte{}
	for _, p := range []struct {
		name, path, shows string
		height            int64
	}{
		{"overview", "/", "keys are usable and backed up", 880},
		{"keys", "/keys", demo.IssuingLabel, 600},
		{"key", paths.Key(issuing.Slot, issuing.Key.Fingerprint), demo.RootLabel, 800},
		{"new-slot", "/new-slot?for=root-ca", "node1", 800},
		{"backups", paths.Backups, "backup-server", 720},
	} {
		b.do("size the window", chromedp.EmulateViewport(1280, p.height, chromedp.EmulateScale(1.5)))
		b.visit(site + p.path)
		b.see(p.shows)
		b.do("load the font", chromedp.Poll[chromedp.Void](`document.fonts.status === "loaded"`))

		// A form may warn of a choice, and a chart has a color for errors. The demo is not ready for production, and says so. Anything else
		// in these colors is about the cluster's health.
		alarms, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](`[...document.querySelectorAll(".bad, .warn")]
			.filter(e => e.checkVisibility() && !e.closest("form, .chart, li:has(> a[href='/readiness'])")).map(e => e.outerHTML)`))
		if err != nil || len(alarms) > 0 {
			t.Fatalf("%s does not look healthy: %q, %v", p.path, alarms, err)
		}

		shot, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		if err != nil {
			t.Fatal(err)
		}
		pictures[p.name] = withPalette(t, shot)
	}

	for name, picture := range pictures {
		if err := os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// withPalette reduces a PNG to its 256 most frequent colors. That makes it much smaller, and the program contains the pictures.
func withPalette(t *testing.T, file []byte) []byte {
	t.Helper()
	full, err := png.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}

	size := full.Bounds()
	count := map[color.Color]int{}
	for y := range size.Dy() {
		for x := range size.Dx() {
			count[full.At(x, y)]++
		}
	}

	colors := slices.SortedFunc(maps.Keys(count), func(a, b color.Color) int { return cmp.Compare(count[b], count[a]) })
	small := image.NewPaletted(size, colors[:min(len(colors), 256)])
	for y := range size.Dy() {
		for x := range size.Dx() {
			small.Set(x, y, full.At(x, y))
		}
	}

	var b bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&b, small); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
