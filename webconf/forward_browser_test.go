package webconf

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/model"
)

// TestOneLoginInABrowser imports a key on another node, which takes a script, and looks at the pages that only one login has.
func TestOneLoginInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	files := newKeyFiles(t)
	nodes := newCluster(t, 2)
	one := nodes[0]
	two := nodes[1]
	one.administrator(t)
	two.slot(t, "web", model.Manual)

	p := importPage{c, files, one.site.URL + "/on/node2/slots/web/import-key"}
	c.do(chromedp.Navigate(p.url), chromedp.WaitVisible(chromedp.ID("login-name")),
		chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitVisible(chromedp.CSS(importButton)))
	p.submit("openssl.p12", keyFilePassword, "www", "", "The key www was imported on node2.", "Delete the file")
	signsAs(t, two, "www", files.certificate("www"))

	results := one.loggedIn(t).post("/new-slot",
		selecting("slot", "/new-slot", "node1 node2", "label", "web", "mode", model.Manual, "code", testCode, "again", testCode)...)
	c.look(t, []seen{at(one, "on-node", "/on/node2/protection"), at(one, "results", results.location()), at(one, "choice", "/new-slot?label=web")})
}
