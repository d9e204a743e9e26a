package main

import (
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
)

// checkNavigation requires that the menu, the tabs and the header of "make demo" lead to at most 20 pages. A new page must replace one,
// or be shown only once it is used.
func checkNavigation(t *testing.T, d *testDemo) {
	b := openBrowser(t, d.authorityFile())
	b.login(d.Nodes[0].WebConf, d.Admin)

	const links = `[...document.querySelectorAll(".side a, .tabs a, .counters a, #personal a")].map((a) => a.getAttribute("href"))`
	pages := []string{"/"}
	for i := 0; i < len(pages); i++ {
		b.visit(d.Nodes[0].WebConf + pages[i])
		found, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](links))
		if err != nil {
			t.Fatalf("reading the links of %s: %v", pages[i], err)
		}
		for _, page := range found {
			if !slices.Contains(pages, page) {
				pages = append(pages, page)
			}
		}
	}

	pages = slices.DeleteFunc(pages, func(page string) bool { return page == "/backups/cards" }) // only with CARDS=1
	t.Logf("%d pages: %v", len(pages), pages)
	if len(pages) > 20 {
		t.Error("the navigation has more than 20 pages")
	}
	for _, page := range []string{"/audit", "/certificates", "/approvals", "/account"} { // one from each place
		if !slices.Contains(pages, page) {
			t.Errorf("%s was not counted", page)
		}
	}
}
