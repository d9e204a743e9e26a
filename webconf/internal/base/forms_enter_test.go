package base

import (
	"strings"
	"testing"
)

func TestEnterButtons(t *testing.T) {
	const (
		none    = `<input type="submit" hidden="" disabled="">`
		field   = `<input name="need">`
		remove  = `<button name="unused" value="1" formaction="/remove">Remove</button>`
		primary = `<button class="btn primary">Save</button>`
		danger  = `<button class="btn danger">Destroy</button>`
	)

	// The bar marks where the hidden button belongs.
	for name, c := range map[string]struct{ page, want string }{
		"the main button is the first": {`<form>` + field + `|` + primary + remove + `</form>`, ""},
		"a plain button is alone":      {`<form>` + field + `|<button>Filter</button></form>`, ""},
		"there is no field":            {`<form><input type="hidden">|` + danger + `</form>`, ""},
		"a row's button comes first":   {`<form>|` + remove + field + primary + `</form>`, `<input type="submit" hidden="">`},
		"only a row has a button":      {`<form><input type="checkbox">|` + remove + `</form>`, none},
		"the buttons are reasons":      {`<form>` + field + `|<button name="reason" value="a">A</button><button name="reason" value="b">B</button></form>`, none},
		"the main button destroys":     {`<form><select></select>|` + danger + `</form>`, none},
		"a button sends nothing":       {`<form>` + field + `<button type="button">Copy</button>|` + danger + `</form>`, none},
		"another form is before it":    {`<form>` + primary + `</form><form>` + field + `|` + danger + `</form>`, none},
		"the main button is outside":   {`|<button form="f">Back up</button><form id="f">` + field + remove + `</form>`, ""},
		"a dangerous one is outside": {`|<button class="danger" form="f">Destroy</button><form id="f">` + field + primary + `</form>`,
			`<input type="submit" hidden="" form="f">`},
		"the main button has an address": {`<form>` + field + `|` + remove + `<button class="primary" name="a" value="&#34;" formaction="/b">B</button></form>`,
			`<input type="submit" hidden="" name="a" value="&#34;" formaction="/b">`},
	} {
		page := strings.Replace(c.page, "|", "", 1)
		want := strings.Replace(c.page, "|", c.want, 1)
		if got := string(withEnterButtons([]byte(page))); got != want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, want)
		}
	}

	two := `<form>` + field + `|` + danger + `</form><form>` + field + `|` + remove + `</form>`
	if got := string(withEnterButtons([]byte(strings.ReplaceAll(two, "|", "")))); got != strings.ReplaceAll(two, "|", none) {
		t.Errorf("two forms: %s", got)
	}
}
