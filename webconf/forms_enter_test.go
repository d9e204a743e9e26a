package webconf

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/commands"
	"golang.org/x/net/html"
)

// A shownButton is a button that sends a form.
type shownButton struct {
	url.Values // its attributes
	text       string
}

func (b shownButton) is(class string) bool {
	return slices.Contains(strings.Fields(b.Get("class")), class)
}

// request is the same for buttons that send the same.
func (b shownButton) request() [3]string {
	return [3]string{b.Get("formaction"), b.Get("name"), b.Get("value")}
}

// controlsOf returns the buttons of a form in the order of the page, and reports whether it has a field.
func controlsOf(doc, form *html.Node) (buttons []shownButton, hasField bool) {
	for n := range doc.Descendants() {
		if n.Type != html.ElementNode || !slices.Contains([]string{"button", "input", "select"}, n.Data) {
			continue
		}

		a := attributes(n)
		belongs := slices.Contains(slices.Collect(n.Ancestors()), form)
		if a.Has("form") {
			belongs = a.Get("form") == attributes(form).Get("id")
		}

		switch kind := a.Get("type"); {
		case !belongs || kind == "hidden" || kind == "button":
		case kind == "submit" || n.Data == "button":
			b := shownButton{Values: a}
			for part := range n.Descendants() {
				if part.Type == html.TextNode {
					b.text += part.Data
				}
			}
			buttons = append(buttons, b)
		default:
			hasField = true
		}
	}

	return buttons, hasField
}

// removal matches the words of a button that removes something, even if its template has forgotten the class "danger".
var removal = regexp.MustCompile(`^\s*(Remove|Delete|Destroy|Revoke|Discard|Forget|Confirm loss)\b`)

// enterFault says what is wrong with Enter in a form with these buttons. Browsers press the first, or none if that is disabled.
func enterFault(buttons []shownButton) string {
	first := buttons[0]
	primary := slices.IndexFunc(buttons, func(b shownButton) bool { return b.is("primary") && !b.Has("disabled") })
	if first.Has("disabled") {
		if primary >= 0 {
			return fmt.Sprintf("Enter does not press %q", buttons[primary].text)
		}
		return ""
	}

	i := slices.IndexFunc(buttons, func(b shownButton) bool { return !b.Has("hidden") && b.request() == first.request() })
	switch {
	case i < 0:
		return "Enter does what no visible button does"
	case primary >= 0 && buttons[primary].request() != first.request():
		return fmt.Sprintf("Enter presses %q instead of %q", buttons[i].text, buttons[primary].text)
	case buttons[i].is("danger") || removal.MatchString(buttons[i].text) || first.Get("name") == "reason":
		return fmt.Sprintf("Enter presses %q", buttons[i].text)
	}
	return ""
}

// enterFaults returns what is wrong with Enter in the forms of a page.
func enterFaults(t *testing.T, body string) (faults []string) {
	t.Helper()
	doc, err := html.Parse(strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}

	for form := range doc.Descendants() {
		if form.Type != html.ElementNode || form.Data != "form" {
			continue
		}

		buttons, hasField := controlsOf(doc, form)
		if !hasField || len(buttons) == 0 {
			continue
		}
		if fault := enterFault(buttons); fault != "" {
			faults = append(faults, attributes(form).Get("action")+": "+fault)
		}
	}

	return faults
}

// TestEnterOnEveryPage covers the forms that no walk through a cluster reaches.
func TestEnterOnEveryPage(t *testing.T) {
	t.Parallel()
	for _, wrong := range []string{
		`<button formaction="/remove">Take out</button><button class="primary">Save</button>`,
		`<button name="reason" value="key-compromise">The key is stolen</button>`,
		`<button>Remove</button>`,
		`<input type="submit" hidden disabled><button class="primary">Save</button>`,
	} {
		if len(enterFaults(t, `<form><input name="a">`+wrong+`</form>`)) != 1 {
			t.Errorf("nothing is found wrong with %s", wrong)
		}
	}

	views := parsedViews(t)
	for _, p := range everyPage("degraded", "closed", "one", "empty") {
		body, err := draw(views, p.Page)
		if err != nil {
			t.Fatal(err)
		}
		for _, fault := range enterFaults(t, string(body)) {
			t.Errorf("%s, %s: %s", p.Name, p.state, fault)
		}
	}
}

// TestEnterInABrowser presses Enter in "People needed", below a card with the button "Remove".
func TestEnterInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.firstBackup(t)
	if _, err := a.Cluster.Apply(t.Context(), &commands.PutBackupCard{Point: append([]byte{4}, make([]byte, 64)...), Holder: "Dora"}, root); err != nil {
		t.Fatal(err)
	}

	c.do(chromedp.Navigate(a.site.URL+"/backups/cards"), chromedp.WaitVisible(chromedp.ID("login-name")),
		chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword+"\r"),
		chromedp.WaitVisible(chromedp.ID("choose-need")), chromedp.SendKeys(chromedp.ID("choose-need"), "1\r"),
		chromedp.WaitVisible(chromedp.ID("choose-card-error"))) // the main button has answered: no card is selected
	if cards := a.State().Backup.Cards.Known; len(cards) != 1 {
		t.Errorf("%d cards are registered", len(cards))
	}
}
