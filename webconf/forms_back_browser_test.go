package webconf

import (
	"regexp"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// TestWayBackToAFormInABrowser uses forms that are sent to another address than their page has.
func TestWayBackToAFormInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.colleague(t, "bert", model.RoleGrant{Role: model.Auditor})
	a.slot(t, "CA", model.Generated)
	_, err := a.Issuing.Create(t.Context(), root, "CA", issuing.NewKey{Label: "web", Kind: model.UseOther})
	succeeds(t, err)

	v := visit{c, a.site.URL}
	v.open("/people/bert/edit")
	v.fill("login-name", testAccount, "login-password", "a typing error")
	v.press("main", "Log in")
	c.settled(`document.activeElement.matches(".errors")`)
	v.fill("login-password", testPassword)
	v.press("main", "Log in")

	// send sets the fields of the page's form, cancels its review, and expects the same values on the same page.
	send := func(page, choose string) {
		t.Helper()
		const entered = `new URLSearchParams(new FormData(document.querySelector("main form.form"))).toString()`
		v.open(page)
		want := evaluate[string](c, `(form => {`+choose+`})(document.querySelector("main form.form")); `+entered)

		v.press("main form.form", evaluate[string](c, `document.querySelector("main form.form .primary").textContent`))
		v.sees("main", "Nothing was done yet")
		v.press("main", "Cancel")
		if at, got := evaluate[string](c, "location.pathname"), evaluate[string](c, entered); at != page || withoutStamp(got) != withoutStamp(want) {
			t.Errorf("Cancel leads from %s to %s. It has\n%s, and not\n%s", page, at, got, want)
		}
	}

	send("/people/bert/edit", `form.querySelector('[value="crypto-officer"]').checked = true`)
	send("/new-signing-client", `form.elements.name.value = "builds";
		form.querySelectorAll('[name="which"][value="all"], [name="uses"][value="other"]').forEach(box => { box.checked = true })`)
}

func withoutStamp(form string) string { return stampValue.ReplaceAllString(form, "") }

var stampValue = regexp.MustCompile(`stamp=[^&]*`)
