package webconf

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// A look is a theme and a width in which a page is checked.
type look struct {
	theme string
	width int64
	rules axeRules
}

// axeRules says which accessibility rules a look needs, after the looks before it.
type axeRules int

const (
	allRules axeRules = iota
	colorRules
	structureRules // all but the slowest, on contrast, which each look checks without axe
	noRules
)

var (
	// twoLooks change theme and width together.
	twoLooks = []look{{"light", 1280, allRules}, {"dark", 390, allRules}}
	// threeLooks change one at a time. Names are the same in all three, and colors in both widths.
	threeLooks = []look{{"light", 1440, allRules}, {"dark", 1440, colorRules}, {"light", 390, noRules}}
	// quickLooks are for a page that axe has seen, or need not see. The last is the one in which tests use pages.
	quickLooks = []look{{"dark", 390, noRules}, {"light", 1440, noRules}}
)

// use switches to a look, and waits until the page has it.
func (c *chromium) use(l look) {
	c.t.Helper()
	c.theme(l.theme)
	c.do(chromedp.EmulateViewport(l.width, 900))
	c.settled(fmt.Sprintf(`innerWidth == %d && matchMedia("(prefers-color-scheme: %s)").matches`, l.width, l.theme))
}

// load opens a page of the console, and waits until it is complete.
func (c *chromium) load(url string) {
	c.t.Helper()
	c.do(chromedp.Navigate(url))
	c.settled(`document.querySelector("main")`)
}

// settled waits until a condition holds and the page is loaded, with its fonts.
func (c *chromium) settled(condition string) {
	c.t.Helper()
	evaluate[chromedp.Void](c, `(async () => {
		while (!(document.readyState == "complete" && `+condition+`)) await new Promise(again => setTimeout(again, 20));
		scrollTo(0, 0);
		await document.fonts.ready;
	})()`)
}

// check fails if the current page, in one of the looks, is too wide, is not readable, or violates its content security policy or
// an accessibility rule. The page is not loaded again: that and a new start of axe cost more than the checks.
func (c *chromium) check(name string, looks ...look) {
	c.t.Helper()
	for _, l := range looks {
		where := fmt.Sprintf("%s-%s-%d", name, l.theme, l.width)
		c.use(l)
		c.narrow(where)
		c.readable(where)
		c.screenshot(where)
		switch l.rules {
		case allRules:
			c.accessible(where)
		case colorRules:
			c.accessible(where, "color-contrast", "link-in-text-block")
		case structureRules:
			c.axe(where, axeOptions{Rules: map[string]axeRule{"color-contrast": {Enabled: false}}})
		}
		c.quiet(where)
	}
}

// tour opens each page in the first look, and checks it in all.
func (c *chromium) tour(pages []seen, looks []look) {
	c.t.Helper()
	for _, p := range pages {
		c.theme(looks[0].theme)
		c.do(chromedp.EmulateViewport(looks[0].width, 900), chromedp.Navigate(p.url), chromedp.WaitReady(chromedp.CSS("main")))
		if p.act != nil {
			p.act(c)
		}
		c.check(p.name, looks...)
	}
}

// look checks pages in both themes and at two widths.
func (c *chromium) look(t *testing.T, pages []seen) {
	t.Helper()
	c.tour(pages, twoLooks)
}

// unfold opens all details of the page.
func (c *chromium) unfold() {
	c.t.Helper()
	evaluate[chromedp.Void](c, `document.querySelectorAll("main details").forEach(d => d.open = true)`)
}

// narrow fails when the page is wider than the window, or a card cuts off what is in it.
func (c *chromium) narrow(where string) {
	c.t.Helper()
	if over := evaluate[int](c, `document.documentElement.scrollWidth - innerWidth`); over > 0 {
		c.t.Errorf("%s: the page is %d pixels wider than the window", where, over)
	}
	cut := evaluate[string](c, `[...document.querySelectorAll("main .card *:not(.vh)")].filter(e => !e.closest(".table-wrap, pre, svg, .vh") &&
		e.getBoundingClientRect().right > e.closest(".card").getBoundingClientRect().right + 1).map(e => e.outerHTML.slice(0, 100)).slice(0, 3).join("; ")`)
	if cut != "" {
		c.t.Errorf("%s: cut off by a card: %s", where, cut)
	}
}
